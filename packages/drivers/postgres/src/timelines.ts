// Timeline histories. Two servers that are promoted one after the other may choose the same number, and even the same switch
// point, for different WAL. So Reknit gives each timeline a random token: before a promotion it appends a comment to the history of
// the current timeline, and PostgreSQL copies that file into the new history, which reaches all replicas.
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { listDirectory, readText } from '@reknit/linux/guarded-fs';
import type { Position } from '@reknit/model';
import type { Layout } from './layout.js';

/** A database with a backup also notes this, so that its repository alone tells which timeline held at which time. */
export interface Beginning {
  readonly beganAt?: number;
  /** It ends the recovery of a restore in place. */
  readonly isRestored?: boolean;
}

export interface Timeline extends Beginning {
  readonly number: number;
  /** Its number and token, such as `2-9f3c51aa`. A timeline that Reknit has not begun has no token. */
  readonly history: string;
  readonly begin: number;
  /** The last one has no end. */
  readonly end: number | undefined;
}

/** A timeline and its ancestors, oldest first. It is never empty. */
export type Lineage = readonly Timeline[];

const TOKEN_LINE = /^# reknit (\w+)$/;
const BEGINNING_LINE = /^# (promoted|restored) at (\d+)$/;

export function parseLsn(text: string): number {
  const [high = '', low = ''] = text.split('/');
  return Number.parseInt(high, 16) * 2 ** 32 + Number.parseInt(low, 16);
}

export const lsnText = (offset: number): string =>
  `${Math.floor(offset / 2 ** 32).toString(16)}/${(offset % 2 ** 32).toString(16)}`;

export const historyFile = (number: number): string => `${number.toString(16).toUpperCase().padStart(8, '0')}.history`;

/** Each entry ends a timeline. The token before it belongs to the timeline that begins there. */
export function parseLineage(number: number, text: string): Lineage {
  const lineage: Timeline[] = [];
  let [begin, suffix, pending] = [0, '', ''];
  let [beginning, nextBeginning]: [Beginning, Beginning] = [{}, {}];
  for (const line of text.split('\n')) {
    const token = TOKEN_LINE.exec(line)?.[1];
    if (token !== undefined) pending = `-${token}`;
    const [, how, time] = BEGINNING_LINE.exec(line) ?? [];
    if (how !== undefined) nextBeginning = { beganAt: Number(time), isRestored: how === 'restored' };
    const [, parent, end] = /^\s*(\d+)\s+([0-9A-F]+\/[0-9A-F]+)/i.exec(line) ?? [];
    if (parent === undefined || end === undefined) continue;
    lineage.push({ number: Number(parent), history: `${parent}${suffix}`, begin, end: parseLsn(end), ...beginning });
    [beginning, nextBeginning] = [nextBeginning, {}];
    [begin, suffix, pending] = [parseLsn(end), pending, ''];
  }
  return [...lineage, { number, history: `${number}${suffix}`, begin, end: undefined, ...beginning }];
}

export const readLineage = (layout: Layout, number: number): Lineage =>
  parseLineage(number, readText(join(layout.wal, historyFile(number))));

export const tipOf = (lineage: Lineage): Timeline => lineage.at(-1)!;

export function forkOf(lineage: Lineage): Position | undefined {
  const parent = lineage.at(-2);
  return parent && { history: parent.history, offset: tipOf(lineage).begin };
}

export const findTimeline = (lineage: Lineage, { history, begin }: Timeline): Timeline | undefined =>
  lineage.find((each) => each.history === history && each.begin === begin);

/** Whether the lineage holds all WAL of this timeline up to the offset. */
export function contains(lineage: Lineage, timeline: Timeline, offset: number): boolean {
  const found = findTimeline(lineage, timeline);
  return found !== undefined && offset <= (found.end ?? offset);
}

/** pg_rewind compares only numbers and switch points, so it would take such timelines for the same. */
export const hasClash = (own: Lineage, other: Lineage): boolean =>
  own.some((timeline) => other.some(({ number }) => number === timeline.number) && findTimeline(other, timeline) === undefined);

/** Returns the numbers of the history files that are newer than a timeline, newest first. A standby heads for the newest. */
export const timelinesAfter = (layout: Layout, number: number): readonly number[] =>
  listDirectory(layout.wal)
    .flatMap((name) => (/^[0-9A-F]{8}\.history$/.test(name) ? [Number.parseInt(name, 16)] : []))
    .filter((each) => each > number)
    .toSorted((a, b) => b - a);

/** Returns the newer timelines that a standby has heard of, and that do not lead to the primary's. */
export const deadEnds = (layout: Layout, number: number, primary: Lineage): readonly number[] =>
  timelinesAfter(layout, number).filter((each) => {
    const lineage = readLineage(layout, each);
    // A number that the primary has skipped has an empty history.
    const isSkipped = lineage.length === 1 && each < tipOf(primary).number && primary.every((other) => other.number !== each);
    return !isSkipped && findTimeline(primary, tipOf(lineage)) === undefined;
  });

/** Removes the history and the segments of a timeline that the data have never entered. */
export function forgetTimeline(layout: Layout, number: number): void {
  const prefix = historyFile(number).slice(0, 8);
  const segments = listDirectory(layout.wal).filter((name) => name.length === 24 && name.startsWith(prefix));
  for (const name of [...segments, historyFile(number)]) layout.remove(join(layout.wal, name));
}

/** Gives a token to the timeline that the next promotion begins. Its parent is the current timeline or a newer one. */
export function markNextTimeline(layout: Layout, current: number, beginning: Beginning = {}): void {
  for (const number of [current, ...timelinesAfter(layout, current)]) {
    const file = join(layout.wal, historyFile(number));
    layout.write(file, withNextMark(readText(file), beginning));
  }
}

export function withNextMark(history: string, { beganAt, isRestored }: Beginning): string {
  const time = beganAt === undefined ? '' : `# ${isRestored ? 'restored' : 'promoted'} at ${beganAt}\n`;
  return `${history.replace(/(# \w+ at \d+\n)?# reknit \w+\n$/, '')}${time}# reknit ${randomBytes(4).toString('hex')}\n`;
}

/** Returns the offset at which a segment begins, from the name of its file. */
export const segmentStart = (name: string, segmentBytes: number): number =>
  Number.parseInt(name.slice(-16, -8), 16) * 2 ** 32 + Number.parseInt(name.slice(-8), 16) * segmentBytes;
