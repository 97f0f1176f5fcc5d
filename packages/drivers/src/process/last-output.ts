// What a program said last, for people and for the diagnosis of its end: the end of its output, without secrets, because it goes
// into the incident and with that into the store.
import { stripVTControlCharacters } from 'node:util';
import type { Disk } from '@reknit/runtime';
import { readEnd } from '../node/traces.js';

export const LAST_BYTES_MAX = 8192;
/** An uncaught error of Node.js is a dozen lines, without the frames of its stack. */
const LINES_MAX = 12;
const LINE_CHARACTERS_MAX = 240;
const STACK_FRAME = /^\s+at /;
/** How runtimes begin the line that says what went wrong; what follows it is about where. */
const TELLS_WHY = /^\s*(?:[\w.]*(?:Error|Exception)\b|error\b|fatal\b|panic\b)/i;

/** @param bytes how much of it is about the life in question */
export function lastLines(disk: Disk, path: string, bytes: number, redact: (text: string) => string): readonly string[] {
  return linesOf(readEnd(disk, path, Math.min(bytes, LAST_BYTES_MAX)) ?? '', bytes, redact);
}

/** @param bytes of the whole output, of which this is the end */
export function linesOf(end: string, bytes: number, redact: (text: string) => string): readonly string[] {
  // Where it begins in the middle of a word, that may be half a secret.
  const text = bytes > LAST_BYTES_MAX ? end.slice(end.search(/\s/) + 1) : end;
  return redact(stripVTControlCharacters(text))
    .split(/[\r\n]+/)
    .filter((line) => line.trim() !== '' && !STACK_FRAME.test(line))
    .slice(-LINES_MAX)
    .map((line) => line.trimEnd().slice(0, LINE_CHARACTERS_MAX));
}

/** The one that says why it ended; else the last. */
export const tellingLine = (lines: readonly string[]): string | undefined =>
  lines.findLast((line) => TELLS_WHY.test(line))?.trim() ?? lines.at(-1);

/** Of a command. Two lines, because checks such as `nginx -t` name the mistake first and then only say that they failed. */
export function tellingLines(lines: readonly string[]): string | undefined {
  if (lines.length === 0) return undefined;
  return lines.findLast((line) => TELLS_WHY.test(line))?.trim() ?? lines.slice(-2).join(' | ');
}
