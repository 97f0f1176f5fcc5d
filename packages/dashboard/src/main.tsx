// Starts the dashboard in a browser.
import { render } from 'preact';
import { App } from './app.js';
import { loadTranslations } from './text/coded.js';

await loadTranslations();
render(<App />, document.body.appendChild(document.createElement('div')));
