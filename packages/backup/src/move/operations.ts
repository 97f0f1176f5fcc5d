// Turns the events of one revision into the operations of one transaction, however many they are.
import { compareBytes, equalBytes, toBinaryString } from '@reknit/base';
import type { Client, OperationInput, WatchEvent } from '@reknit/client';
import { keyAfter } from './compare.js';
import { ask } from './move-error.js';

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
export async function withRanges(target: Client, events: readonly WatchEvent[]): Promise<readonly OperationInput[]> {
  const sorted = events.toSorted((a, b) => compareBytes(a.kv.key, b.kv.key));
  const rangeEnd = keyAfter(sorted.at(-1)!.kv.key);
  const operations: OperationInput[] = [];
  let page: readonly { readonly key: Uint8Array }[] = [];
  let next = 0;
  let open: { key: Uint8Array; rangeEnd: Uint8Array } | undefined;
  let scanned: Uint8Array | undefined;
  for (const event of sorted) {
    const { key } = event.kv;
    if (event.type === 'put') {
      open = undefined;
      operations.push(operationOf(event));
      continue;
    }
    for (; next < page.length && compareBytes(page[next]!.key, key) < 0; next++) open = undefined;
    if (next === page.length) {
      const from = open === undefined || scanned === undefined ? key : keyAfter(scanned);
      page = (await ask('target', () => target.kv.range({ key: from, rangeEnd, keysOnly: true, limit: SCAN_KEYS }))).kvs;
      for (next = 0; next < page.length && compareBytes(page[next]!.key, key) < 0; next++) open = undefined;
    }
    if (next < page.length && equalBytes(page[next]!.key, key)) next++;
    scanned = key;
    if (open === undefined) operations.push({ deleteRange: (open = { key, rangeEnd: keyAfter(key) }) });
    else open.rangeEnd = keyAfter(key);
  }
  return operations;
}

/** Returns the lease at the target whose revocation deletes exactly these keys. */
export async function leaseOfDeleted(target: Client, events: readonly WatchEvent[]): Promise<bigint | undefined> {
  if (events.some(({ type }) => type === 'put')) return undefined;
  const { kvs } = await ask('target', () => target.kv.range({ key: events[0]!.kv.key, keysOnly: true }));
  const lease = kvs[0]?.lease ?? 0n;
  if (lease === 0n) return undefined;
  const attached = new Set((await ask('target', () => target.leases.timeToLive(lease, { keys: true }))).keys.map(toBinaryString));
  return attached.size === events.length && events.every(({ kv }) => attached.has(toBinaryString(kv.key))) ? lease : undefined;
}
