// The layout of a page: a first line and a few labelled rows, each of a bounded length. Pure.
import { withoutToldPaths } from './paths.js';

/** A phone shows about this much of a notification. */
export const HEADLINE_MAX = 120;
const ROWS_MAX = 8;
/** A row takes up to four lines on a phone. */
export const ROW_MAX = 160;
/** A program's own words are of little use in part. */
export const QUOTE_MAX = 240;
/** The way back from a change may come with a warning. */
export const STEP_MAX = 400;
const LABEL_WIDTH = 9;

/** The rows stand in this order. */
const LABELS = [
  'since',
  'ended',
  'cause',
  'status',
  'chain',
  'log',
  'differs',
  'probe',
  'waiting',
  'system',
  'change',
  'Reknit',
  'plan',
  'at risk',
  'choices',
  'to fix',
  'more',
] as const;

export type Row = readonly [label: (typeof LABELS)[number], text: string | undefined];

const WITH_COMMANDS: ReadonlySet<Row[0]> = new Set(['plan', 'choices', 'to fix', 'more']);

/** A log must not be able to add a row with a command to type. */
const oneLine = (text: string): string => text.replace(/[\p{Cc}\p{Zl}\p{Zp}]+/gu, ' ').trim();

/** Cuts a text at a space, or else between two characters. */
export function clipped(text: string, max: number): string {
  if (text.length <= max) return text;
  const space = text.lastIndexOf(' ', max - 1);
  return `${text.slice(0, space > max / 2 ? space : Math.max(0, max - 1)).replace(/[\ud800-\udbff]$/, '')}…`;
}

/** Joins the first part with those of the others that still fit. */
export function fitting(parts: readonly (string | undefined)[], max: number = ROW_MAX, joint = '; '): string | undefined {
  const [first, ...others] = parts.filter((part) => part !== undefined && part !== '');
  if (first === undefined) return undefined;
  return others.reduce((text: string, part) => (`${text}${joint}${part}`.length <= max ? `${text}${joint}${part}` : text), first);
}

/** @param rows the most important first, because the last ones may be left out */
export function laidOut(headline: string, rows: readonly Row[]): string {
  // What differs from the healthy time takes the place of no other fact.
  const rowsMax = ROWS_MAX + Number(rows.some(([label, text]) => label === 'differs' && text !== undefined));
  const lines = rows
    .flatMap(([label, text]) => (text === undefined || oneLine(text) === '' ? [] : { label, text: oneLine(text) }))
    .slice(0, rowsMax)
    .sort((a, b) => LABELS.indexOf(a.label) - LABELS.indexOf(b.label));
  const page = [clipped(oneLine(headline), HEADLINE_MAX)];
  // A command needs its whole path, and so the other rows do not.
  const commands = lines.filter(({ label }) => WITH_COMMANDS.has(label)).map(({ text }) => text);
  for (const { label, text } of lines) {
    const short = WITH_COMMANDS.has(label) ? text : withoutToldPaths(text, [...page, ...commands].join(' '));
    page.push(label.padEnd(LABEL_WIDTH) + clipped(short, label === 'to fix' ? STEP_MAX : QUOTE_MAX));
  }
  return page.join('\n');
}

/** Rewrites the text of one row. A page without that row stays as it is. */
export function withRow(page: string, label: Row[0], rewrite: (text: string) => string): string {
  const start = label.padEnd(LABEL_WIDTH);
  const rewritten = (line: string): string => start + clipped(rewrite(line.slice(LABEL_WIDTH)), QUOTE_MAX);
  return page
    .split('\n')
    .map((line, at) => (at > 0 && line.startsWith(start) ? rewritten(line) : line))
    .join('\n');
}
