// The leases of a keyspace and their attached keys. This is replicated state that only log entries change. It has no clock: a
// lease exists until an entry revokes it, and the store decides when that is due.
//
// Every attached key is live, and its newest version names the lease. The writer changes both together.
import { assert, fromBinaryString } from '@reknit/base';
import type { PagesView } from '../pages.js';
import type { Work } from '../slicing.js';
import type { Lease, LeaseGrant, Leases } from '../types.js';
import { LeaseLedger } from './lease-ledger.js';
import { LEASE_ITSELF, type LeaseRow } from './lease-rows.js';

export class LeaseTable implements Leases {
  readonly #leases = new Map<bigint, HeldLease>();
  readonly #ledger: LeaseLedger;

  constructor(salt: number) {
    this.#ledger = new LeaseLedger(salt);
  }

  /** Reads the leases as the pages hold them after the flush with this number. */
  static *read(view: PagesView, flush: number, salt: number): Work<LeaseTable> {
    const table = new LeaseTable(salt);
    yield* table.#ledger.read(view, flush, (row) => table.restore(row, row.flush));
    return table;
  }

  get ledger(): LeaseLedger {
    return this.#ledger;
  }

  get size(): number {
    return this.#leases.size;
  }

  get(id: bigint): HeldLease | undefined {
    return this.#leases.get(id);
  }

  has(id: bigint): boolean {
    return this.#leases.has(id);
  }

  [Symbol.iterator](): Iterator<Lease> {
    return this.#leases.values();
  }

  /** Adds a live row that the flush with this number has stored. A lease comes before its keys. */
  restore(row: LeaseRow, flush: number): void {
    const { id, ordinal, content } = row;
    if (content.kind === 'lease') this.#leases.set(id, new HeldLease(id, content.granted, content.ttl));
    else if (content.kind === 'key') this.#held(id).restore(content.key, ordinal);
    this.#ledger.stored(row, flush);
  }

  grant({ id, ttl, index }: LeaseGrant): void {
    assert(!this.#leases.has(id), 'a lease is granted once', () => id);
    const lease = new HeldLease(id, index, ttl);
    this.#leases.set(id, lease);
    this.#ledger.change(rowOf(lease));
  }

  /** The caller has already deleted the lease's keys. */
  remove(lease: HeldLease): void {
    assert(lease.keyCount === 0, 'a lease goes after its keys', () => lease.id);
    this.#leases.delete(lease.id);
    this.#ledger.change({ id: lease.id, ordinal: LEASE_ITSELF, content: GONE });
  }

  /** Moves a key from one lease to another. The id 0 means no lease. */
  move(key: string, from: bigint, to: bigint): void {
    if (from === to) return;
    if (from !== 0n) this.#detach(key, from);
    if (to !== 0n) this.#attach(key, to);
  }

  #attach(key: string, id: bigint): void {
    const lease = this.#held(id);
    this.#ledger.change({ id: lease.id, ordinal: lease.attach(key), content: { kind: 'key', key } });
  }

  #detach(key: string, id: bigint): void {
    const ordinal = this.#held(id).detach(key);
    this.#ledger.change({ id, ordinal, content: GONE });
  }

  #held(id: bigint): HeldLease {
    const lease = this.#leases.get(id);
    assert(lease !== undefined, 'a key is attached to a lease that exists', () => id);
    return lease;
  }
}

export class HeldLease implements Lease {
  readonly id: bigint;
  readonly granted: number;
  readonly ttl: number;
  /** Most leases have one key, and a map would double their memory. So one key is kept here, with the ordinal of its row. */
  #key: string | undefined;
  #ordinal = LEASE_ITSELF;
  /** Maps each further key to the ordinal of its row. An ordinal is not reused while a row with it may still be stored. */
  #others: Map<string, number> | undefined;
  #lastOrdinal = LEASE_ITSELF;
  span: { lowest: string; highest: string } | undefined;

  constructor(id: bigint, granted: number, ttl: number) {
    this.id = id;
    this.granted = granted;
    this.ttl = ttl;
  }

  get keyCount(): number {
    return (this.#key === undefined ? 0 : 1) + (this.#others?.size ?? 0);
  }

  attachedKeys(): string[] {
    const keys = [...(this.#others?.keys() ?? [])];
    if (this.#key !== undefined) keys.push(this.#key);
    return keys;
  }

  keys(): readonly Uint8Array[] {
    return this.attachedKeys().sort().map(fromBinaryString);
  }

  attach(key: string): number {
    assert(this.#ordinalOf(key) === undefined, 'a key is attached once', () => key);
    this.restore(key, this.#lastOrdinal + 1);
    return this.#lastOrdinal;
  }

  detach(key: string): number {
    const ordinal = this.#ordinalOf(key);
    assert(ordinal !== undefined, 'what is detached was attached', () => key);
    if (key === this.#key) this.#key = undefined;
    else this.#others?.delete(key);
    return ordinal;
  }

  restore(key: string, ordinal: number): void {
    this.#lastOrdinal = Math.max(this.#lastOrdinal, ordinal);
    if (this.#key !== undefined) this.span ??= { lowest: this.#key, highest: this.#key };
    if (this.span !== undefined && key < this.span.lowest) this.span.lowest = key;
    if (this.span !== undefined && key > this.span.highest) this.span.highest = key;
    if (this.#key === undefined) {
      this.#key = key;
      this.#ordinal = ordinal;
      return;
    }
    this.#others ??= new Map();
    this.#others.set(key, ordinal);
  }

  #ordinalOf(key: string): number | undefined {
    return key === this.#key ? this.#ordinal : this.#others?.get(key);
  }
}

const GONE = { kind: 'gone' } as const;

const rowOf = ({ id, granted, ttl }: HeldLease): LeaseRow => ({
  id,
  ordinal: LEASE_ITSELF,
  content: { kind: 'lease', granted, ttl },
});
