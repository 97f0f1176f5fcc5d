// The queue of all who want one name. It has the layout of etcd's lock and election services, so that both can be mixed: each entry is
// a key `name/lease`, and the one with the lowest create revision holds the name. That revision is the fencing token. Later holders
// have higher ones, and a transaction that compares it is refused once the key is gone.
//
// Unlike etcd, the queue does not count other keys below `name/`, such as `name/settings` or the entries of the lock `name/daily`.
import { assert, utf8Encode } from '@reknit/base';
import { decodeTxnResponse, encodeTxnRequest, type KeyValue, SortOrder, SortTarget } from '@reknit/etcd-api';
import { onAbort } from '../abort.js';
import type { Operation } from '../caller.js';
import { compare } from '../compare.js';
import { type ClientContext, retryTransient } from '../context.js';
import { CompactedError, LeaseLostError } from '../errors.js';
import { type Bytes, type CompareInput, type KeyInput, type RangeInput, toTxn } from '../inputs.js';
import type { ReadOptions } from '../kv.js';
import { KeepAliveLease, type Lease } from '../lease/keep-alive-lease.js';
import { BufferedWatch } from '../watch/watch.js';

/** The options of a lock or a campaign. */
export interface LockOptions {
  /** How many seconds others wait after this client has died. The default is 10. */
  readonly ttl?: number;
  /** Aborting it ends the wait. What is held already stays held. */
  readonly signal?: AbortSignal | undefined;
}

/** An entry lasts as long as its lease. */
export interface QueueEntry {
  readonly key: Uint8Array;
  /** The create revision of `key`, which is higher than that of every earlier holder. */
  readonly token: number;
  /** A condition for transactions that is true as long as this entry exists. */
  readonly fence: CompareInput;
  readonly lease: Lease;
}

/** A repeated attempt finds the key that the first has made, because nobody else has this lease. */
const ENQUEUE: Operation = { path: '/etcdserverpb.KV/Txn', effect: 'idempotent-write' };
/** A search reads one key first, and this many times more whenever it has found only other keys. */
const SEARCH_GROWTH = 16;

/** An entry's key ends in a number, so it begins with a minus sign, a digit or a letter from a to f. */
export const queueRange = (name: string): KeyInput => ({ key: `${name}/-`, rangeEnd: `${name}/g` });

/** Whether a key in the queue's range is named after its own lease. etcd writes the id in hexadecimal, some clients in decimal. */
export function isEntryOf(name: string, { key, lease }: KeyValue): boolean {
  const suffix = key.subarray(utf8Encode(`${name}/`).length);
  const spells = (id: string): boolean => id.length === suffix.length && suffix.every((byte, at) => byte === id.charCodeAt(at));
  return lease !== 0n && (spells(lease.toString(16)) || spells(lease.toString(10)));
}

/** Returns the first entry in the given order of create revisions, and the revision at which the queue was read. */
export async function findEntry(
  { kv }: ClientContext,
  name: string,
  search: Pick<RangeInput, 'sortOrder' | 'maxCreateRevision'>,
  options: ReadOptions,
): Promise<{ readonly entry: KeyValue | undefined; readonly revision: number }> {
  for (let limit = 1; ; limit *= SEARCH_GROWTH) {
    const { header, kvs } = await kv.range({ ...queueRange(name), ...search, sortTarget: SortTarget.CREATE, limit }, options);
    const entry = kvs.find((candidate) => isEntryOf(name, candidate));
    if (entry !== undefined || kvs.length < limit) return { entry, revision: header?.revision ?? 0 };
  }
}

/** Resolves when this client holds the name. Otherwise it rejects and leaves the queue. */
export async function acquire(context: ClientContext, name: string, value: Bytes, options: LockOptions): Promise<QueueEntry> {
  const { ttl = 10, signal } = options;
  const lease = await KeepAliveLease.grant(context.caller, { ttl, signal });
  const waiting = new AbortController();
  const forget = [signal, lease.signal].map((source) => onAbort(source, () => waiting.abort()));
  if (signal?.aborted || lease.signal.aborted) waiting.abort();
  try {
    const entry = await enqueue(context, name, value, lease, signal);
    await retryTransient(context.caller, waiting.signal, () => waitUntilFirst(context, name, entry, waiting.signal));
    lease.signal.throwIfAborted();
    return entry;
  } catch (error) {
    const cause: unknown = lease.signal.aborted ? lease.signal.reason : error;
    // The revocation is not awaited. If no member answers, the entry goes when the lease expires.
    lease.revoke().catch(() => undefined);
    throw cause;
  } finally {
    for (const remove of forget) remove();
  }
}

async function enqueue(
  context: ClientContext,
  name: string,
  value: Bytes,
  lease: Lease,
  signal?: AbortSignal,
): Promise<QueueEntry> {
  const key = utf8Encode(`${name}/${lease.id.toString(16)}`);
  const message = encodeTxnRequest(
    toTxn({
      compare: [compare.absent(key)],
      success: [{ put: { key, value, lease: lease.id } }],
      failure: [{ range: { key } }],
    }),
  );
  const answer = decodeTxnResponse(await context.caller.call(ENQUEUE, message, { signal, timeoutMs: lease.remainingMs }));
  const token = answer.succeeded
    ? (answer.header?.revision ?? 0)
    : (answer.responses[0]?.responseRange?.kvs[0]?.createRevision ?? 0);
  assert(token > 0, 'a key that exists has a create revision');
  return { key, token, fence: { ...compare.createRevision(key, '=', token), absolute: true }, lease };
}

async function waitUntilFirst(context: ClientContext, name: string, own: QueueEntry, signal: AbortSignal): Promise<void> {
  const predecessor = { maxCreateRevision: own.token - 1, sortOrder: SortOrder.DESCEND };
  for (;;) {
    const { entry, revision } = await findEntry(context, name, predecessor, { signal });
    if (entry === undefined) break;
    await waitForDeletion(context, entry, revision + 1, signal);
  }
  const [stored] = (await context.kv.range({ key: own.key, keysOnly: true }, { signal })).kvs;
  if (stored?.createRevision !== own.token) throw new LeaseLostError(own.lease.id, 'its key is gone');
}

/** Returns after a compaction too, because the caller reads the queue again anyway. */
async function waitForDeletion(
  context: ClientContext,
  { key }: KeyValue,
  startRevision: number,
  signal: AbortSignal,
): Promise<void> {
  await using watch = new BufferedWatch(context.subscribe, { key, startRevision, ignore: 'puts' }, { signal });
  try {
    await watch.next();
  } catch (error) {
    if (!(error instanceof CompactedError)) throw error;
  }
}
