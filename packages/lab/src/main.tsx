import { render } from 'preact';

render(<h1>Reknit lab</h1>, document.body);
