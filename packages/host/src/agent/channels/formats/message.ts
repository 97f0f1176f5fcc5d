// Writes a page as plain text for people. Any part of it may quote a log, and so whatever a stranger has made a program print.
import type { Page } from './format.js';

/** More would leave each line too little room in the shortest format. */
const EVIDENCE_MAX = 3;
const ELLIPSIS = '…';
export const ZERO_WIDTH_SPACE = '\u200b';

/** Shortens a text to a size in UTF-8, between two characters. That also meets the same limit in characters. */
export function truncate(text: string, bytesMax: number): string {
  if (Buffer.byteLength(text) <= bytesMax) return text;
  const { read } = new TextEncoder().encodeInto(text, new Uint8Array(bytesMax - Buffer.byteLength(ELLIPSIS)));
  return `${text.slice(0, read)}${ELLIPSIS}`;
}

/** Breaks up `@all`, `<@id>`, `<at …>`, `<a href>` and `[text](url)`, for services that have no way to escape them. */
export const withoutMarkup = (text: string): string => text.replace(/[@<](?=\S)|\](?=\()/g, `$&${ZERO_WIDTH_SPACE}`);

/** Each part is one line, so that a log cannot add a line with a command to type. */
const oneLine = (text: string): string => text.replace(/[\p{Cc}\p{Zl}\p{Zp}]+/gu, ' ');

/** The text and the log share the room that the short lines leave, so the command to type is never pushed out. */
export function messageFor(page: Page, bytesMax: number, quote: (text: string) => string): string {
  const line = (label: string, text: string | undefined, room: number): string =>
    text === undefined ? '' : `${truncate(label + quote(oneLine(text)), Math.floor(room) - 1)}\n`;
  const state = page.resolved ? 'resolved' : page.outage ? 'outage' : 'page';
  const head = line(`Reknit ${state}: `, page.subject, bytesMax / 10);
  const foot = [
    line('Host: ', page.host, bytesMax / 10),
    line('Incident: ', page.incident, bytesMax / 10),
    line('Next: ', page.next, bytesMax / 4),
  ].join('');
  const room = bytesMax - Buffer.byteLength(head + foot);
  const { evidence = [], nextStep } = page.rootCause ?? {};
  const shown = evidence.slice(0, EVIDENCE_MAX);
  const log = [
    ...shown.map(({ source, text }) => line('Evidence: ', `${source}: ${text}`, room / 3 / shown.length)),
    line('Log: ', shown.length === 0 ? page.lastWords : undefined, room / 2),
    line('To fix: ', nextStep, room / 4),
  ].join('');
  return `${head}${line('', page.text, room - Buffer.byteLength(log))}${log}${foot}`.trimEnd();
}
