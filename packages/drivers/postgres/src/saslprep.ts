// Bundlers name a file after the module that is loaded. The library's own begins with a dot, and a copy by a pattern would miss it.
export { saslprep } from '@mongodb-js/saslprep';
