// What the writes of single values share: a fence as their condition, and a lease for a TTL.
import type { TxnResponse } from '@reknit/etcd-api';
import type { CallOptions } from '../caller.js';
import { type ClientContext, contextOfKey } from '../context.js';
import { Code, EtcdError } from '../errors.js';
import { type Bytes, type CompareInput, type TxnInput, toBytes } from '../inputs.js';
import type { KvClient } from '../kv.js';
import { grantLease, revokeOwnLease } from '../lease/lease-calls.js';
import { CALL_OPTIONS, warnOfUnknown } from '../unknown-options.js';

export interface WriteOptions extends CallOptions {
  /** The `fence` of a lock or a leadership. If that is no longer held, the write is refused with the reason `lease-lost`. */
  readonly fence?: CompareInput | undefined;
}

export interface PutOptions extends WriteOptions {
  /** The key is deleted when this lease ends. */
  readonly lease?: bigint | undefined;
  /** The key is deleted after so many seconds, unless it is written again. Each such write takes a lease of its own. */
  readonly ttl?: number | undefined;
}

export const WRITE_OPTIONS: readonly string[] = ['fence', ...CALL_OPTIONS];
const LEASED_PUT_OPTIONS = ['lease', ...WRITE_OPTIONS];
export const PUT_OPTIONS: readonly string[] = ['ttl', ...LEASED_PUT_OPTIONS];

/** Runs the transaction, or rejects if there is a fence that does not hold. */
export async function fencedTxn(kv: KvClient, txn: TxnInput, { fence, ...options }: WriteOptions): Promise<TxnResponse> {
  if (fence === undefined) return kv.txn(txn, options);
  if (fence?.target === undefined)
    throw new TypeError('fence must be the fence of a lock or a leadership, as in { fence: lock.fence }');
  const { succeeded, header, responses } = await kv.txn({ compare: [fence], success: [{ txn }] }, options);
  if (succeeded) return { ...responses[0]!.responseTxn!, header };
  const holder = new TextDecoder().decode(toBytes(fence.key));
  throw new EtcdError(
    Code.failedPrecondition,
    `nothing was written, because ${holder} is no longer held`,
    'refused',
    'lease-lost',
  );
}

/** Calls `write` with a lease in place of the TTL, and with the time that is left. */
export function withLease<T>(
  context: ClientContext,
  key: Bytes,
  { ttl, lease, ...options }: PutOptions,
  write: (lease: bigint | undefined, options: WriteOptions) => Promise<T>,
): Promise<T> {
  if (ttl === undefined) return write(lease, options);
  if (lease === undefined) return withNewLease(context, key, { ttl, ...options }, write);
  warnOfUnknown('a write with a lease', { ttl }, LEASED_PUT_OPTIONS);
  return write(lease, options);
}

async function withNewLease<T>(
  context: ClientContext,
  key: Bytes,
  { ttl, fence, timeoutMs = context.caller.timeoutMs, ...options }: WriteOptions & { readonly ttl: number },
  write: (lease: bigint, options: WriteOptions) => Promise<T>,
): Promise<T> {
  const deadline = context.caller.now() + timeoutMs;
  const remaining = (): CallOptions => ({ timeoutMs: deadline - context.caller.now(), ...options });
  const { caller } = await contextOfKey(context, key, remaining());
  const { response } = await grantLease(caller, { ttl }, remaining());
  try {
    return await write(response.ID, { fence, ...remaining() });
  } catch (error) {
    const mayBeWritten = error instanceof EtcdError && error.outcome === 'unknown';
    if (!mayBeWritten) revokeOwnLease(caller, response.ID, {}).catch(() => undefined);
    throw error;
  }
}
