import { render } from 'preact';

render(<h1>Reknit</h1>, document.body);
