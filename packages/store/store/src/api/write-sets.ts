// Finds out whether a transaction could write a key twice, by the rules of etcd (v3rpc/key.go, checkIntervals). The two branches of
// a nested transaction exclude each other, so they may share keys, but not with anything around them.
import { lowerBound, toBinaryString } from '@reknit/base';
import type { DeleteRangeRequest, RequestOp, TxnRequest } from '@reknit/etcd-api';

/** The keys from `from` up to, not including, `to`. */
interface Deleted {
  readonly from: string;
  readonly to: string;
}

interface WriteSet {
  readonly puts: Set<string>;
  readonly deletes: Deleted[];
}

export const writesKeyTwice = ({ success, failure }: TxnRequest): boolean =>
  collect(success) === undefined || collect(failure) === undefined;

/** Collects the keys that one branch may write. It returns undefined if one could be written twice. */
function collect(operations: readonly RequestOp[]): WriteSet | undefined {
  const deletes = operations.flatMap((operation) => operation.requestDeleteRange ?? []).map(deletedBy);
  const set: WriteSet = { puts: new Set(), deletes };
  for (const { requestTxn } of operations) {
    if (requestTxn === undefined) continue;
    const success = collect(requestTxn.success);
    const failure = collect(requestTxn.failure);
    if (success === undefined || failure === undefined) return undefined;
    if (clashes(set, [...success.puts, ...failure.puts])) return undefined;
    for (const branch of [success, failure]) addAll(set, branch);
  }
  const own: string[] = [];
  for (const { requestPut } of operations) if (requestPut !== undefined) own.push(toBinaryString(requestPut.key));
  if (clashes(set, own)) return undefined;
  const before = set.puts.size;
  for (const key of own) set.puts.add(key);
  return set.puts.size === before + own.length ? set : undefined;
}

/** As in etcd, a range without an end covers no key here: to delete everything and write anew is one transaction. */
function deletedBy({ key, rangeEnd }: DeleteRangeRequest): Deleted {
  const from = toBinaryString(key);
  return { from, to: rangeEnd.length === 0 ? `${from}\0` : toBinaryString(rangeEnd) };
}

/** Nested transactions may hold more deletions than one call of `push` can take. */
function addAll(set: WriteSet, { puts, deletes }: WriteSet): void {
  for (const key of puts) set.puts.add(key);
  for (const range of deletes) set.deletes.push(range);
}

/** A request may hold a hundred thousand of each, so the keys are searched instead of compared with every deletion. */
function clashes({ puts, deletes }: WriteSet, keys: readonly string[]): boolean {
  if (puts.size > 0 && keys.some((key) => puts.has(key))) return true;
  if (deletes.length === 0 || keys.length === 0) return false;
  const sorted = keys.toSorted();
  return deletes.some(({ from, to }) => (sorted[lowerBound(sorted, from)] ?? to) < to);
}
