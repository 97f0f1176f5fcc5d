// Finds a message that a program wrote steadily and has stopped writing, as a worker does that is stuck behind a passing probe.
// Access logs do not count, because their rhythm is that of the clients.
import type { Millis } from '@reknit/base';
import { mayHoldErrors } from './error-blocks.js';
import { requestIn, templateOf, unpack } from './lines.js';

const RHYTHMS_MAX = 32;
/** Of more lines than this only the last are looked at, and no message counts as missing. */
const LINES_MAX = 100;
const COUNT_MIN = 8;
const SILENCE_MS_MIN: Millis = 30_000;
/** A silence must be this many times the longest pause so far. */
const PAUSES = 5;
/** A short rhythm may have been a job that is done, so it is missed for only this many times its own length. */
const MISSED_FOR = 60;
const MISSED_MS_MAX: Millis = 24 * 3_600_000;

export interface Rhythm {
  readonly line: string;
  readonly firstAt: number;
  readonly lastAt: number;
  readonly count: number;
  readonly reads: number;
  readonly pauseMsMax: Millis;
  /** It has only ever come beside errors, so it is probably a part of one, and ends with its cure. */
  readonly isOfErrors: boolean;
}

export class Rhythms {
  readonly #rhythms: Map<string, Rhythm> = new Map();
  #incompleteAt = 0;

  add(output: readonly string[], at: number, read: 'all' | 'part'): void {
    const lines = output.filter((line) => /^[\w[{]/.test(line) && requestIn(line) === undefined);
    if (read === 'part' || lines.length > LINES_MAX) this.#incompleteAt = at;
    const last = lines.slice(-LINES_MAX).flatMap(unpack);
    const hasErrors = last.some((line) => mayHoldErrors(line));
    for (const line of last) {
      if (!/^[\w[]/.test(line) || requestIn(line) !== undefined || /\brequest\b/i.test(line) || mayHoldErrors(line)) continue;
      const key = templateOf(line);
      const { firstAt = at, lastAt = at, count = 0, reads = 1, pauseMsMax = 0, isOfErrors = true } = this.#rhythms.get(key) ?? {};
      const counted = { count: count + 1, reads: reads + Number(at > lastAt), pauseMsMax: Math.max(pauseMsMax, at - lastAt) };
      this.#rhythms.set(key, { line, firstAt, lastAt: at, isOfErrors: isOfErrors && hasErrors, ...counted });
      if (this.#rhythms.size > RHYTHMS_MAX) this.#dropRarest();
    }
  }

  stalled(now: number): Rhythm | undefined {
    const steady = [...this.#rhythms.values()].filter(isSteady);
    const isSilent = ({ lastAt, pauseMsMax }: Rhythm): boolean =>
      now - Math.max(lastAt, this.#incompleteAt) >= Math.max(SILENCE_MS_MIN, PAUSES * pauseMsMax);
    // A message that has taken its place, such as "the queue is empty", shows that the worker goes on.
    const isReplaced = ({ lastAt }: Rhythm): boolean => [...this.#rhythms.values()].some((other) => other.firstAt >= lastAt);
    const isMissed = ({ firstAt, lastAt }: Rhythm): boolean =>
      now - lastAt < Math.min(MISSED_FOR * (lastAt - firstAt), MISSED_MS_MAX);
    return steady.find((rhythm) => isSilent(rhythm) && isMissed(rhythm) && !isReplaced(rhythm));
  }

  #dropRarest(): void {
    const [key] = [...this.#rhythms].reduce((rarest, each) => (each[1].reads < rarest[1].reads ? each : rarest));
    this.#rhythms.delete(key);
  }
}

const isSteady = ({ count, reads, firstAt, lastAt, pauseMsMax, isOfErrors }: Rhythm): boolean =>
  !isOfErrors && count >= COUNT_MIN && reads > 1 && pauseMsMax <= (PAUSES * (lastAt - firstAt)) / (reads - 1);
