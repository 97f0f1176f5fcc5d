// Keeps what the members last reported about themselves and each other: a subject's own view, and its peers' view of it.
// A failure is gray if these differ.
//
// The duration of a report matters as much as its content. On a busy machine peers suspect each other briefly and at
// different times, and a matrix of such moments shows cuts that never existed.
import type { Millis } from '@reknit/base';
import type { PeerVitals, PeerVote, QuorumView, Reach, Vitals } from '@reknit/model';
import type { Clock } from '@reknit/runtime';

/** An older report is no vote, because a peer needs a few heartbeats to notice a silence. */
const FRESH_MS: Millis = 1000;

interface Report {
  readonly ok: boolean;
  readonly since: Millis;
}

interface Heard {
  readonly at: Millis;
  readonly vitals: Vitals;
  readonly since: Millis;
  /** Its reports on the peers that it has ever suspected. It has heard all others since `since`. */
  readonly words: ReadonlyMap<string, Report>;
}

export class PeerViews {
  readonly #clock: Clock;
  /** There is one entry for each subject of the agent. */
  readonly #heard: Map<string, Heard> = new Map();
  readonly #since: Millis;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#since = clock.now();
  }

  /** True if no subject has ever reported on its peers. */
  get isEmpty(): boolean {
    return this.#heard.size === 0;
  }

  hasReported(subject: string): boolean {
    return this.#heard.has(subject);
  }

  note(subject: string, vitals: Vitals): void {
    const at = this.#clock.now();
    const before = this.#heard.get(subject);
    const goesOn = before !== undefined && at - before.at <= FRESH_MS;
    const since = goesOn ? before.since : at;
    const words = reportsAfter(goesOn ? before.words : new Map(), vitals.suspectedPeers, at);
    this.#heard.set(subject, { at, vitals, since, words });
  }

  of(subject: string): { readonly vitals: Vitals | undefined; readonly votes: readonly PeerVote[] } {
    const votes = this.#fresh()
      .filter(([name]) => name !== subject)
      .map(([name, heard]): PeerVote => {
        const { ok, forMs } = this.#wordOf(heard, subject);
        return { name, vote: ok ? 'up' : 'down', forMs };
      });
    return { vitals: this.#heard.get(subject)?.vitals, votes };
  }

  /** Returns which of these members hears which, by the reports of those that were heard a moment ago. */
  reach(members: readonly string[]): readonly Reach[] {
    return this.#freshOf(members).flatMap(([from, heard]) => {
      const named = new Set([...members, ...heard.words.keys()]);
      named.delete(from);
      return [...named].map((to) => ({ from, to, ...this.#wordOf(heard, to) }));
    });
  }

  peers(members: readonly string[]): readonly PeerVitals[] {
    return this.#freshOf(members).map(([name, { vitals }]) => ({ name, vitals }));
  }

  /** Returns how long the subject has been heard without a break. */
  heardFor(subject: string): Millis {
    const now = this.#clock.now();
    const heard = this.#heard.get(subject);
    return heard === undefined || now - heard.at > FRESH_MS ? 0 : now - heard.since;
  }

  /** Returns how many voters were heard a moment ago and, if they are no majority, for how long that has been so. */
  quorum(voters: readonly string[]): QuorumView {
    const now = this.#clock.now();
    const lastHeard = voters.map((name) => this.#heard.get(name)?.at ?? this.#since).sort((a, b) => b - a);
    const reachable = this.#freshOf(voters).length;
    const majority = Math.floor(voters.length / 2) + 1;
    return {
      voters: voters.length,
      reachable,
      forMs: reachable >= majority ? 0 : now - (lastHeard[majority - 1] ?? this.#since),
    };
  }

  #wordOf({ since, words }: Heard, to: string): { readonly ok: boolean; readonly forMs: Millis } {
    const word = words.get(to) ?? { ok: true, since };
    return { ok: word.ok, forMs: this.#clock.now() - word.since };
  }

  #freshOf(members: readonly string[]): readonly (readonly [string, Heard])[] {
    return this.#fresh().filter(([name]) => members.includes(name));
  }

  #fresh(): readonly (readonly [string, Heard])[] {
    const now = this.#clock.now();
    return [...this.#heard].filter(([, { at }]) => now - at <= FRESH_MS);
  }
}

function reportsAfter(
  before: ReadonlyMap<string, Report>,
  suspected: readonly string[],
  at: Millis,
): ReadonlyMap<string, Report> {
  const named = new Set([...before.keys(), ...suspected]);
  return new Map(
    [...named].map((name) => {
      const ok = !suspected.includes(name);
      const known = before.get(name);
      return [name, known !== undefined && known.ok === ok ? known : { ok, since: at }];
    }),
  );
}
