// What one replica can say about the age of each lease: for how long it has heard of no grant or renewal. It is kept in memory only.
// An age may be too low, which lengthens a lease, but never too high.
import type { Millis } from '@reknit/base';
import type { Leases } from '@reknit/mvcc';

export class LeaseAges {
  readonly #leases: () => Leases;
  readonly #clock: () => Millis;
  readonly #heardAt = new Map<bigint, Millis>();
  /** The table to which `#heardAt` belongs. A snapshot replaces it. */
  #table: Leases;
  /** This replica knows nothing of the time before. */
  #knownSince: Millis;
  /** The leases whose age the leader was asked for, and of which nothing was heard since. */
  #expected: Set<bigint> | undefined;
  #generation = 0;
  #outages: Millis = 0;
  #outageSince: Millis | undefined;

  /** @param clock returns the time of a `LeaseClock` */
  constructor(leases: () => Leases, clock: () => Millis) {
    this.#leases = leases;
    this.#clock = clock;
    this.#table = leases();
    this.#knownSince = clock();
  }

  /** It rises whenever the ages are forgotten. */
  get generation(): number {
    return this.#generation;
  }

  /** No lease ages while the group has no leader, because its holder cannot renew it. */
  observe(group: 'led' | 'leaderless'): void {
    if (group === 'leaderless') this.#outageSince ??= this.#clock();
    else if (this.#outageSince !== undefined) {
      this.#outages += this.#clock() - this.#outageSince;
      this.#outageSince = undefined;
    }
    this.#followTable();
  }

  /** The leases were granted, renewed or ended. One whose grant is not applied yet is noted again then. */
  note(ids: readonly bigint[]): void {
    const [leases, time] = [this.#leases(), this.#time()];
    for (const id of ids) {
      this.#expected?.delete(id);
      if (leases.has(id)) this.#heardAt.set(id, time);
      else this.#heardAt.delete(id);
    }
  }

  /** Call this before asking the leader for the ages of these leases. */
  expect(ids: readonly bigint[]): void {
    this.#expected = new Set(ids);
  }

  /** Takes the leader's answer, unless something has outdated it or this replica knows a higher age. */
  learn(id: bigint, age: Millis): void {
    if (this.#expected?.delete(id) !== true) return;
    this.#heardAt.set(id, Math.min(this.#time() - age, this.#heardAt.get(id) ?? this.#knownSince));
  }

  /** Any lease may just have been renewed without this replica's knowledge. */
  forget(): void {
    this.#generation++;
    this.#expected = undefined;
    this.#knownSince = this.#time();
    if (this.#heardAt.size > 0) this.#heardAt.clear();
  }

  /** @param granted tells this grant of the id from earlier ones */
  ageOf(id: bigint, granted: number): Millis {
    this.#followTable();
    if (this.#table.get(id)?.granted !== granted) return 0;
    return Math.max(0, Math.floor(this.#time() - (this.#heardAt.get(id) ?? this.#knownSince)));
  }

  #followTable(): void {
    if (this.#table === this.#leases()) return;
    this.#table = this.#leases();
    this.forget();
  }

  #time(): Millis {
    return (this.#outageSince ?? this.#clock()) - this.#outages;
  }
}
