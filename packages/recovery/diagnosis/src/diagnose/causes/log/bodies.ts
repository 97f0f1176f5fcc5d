// Turns the body of a failed probe into the text that a browser would show.

/** This leaves room for redaction, which must see a secret whole before the text is cut to its final length. */
const TEXT_CHARACTERS_MAX = 2000;
const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', nbsp: ' ', '#39': "'", '#x27': "'" };

export function readableBody(body: string): string {
  const text = /^\s*[[{]/.test(body)
    ? body
    : body
        .replace(/<(style|script|svg)\b[\s\S]*?(?:<\/\1>|$)|<!--[\s\S]*?(?:-->|$)/gi, ' ')
        .replace(/<[a-z/!?][^<>]*>?/gi, ' ')
        .replace(/&(#?\w{2,4});/g, (whole, name: string) => (Object.hasOwn(ENTITIES, name) ? ENTITIES[name]! : whole));
  return text.replace(/\s+/g, ' ').trim().slice(0, TEXT_CHARACTERS_MAX);
}

/** All that the default error pages of nginx, Apache, HAProxy, Varnish, Flask, Django, Express, Spring and Python's own server say. */
const STOCK_PHRASES: readonly string[] = [
  'The server encountered an internal error (?:and was unable to complete your request. Either the server is overloaded or there is an error in the application|or misconfiguration.*)',
  'The server is temporarily unable to service your request.*',
  'The proxy server received an invalid response from an upstream server.*',
  'The gateway did not receive a timely response.*',
  'The requested URL was not found on th(?:is|e) server.*',
  'An error occurred. Sorry, the page you are looking for is currently unavailable.*',
  'No server is available to handle this request',
  "The server (?:returned an invalid or incomplete response|didn't respond in time|got itself in trouble)",
  'Backend fetch failed.*',
  'Whitelabel Error Page.*',
  'Error response Error code|Error code explanation.*|Message',
  '(?:Internal )?Server Error|Bad Gateway|Service (?:Temporarily )?Unavailable|Gateway Time-?out|Not Found|Forbidden|Unauthorized|Error',
  '(?:nginx|openresty|Apache)\\b(?:/[\\d.]+)?(?: \\(\\w+\\))?(?: Server at \\S+ Port)?',
];
const STOCK = new RegExp(STOCK_PHRASES.join('|'), 'gi');

/** True if the text of a body says no more than its status. */
export const isStockPage = (text: string): boolean => !/\p{L}/u.test(text.replace(STOCK, ''));
