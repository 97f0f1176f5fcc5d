// Counts the votes of witnesses on a subject. A verdict needs fresh votes from a strict majority of all *expected* witnesses, so a
// silent or outdated witness counts against every verdict. It fails closed: with too few witnesses there is no verdict, and no
// action that needs one is taken.
//
// Witnesses on one host share its network and its fate, so they have one vote together. If they differ it is "up", because one of
// them has seen the subject alive.
//
// No clocks are compared. A vote comes with its age on the reporter's monotonic clock, and the listener adds the time since its
// arrival on its own clock.
import { assert, type Millis } from '@reknit/base';

export interface Witness {
  readonly observer: string;
  readonly host: string;
}

export type WitnessVote = 'up' | 'down';

/** A vote as it was reported. */
export interface WitnessReport extends Witness {
  readonly subject: string;
  readonly vote: WitnessVote;
  /** The age of the observation when it was reported. */
  readonly ageMs: Millis;
}

/** One observer's vote as it counts now. */
export interface CountedVote extends Witness {
  readonly vote: WitnessVote | 'stale';
  /** It is undefined if the observer has never reported on the subject. */
  readonly ageMs: Millis | undefined;
}

export interface VoteCount {
  readonly verdict: WitnessVote | 'undecided';
  /** `up`, `down` and `stale` count hosts by their vote. */
  readonly up: number;
  readonly down: number;
  readonly stale: number;
  /** The number of hosts that must agree. */
  readonly needed: number;
  readonly votes: readonly CountedVote[];
}

/** @param expected all witnesses that should be able to see the subject. Votes of others are ignored. */
export function countVotes(expected: readonly Witness[], votes: readonly CountedVote[]): VoteCount {
  const hosts = new Map<string, CountedVote['vote']>();
  for (const { observer, host } of expected) {
    const vote = votes.find((each) => each.observer === observer && each.host === host)?.vote ?? 'stale';
    hosts.set(host, together(hosts.get(host), vote));
  }
  const saying = (vote: CountedVote['vote']): number => [...hosts.values()].filter((each) => each === vote).length;
  const [up, down, stale] = [saying('up'), saying('down'), saying('stale')];
  const needed = Math.floor(hosts.size / 2) + 1;
  const verdict = down >= needed ? 'down' : up >= needed ? 'up' : 'undecided';
  return { verdict, up, down, stale, needed, votes };
}

/** Combines two votes from one host. */
function together(before: CountedVote['vote'] | undefined, vote: CountedVote['vote']): CountedVote['vote'] {
  if (before === 'up' || vote === 'up') return 'up';
  return before === 'down' || vote === 'down' ? 'down' : 'stale';
}

interface Kept {
  readonly report: WitnessReport;
  readonly arrivedAt: Millis;
}

/** This is well above agents times subjects. Beyond it the oldest report is dropped. */
const REPORTS_MAX = 16_384;

export class VoteBox {
  readonly #freshMs: Millis;
  /** The newest report for each observer and subject. */
  readonly #kept = new Map<string, Kept>();

  /** @param freshMs the age at which a vote becomes stale. It should be a few times the reporting interval. */
  constructor(freshMs: Millis) {
    assert(freshMs > 0, 'a vote is fresh for a while', () => freshMs);
    this.#freshMs = freshMs;
  }

  /** @param now the listener's own time, which stands still while it does not run */
  note(report: WitnessReport, now: Millis): void {
    const key = keyOf(report);
    this.#kept.delete(key);
    if (this.#kept.size >= REPORTS_MAX) this.#kept.delete(this.#kept.keys().next().value!);
    this.#kept.set(key, { report, arrivedAt: now });
  }

  /** Discards all votes of an observer, for example because it found that it was itself cut off. */
  forget(observer: string): void {
    for (const [key, { report }] of this.#kept) if (report.observer === observer) this.#kept.delete(key);
  }

  count(subject: string, expected: readonly Witness[], now: Millis): VoteCount {
    return countVotes(
      expected,
      expected.map((witness) => this.#voteOf(witness, subject, now)),
    );
  }

  #voteOf({ observer, host }: Witness, subject: string, now: Millis): CountedVote {
    const kept = this.#kept.get(keyOf({ observer, host, subject }));
    if (kept === undefined) return { observer, host, vote: 'stale', ageMs: undefined };
    const ageMs = kept.report.ageMs + (now - kept.arrivedAt);
    return { observer, host, vote: ageMs <= this.#freshMs ? kept.report.vote : 'stale', ageMs };
  }
}

const keyOf = ({ observer, host, subject }: Witness & { readonly subject: string }): string => `${subject}\n${observer}\n${host}`;
