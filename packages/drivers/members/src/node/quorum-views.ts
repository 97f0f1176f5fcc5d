// Tracks whether each member reports that it reaches a majority, and for how long it has not. The time starts again after
// a gap in the reports, because nothing is known about the time in which the agent or the member stood still.
import type { Millis } from '@reknit/base';
import type { QuorumView } from '@reknit/model';
import type { NodeVitals } from './node-vitals.js';

/** Several probes may be late on a busy machine. A longer silence is a gap. */
const UNBROKEN_MS: Millis = 3000;

interface Report {
  readonly voters: number;
  readonly reachable: number;
  readonly at: Millis;
  /** The time since which it has reached no majority. */
  readonly since: Millis;
}

export class QuorumViews {
  readonly #reports: Map<string, Report> = new Map();

  forget(subject: string): void {
    this.#reports.delete(subject);
  }

  note(subject: string, voters: NodeVitals['voters'], at: Millis): void {
    if (voters === undefined) return this.forget(subject);
    const { all, reached } = voters;
    const before = this.#reports.get(subject);
    const goesOn = before !== undefined && isShort(before) && at - before.at <= UNBROKEN_MS;
    this.#reports.set(subject, { voters: all, reachable: reached, at, since: goesOn ? before.since : at });
  }

  /** Returns undefined if the member has not reported recently. */
  of(subject: string, now: Millis): QuorumView | undefined {
    const word = this.#reports.get(subject);
    if (word === undefined || now - word.at > UNBROKEN_MS) return undefined;
    const { voters, reachable, since } = word;
    return { voters, reachable, forMs: isShort(word) ? now - since : 0 };
  }
}

const isShort = ({ voters, reachable }: Pick<QuorumView, 'voters' | 'reachable'>): boolean => reachable * 2 <= voters;
