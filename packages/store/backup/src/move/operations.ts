// Turns the events of one revision into the operations of one transaction, however many they are.
import { compareBytes, toBinaryString } from '@reknit/base';
import type { KeyValue, OperationInput, WatchEvent } from '@reknit/client';
import { keyAfter } from './compare.js';
import { ask } from './move-error.js';
import type { Clusters } from './types.js';

/** The limit of operations counts only the longest list of each level. Five levels of sixteen hold a million, and count as 80. */
const OPERATIONS_PER_LEVEL = 16;
const SCAN_KEYS = 10_000;

export function nest(operations: readonly OperationInput[]): readonly OperationInput[] {
  if (operations.length <= OPERATIONS_PER_LEVEL) return operations;
  const groups: OperationInput[] = [];
  for (let at = 0; at < operations.length; at += OPERATIONS_PER_LEVEL) {
    groups.push({ txn: { success: operations.slice(at, at + OPERATIONS_PER_LEVEL) } });
  }
  return nest(groups);
}

export const operationOf = ({ type, kv: { key, value, lease } }: WatchEvent): OperationInput =>
  type === 'put' ? { put: { key, value, lease } } : { deleteRange: { key } };

/** Whether a transaction has written a key twice, as in "delete everything, then put". Its operations must keep their order. */
export const repeatsKey = (events: readonly WatchEvent[]): boolean =>
  new Set(events.map(({ kv }) => toBinaryString(kv.key))).size < events.length;

/** Replaces the deletions of keys that are neighbours at the target by deletions of ranges. No range covers a key that is put. */
export async function withRanges(clusters: Clusters, events: readonly WatchEvent[]): Promise<readonly OperationInput[]> {
  const sorted = events.toSorted((a, b) => compareBytes(a.kv.key, b.kv.key));
  const scan = new KeyScan(clusters, keyAfter(sorted.at(-1)!.kv.key));
  const operations: OperationInput[] = [];
  let open: { key: Uint8Array; rangeEnd: Uint8Array } | undefined;
  for (const event of sorted) {
    const { key } = event.kv;
    if (event.type === 'put') {
      open = undefined;
      operations.push(operationOf(event));
    } else if (open !== undefined && !(await scan.hasKeyBetween(open.rangeEnd, key))) open.rangeEnd = keyAfter(key);
    else operations.push({ deleteRange: (open = { key, rangeEnd: keyAfter(key) }) });
  }
  return operations;
}

/** Reads the target's keys page by page. It must be asked in ascending order. */
class KeyScan {
  readonly #clusters: Clusters;
  readonly #rangeEnd: Uint8Array;
  #page: readonly KeyValue[] = [];
  #next = 0;

  constructor(clusters: Clusters, rangeEnd: Uint8Array) {
    this.#clusters = clusters;
    this.#rangeEnd = rangeEnd;
  }

  /** Whether there is a key from `first` up to, but without, `end`. */
  async hasKeyBetween(first: Uint8Array, end: Uint8Array): Promise<boolean> {
    while (this.#next < this.#page.length && compareBytes(this.#page[this.#next]!.key, first) < 0) this.#next++;
    if (this.#next === this.#page.length) {
      const range = { key: first, rangeEnd: this.#rangeEnd, keysOnly: true, limit: SCAN_KEYS };
      this.#page = (await ask(this.#clusters.clock, 'target', () => this.#clusters.target.kv.range(range))).kvs;
      this.#next = 0;
    }
    const found = this.#page[this.#next];
    return found !== undefined && compareBytes(found.key, end) < 0;
  }
}

/** Returns the lease at the target whose revocation deletes exactly these keys. */
export async function leaseOfDeleted({ target, clock }: Clusters, events: readonly WatchEvent[]): Promise<bigint | undefined> {
  if (events.some(({ type }) => type === 'put')) return undefined;
  // Since etcd 3.7, a read of keys alone does not tell their leases.
  const { kvs } = await ask(clock, 'target', () => target.kv.range({ key: events[0]!.kv.key }));
  const lease = kvs[0]?.lease ?? 0n;
  if (lease === 0n) return undefined;
  const attached = new Set(
    (await ask(clock, 'target', () => target.leases.timeToLive(lease, { keys: true }))).keys.map(toBinaryString),
  );
  return attached.size === events.length && events.every(({ kv }) => attached.has(toBinaryString(kv.key))) ? lease : undefined;
}
