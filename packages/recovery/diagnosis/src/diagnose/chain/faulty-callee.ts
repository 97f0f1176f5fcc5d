// Decides whether a trace clears the program at which it began: the fault lies in the new code of a program that it calls.
import type { Millis } from '@reknit/base';
import type { RootCause } from '@reknit/model';
import type { Testimony } from './testimony.js';

/** A change is recent if the failure began within this time after it. */
const RECENT_MS: Millis = 5 * 60_000;

/** No caller brings these about. It may well cause a refusal, a lock or an exhausted limit, which its restart then ends. */
const IN_OWN_CODE: ReadonlySet<string> = new Set([
  'new-error',
  'bad-configuration',
  'early-exit',
  'missing-file',
  'missing-library',
  'missing-module',
  'missing-program',
  'missing-variable',
  'native-crash',
  'not-listening',
  'schema-mismatch',
  'wrong-runtime',
]);

/** @param root the testimony of the last link of the traced chain, which is no database */
export function failsInNewCode(traced: RootCause, { cause, timeline, signs }: Testimony, onset: number): boolean {
  if (cause?.name !== traced.name || !IN_OWN_CODE.has(cause.name) || cause.code === 'cause.refuses-callers') return false;
  // An error that no entry confirms may still speak of a limit or a refusal.
  if (cause.name === 'new-error' && signs.clues.some((name) => !IN_OWN_CODE.has(name))) return false;
  return timeline?.changes.some(({ kind, until = onset }) => kind !== 'job' && onset - until <= RECENT_MS) === true;
}
