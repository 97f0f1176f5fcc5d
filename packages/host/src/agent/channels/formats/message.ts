// Fits the text of a page into a message. Any part of it may quote a log, and so whatever a stranger has made a program print.
import { type Page, severityOf } from './format.js';

/** The first line of a page fits in any script. Only that of a page in the journal of 0.7.0 is longer. */
const TITLE_BYTES_MAX = 400;
/** The last rows have the step and the command to type. */
const LAST_ROWS = 2;
const ELLIPSIS = '…';
export const ZERO_WIDTH_SPACE = '\u200b';

/** Shortens a text to a size in UTF-8, between two characters. That also meets the same limit in characters. */
function truncate(text: string, bytesMax: number): string {
  if (Buffer.byteLength(text) <= bytesMax) return text;
  const { read } = new TextEncoder().encodeInto(text, new Uint8Array(bytesMax - Buffer.byteLength(ELLIPSIS)));
  return `${text.slice(0, read)}${ELLIPSIS}`;
}

/** Breaks up `@all`, `<@id>`, `<at …>`, `<a href>` and `[text](url)`, for services that have no way to escape them. In `postgresql@15-main` nobody is mentioned. */
export const withoutMarkup = (text: string): string =>
  text.replace(/(?:(?<![A-Za-z\d])@|<)(?=\S)|\](?=\()/g, `$&${ZERO_WIDTH_SPACE}`);

/** Shortens the longest lines first, until all fit. */
function shareRoom(lines: readonly string[], bytes: number): readonly string[] {
  const sizes = lines.map((line) => Buffer.byteLength(line)).sort((a, b) => a - b);
  const room = bytes - lines.length;
  const shares = sizes.map((_, at) => (room - sizes.slice(0, at).reduce((sum, size) => sum + size, 0)) / (sizes.length - at));
  return lines.map((line) => truncate(line, Math.floor(Math.max(...shares))));
}

/** A robot may ask for the keyword "Reknit" in each message. */
const senderOf = (page: Page): string => (!page.resolved && severityOf(page) === 'warning' ? 'Reknit warning: ' : 'Reknit: ');

export const headlineOf = ({ text }: Page): string => truncate(text.split(/[\r\n]/)[0]!, TITLE_BYTES_MAX);

/** The subject of an e-mail, and the title of a notification. */
export const titleOf = (page: Page): string => senderOf(page) + headlineOf(page);

/** The last rows get their room first, so no quote pushes out the command to type. */
export function fitted(text: string, bytesMax: number, quote: (text: string) => string): string {
  const lines = text.split('\n').map(quote);
  const last = shareRoom(lines.splice(Math.max(1, lines.length - LAST_ROWS)), bytesMax / 2);
  return [...shareRoom(lines, bytesMax - Buffer.byteLength(last.join('\n'))), ...last].join('\n');
}

export const messageFor = (page: Page, bytesMax: number, quote: (text: string) => string): string =>
  fitted(senderOf(page) + page.text, bytesMax, quote);
