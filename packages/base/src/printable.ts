// Makes foreign text safe for a terminal. Control characters could otherwise erase earlier lines, set colours, or reverse a text
// so that it reads as a different one.

// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what it is about
const ORDERS = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

/** Shows control and direction characters instead of sending them. Tabs and line ends stay. */
export const printable = (text: string): string =>
  text.replace(ORDERS, (character) => `\\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`);

/** Returns equivalent JSON in which such characters are `\u` sequences. */
export const printableJson = (value: unknown, indent?: number): string => escapedJson(JSON.stringify(value, null, indent));

/** @param json JSON in which these characters occur only within strings */
export const escapedJson = (json: string): string =>
  json.replace(ORDERS, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
