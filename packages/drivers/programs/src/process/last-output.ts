// Extracts the end of a program's output for people and for the diagnosis of its exit. Secrets are redacted, because the
// text goes into the incident and thus into the store.
import { stripVTControlCharacters } from 'node:util';
import { AccessLineReader, CAUSES, type ErrorBlock, finalErrorsIn } from '@reknit/diagnosis/causes';

export const LAST_BYTES_MAX = 8192;
/** An uncaught error of Node.js is a dozen lines, without the frames of its stack. */
const LINES_MAX = 12;
/** A line that only has the word "failed" somewhere explains an exit if it is among so many last ones. */
const CLOSING_LINES = 4;
const LINE_CHARACTERS_MAX = 240;
const TOO_LONG = `(a line of more than ${LAST_BYTES_MAX / 1024} KiB, which  reknit logs  shows)`;
const STACK_FRAME = /^\s+at /;
/** Matches the line in which a runtime says what went wrong. The lines after it only say where. */
const TELLS_WHY = /^\s*(?:[\w.]*(?:Error|Exception)\b|error\b|fatal\b|panic\b)/i;
/** Such as `*** FATAL CONFIG FILE ERROR ***`, which leaves the reason to the last line. */
const BANNER = /^\*{3} .* \*{3}$/;

/** @param bytes the size of the whole output, of which `end` is the end */
export function linesOf(end: string, bytes: number, redact: (text: string) => string): readonly string[] {
  // A line that has lost its beginning may have lost the word by which a secret is known. If it is the only one, one word is dropped.
  const cut = end.trimEnd().includes('\n') ? /^[^\n]*\n/ : /^\S*\s(?:\s*'.*')?/;
  const text = bytes > LAST_BYTES_MAX ? end.replace(cut, '') : end;
  if (text.trim() === '' && end.trim() !== '') return [TOO_LONG];
  return redact(stripVTControlCharacters(text))
    .split(/[\r\n]+/)
    .filter((line) => line.trim() !== '');
}

/** Returns the last few lines, shortened. */
export function shownLines(lines: readonly string[]): readonly string[] {
  return lines
    .filter((line) => !STACK_FRAME.test(line))
    .slice(-LINES_MAX)
    .map((line) => line.trimEnd().slice(0, LINE_CHARACTERS_MAX));
}

/** Returns the line that says why the program ended, or else the last line that is no request, because a path may hold a secret. */
export function tellingLine(lines: readonly string[]): string | undefined {
  const errors = finalErrorsIn(lines).filter(
    ({ severity, headline, linesAfter }) =>
      severity !== 'remark' && linesAfter < (TELLS_WHY.test(headline) ? LINES_MAX : CLOSING_LINES),
  );
  const hasClue = ({ headline }: ErrorBlock): boolean =>
    CAUSES.some(({ name, clue }) => name !== 'new-error' && clue?.test(headline));
  const error = errors.find((each) => each.severity === 'trace' || hasClue(each) || TELLS_WHY.test(each.headline)) ?? errors[0];
  const reader = new AccessLineReader();
  const own = lines.filter((each) => reader.read(each) === undefined);
  const last = own.findLast((each) => /[\p{L}\d]/u.test(each) && !each.startsWith('Node.js v')) ?? own.at(-1);
  const needsLast = last !== undefined && error !== undefined && error.linesAfter > 0 && BANNER.test(error.headline);
  const line = needsLast ? `${error.headline} ${last}` : (error?.headline ?? last);
  return line?.slice(0, LINE_CHARACTERS_MAX);
}

/**
 * Returns two lines of a command's output, because checks such as `nginx -t` name the mistake first and then only say
 * that they failed.
 */
export function tellingLines(lines: readonly string[]): string | undefined {
  if (lines.length === 0) return undefined;
  return lines.findLast((line) => TELLS_WHY.test(line))?.trim() ?? lines.slice(-2).join(' | ');
}
