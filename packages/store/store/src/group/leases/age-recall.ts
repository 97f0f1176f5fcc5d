// A voter that has forgotten the ages of its leases asks the leader for them. Otherwise no majority would know an age after a rolling
// restart, and every TTL would start again.
//
// The answer is never too high. The leader gives it after a read barrier, so it accounts for every renewal that this voter can have
// witnessed before it asked. For a lease of which the voter has heard since then, the answer is dropped.
import { backOffMs, type Millis } from '@reknit/base';
import type { Lease, Leases } from '@reknit/mvcc';
import type { ReadWaiter } from '../reads.js';
import type { LeaseAges } from './lease-ages.js';
import { type LeaseWaiter, NO_LEASE } from './lease-questions.js';

/** This leaves most of a turn's questions to the clients. */
const PAGE_LEASES = 1024;
const PAUSE_MS = { first: 100, max: 5000 };

export interface AgeRecallHost {
  leases(): Leases;
  /** Tells whether this replica is one of several voters, and has a leader that understands the question. */
  mayAsk(): boolean;
  read(waiter: ReadWaiter): void;
  ask(waiter: LeaseWaiter): void;
}

export class AgeRecall {
  readonly #ages: LeaseAges;
  readonly #host: AgeRecallHost;
  /** The `generation` of the ages that was recalled in full. */
  #recalled: number | undefined;
  #isUnderWay = false;
  #attempts = 0;
  #notBefore: Millis = Number.NEGATIVE_INFINITY;

  constructor(ages: LeaseAges, host: AgeRecallHost) {
    this.#ages = ages;
    this.#host = host;
  }

  tick(now: Millis): void {
    const { generation } = this.#ages;
    if (generation === this.#recalled || this.#isUnderWay || now < this.#notBefore) return;
    if (this.#host.leases().size === 0 || !this.#host.mayAsk()) return;
    this.#isUnderWay = true;
    this.#notBefore = now + backOffMs(PAUSE_MS, this.#attempts++);
    // The replica catches up first, because an old grant looks new when it is applied.
    this.#host.read({
      ready: () => this.#askPage(this.#host.leases()[Symbol.iterator](), this.#ages.generation),
      failed: () => this.#end(undefined),
    });
  }

  #askPage(leases: Iterator<Lease>, generation: number): void {
    if (generation !== this.#ages.generation) return this.#end(undefined);
    const ids = nextPage(leases);
    if (ids.length === 0) return this.#end(generation);
    this.#ages.expect(ids);
    let open = ids.length;
    let hasFailed = false;
    const settle = (): void => {
      if (--open > 0) return;
      if (hasFailed) this.#end(undefined);
      // The iterator would go on with each new grant.
      else if (ids.length < PAGE_LEASES) this.#end(generation);
      else this.#askPage(leases, generation);
    };
    const failed = (): void => {
      hasFailed = true;
      settle();
    };
    for (const id of ids) {
      const answered = (age: Millis): void => {
        if (age !== NO_LEASE) this.#ages.learn(id, age);
        settle();
      };
      this.#host.ask({ kind: 'age', id, answered, failed });
    }
  }

  #end(recalled: number | undefined): void {
    this.#isUnderWay = false;
    this.#recalled = recalled;
    if (recalled !== undefined) this.#attempts = 0;
  }
}

function nextPage(leases: Iterator<Lease>): readonly bigint[] {
  const ids: bigint[] = [];
  while (ids.length < PAGE_LEASES) {
    const next = leases.next();
    if (next.done === true) break;
    ids.push(next.value.id);
  }
  return ids;
}
