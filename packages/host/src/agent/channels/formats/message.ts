// Writes a page as plain text for people. Any part of it may quote a log, and so whatever a stranger has made a program print.
import { accountRows } from '@reknit/health';
import { type Page, severityOf } from './format.js';

/** More would leave each line too little room in the shortest format. The base facts come on top. */
const EVIDENCE_MAX = 3;
/** The text of a JSON page, and the title of an alert, end with this many base facts, and with the changes. */
const FACTS_IN_TEXT_MAX = 4;
const FACTS_IN_TEXT_BYTES_MAX = 900;
const TITLE_BYTES_MAX = 120;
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

/** Each part is one line, so that a log cannot add a line with a command to type. */
const oneLine = (text: string): string => text.replace(/[\p{Cc}\p{Zl}\p{Zp}]+/gu, ' ');

/** Shortens the longest texts first, until all fit. */
function shareRoom(texts: readonly string[], bytes: number): readonly string[] {
  const sizes = texts.map((text) => Buffer.byteLength(text)).sort((a, b) => a - b);
  const shares = sizes.map((_, at) => (bytes - sizes.slice(0, at).reduce((sum, size) => sum + size, 0)) / (sizes.length - at));
  return texts.map((text) => truncate(text, Math.floor(Math.max(...shares))));
}

/** Many receivers show nothing but one text, so that ends with the base facts. */
export function textWithFacts(page: Page, bytesMax: number, quote: (text: string) => string): string {
  const rows = accountRows({ ...page, rootCause: page.rootCause && { ...page.rootCause, evidence: [] } }, page.at);
  const changes = rows.filter(({ source }) => source === 'change');
  const shown = [...rows.filter((row) => !changes.includes(row)).slice(0, FACTS_IN_TEXT_MAX), ...changes];
  const parts = shown.map(({ source, text }) => quote(oneLine(`. ${capitalised(source)}: ${text}`)));
  const facts = shareRoom(parts, Math.min(FACTS_IN_TEXT_BYTES_MAX, bytesMax * 0.6)).join('');
  const rest = wayBackOf(page, bytesMax * 0.25, quote) + facts;
  return truncate(quote(page.text), bytesMax - Buffer.byteLength(rest)) + rest;
}

/** It is told whole or not at all, because a part of a command may do something else. */
function wayBackOf({ text, rootCause }: Page, bytesMax: number, quote: (text: string) => string): string {
  if (rootCause?.change === undefined || text.includes(rootCause.nextStep)) return '';
  const told = quote(oneLine(`. To fix: ${rootCause.nextStep}`));
  return Buffer.byteLength(told) > bytesMax ? '' : told;
}

const capitalised = (word: string): string => word.charAt(0).toUpperCase() + word.slice(1);

/** The first line of a message, and the subject of an e-mail. */
export function titleOf(page: Page): string {
  const state = page.resolved ? 'resolved' : page.outage ? 'outage' : severityOf(page) === 'warning' ? 'warning' : 'page';
  return truncate(oneLine(`Reknit ${state}: ${page.subject}`), TITLE_BYTES_MAX);
}

/** The text and the log share the room that the short lines leave, so the command to type is never pushed out. */
export function messageFor(page: Page, bytesMax: number, quote: (text: string) => string): string {
  const line = (label: string, text: string | undefined, room: number): string =>
    text === undefined ? '' : `${truncate(label + quote(oneLine(text)), Math.floor(room) - 1)}\n`;
  const head = line('', titleOf(page), bytesMax / 10);
  const foot = [
    line('Host: ', page.host, bytesMax / 10),
    line('Incident: ', page.incident, bytesMax / 10),
    line('Next: ', page.next, bytesMax / 4),
  ].join('');
  const room = bytesMax - Buffer.byteLength(head + foot);
  const rows = accountRows(page, page.at, EVIDENCE_MAX);
  const hasLog = rows.some(({ source, fact }) => source === 'log' || fact === undefined);
  const told = [
    ...rows.map(({ source, text, fact }) => (fact ? `${capitalised(source)}: ${text}` : `Evidence: ${source}: ${text}`)),
    ...(hasLog || page.lastWords === undefined ? [] : [`Log: ${page.lastWords}`]),
  ].map((text) => quote(oneLine(text)));
  const log = [
    ...shareRoom(told, room * 0.55 - told.length).map((text) => `${text}\n`),
    line('To fix: ', page.rootCause?.nextStep, room / 4),
  ].join('');
  return `${head}${line('', page.text, room - Buffer.byteLength(log))}${log}${foot}`.trimEnd();
}
