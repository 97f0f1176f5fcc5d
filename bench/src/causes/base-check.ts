// Checks that a page tells no less than the end of the log and the list of changes. It reads the logs by itself, as a person would.
import { execFileSync } from 'node:child_process';
import { type Recorded, wordPage } from '@reknit/health';

const END_LINES = 20;
/** A page shortens a long line, and hides the values of variables. */
const WORDS_MAX = 24;
const WORDS_SHARE_MIN = 0.7;
/** These belong to the time stamp of a line, which tells nothing of the error. */
const CALENDAR = /\b(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec|Mon|Tue|Wed|Thu|Fri|Sat|Sun|UTC|GMT)\b/g;
const ERROR = /error\b|exception\b|\b(?:fatal|panic|emerg|crit|alert)\b/i;

/** What a person knows who has read the end of the logs, and has asked what was changed. */
export interface Baseline {
  /** For each program that matters, the messages of its new errors. */
  readonly errors: readonly (readonly string[])[];
  readonly hasChange: boolean;
}

const wordsOf = (text: string): readonly string[] =>
  text.replace(CALENDAR, '').match(/(?<![\w/.-])[a-z][a-z_]{2,}(?![\w/-])|(?<=\.)[A-Z][a-zA-Z]+/gi) ?? [];

/** Returns the last lines in the logs of a component's instances below this directory. */
export function readLogs(directory: string, component: string, lines: number = END_LINES): readonly string[] {
  const tail = ['-exec', 'tail', '-qn', `${lines}`, '{}', '+'];
  const args = [directory, '-regex', `.*/agent/.*${component}-[0-9]+\\.log`, ...tail];
  return execFileSync('find', args, { encoding: 'utf8', maxBuffer: 2 ** 28 }).split('\n');
}

/** Leaves out the lines that only announce or continue a stack trace. */
export function newErrorsIn(end: readonly string[], before: readonly string[]): readonly string[] {
  const usual = new Set(before.map((line) => wordsOf(line).join()));
  const isMessage = (line: string, at: number): boolean =>
    /^\S/.test(line) && ERROR.test(line) && !end[at + 1]?.startsWith('Traceback');
  return end.filter(isMessage).filter((line) => !usual.has(wordsOf(line).join()));
}

/** @param page its text is that of a real page, if one was sent. Returns what it lacks. */
export function omissionsIn(
  page: Recorded & { readonly text?: string },
  now: number,
  { errors, hasChange }: Baseline,
): readonly string[] {
  const { rootCause, facts, text = wordPage({ kind: 'problem', at: now, subject: 'it', outage: true, rootCause, facts }) } = page;
  const told = new Set(wordsOf(text));
  const isTold = (message: string): boolean => {
    const words = wordsOf(message).slice(0, WORDS_MAX);
    return words.filter((word) => told.has(word)).length >= WORDS_SHARE_MIN * words.length;
  };
  const tellsChange = text.includes('\nchange ');
  return [
    ...errors.flatMap((messages) => (messages.length === 0 || messages.some(isTold) ? [] : `the error "${messages.at(-1)}"`)),
    ...(hasChange && !tellsChange ? ['the change'] : []),
  ];
}
