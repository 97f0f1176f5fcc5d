// A new leader asks the voters for the ages of its leases, one page after the other. A lease is at least as old as a majority says.
import type { Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { Lease } from '@reknit/mvcc';

/** A voter answers for this many leases in about a millisecond. */
const PAGE_LEASES = 4096;
/** A page waits this long for the voters beyond a majority, which may know more than one that has just started. */
const STRAGGLERS_WAIT: Millis = 100;
const ASK_AGAIN_AFTER: Millis = 500;

export interface AgeSurveyHost {
  readonly voters: readonly NodeId[];
  ask(voter: NodeId, page: number, leases: readonly Lease[]): void;
  found(lease: Lease, age: Millis): void;
}

interface Page {
  readonly number: number;
  readonly leases: readonly Lease[];
  readonly answers: Map<NodeId, readonly Millis[]>;
  askedAt: Millis;
}

export class AgeSurvey {
  readonly #host: AgeSurveyHost;
  readonly #leases: Iterator<Lease>;
  #page: Page | undefined;
  /** A late answer for it still counts. */
  #previous: Page | undefined;

  constructor(leases: Iterable<Lease>, host: AgeSurveyHost) {
    this.#host = host;
    this.#leases = leases[Symbol.iterator]();
    this.#turnTo(0);
  }

  get isDone(): boolean {
    return this.#page === undefined;
  }

  onAnswer(from: NodeId, number: number, ages: readonly Millis[]): void {
    const page = [this.#page, this.#previous].find((each) => each?.number === number);
    if (page?.leases.length !== ages.length) return;
    page.answers.set(from, ages);
    if (page === this.#previous) this.#report(page);
  }

  tick(now: Millis): void {
    const page = this.#page;
    if (page === undefined) return;
    const { voters } = this.#host;
    const missing = voters.filter((voter) => !page.answers.has(voter));
    if (missing.length < voters.length / 2) {
      if (missing.length === 0 || now >= page.askedAt + STRAGGLERS_WAIT) this.#finish(page);
    } else if (now >= page.askedAt + ASK_AGAIN_AFTER) {
      page.askedAt = now;
      for (const voter of missing) this.#host.ask(voter, page.number, page.leases);
    }
  }

  #finish(page: Page): void {
    this.#report(page);
    this.#previous = page;
    this.#turnTo(page.number + 1);
  }

  #report({ leases, answers }: Page): void {
    const { voters } = this.#host;
    for (const [at, lease] of leases.entries()) {
      const oldestFirst = voters.map((voter) => answers.get(voter)?.[at] ?? 0).sort((left, right) => right - left);
      this.#host.found(lease, oldestFirst[Math.floor(voters.length / 2)]!);
    }
  }

  #turnTo(number: number): void {
    const leases: Lease[] = [];
    while (leases.length < PAGE_LEASES) {
      const next = this.#leases.next();
      if (next.done === true) break;
      leases.push(next.value);
    }
    this.#page = leases.length === 0 ? undefined : { number, leases, answers: new Map(), askedAt: Number.NEGATIVE_INFINITY };
  }
}
