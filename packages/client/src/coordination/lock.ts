// A lock on a name, held by a lease. The lease tells the holder when to stop. A holder that was paused for longer than its lease may
// not know that it has lost the lock, but what it writes under its fence is refused.
import { EMPTY_BYTES } from '@reknit/base';
import type { CallOptions } from '../caller.js';
import type { ClientContext } from '../context.js';
import type { CompareInput } from '../inputs.js';
import type { Lease } from '../lease/keep-alive-lease.js';
import { acquire, type LockOptions } from './queue.js';

export interface Lock extends AsyncDisposable {
  readonly name: string;
  /** The key that stands for this holder. */
  readonly key: Uint8Array;
  /** The fencing token is higher than that of every earlier holder. A resource outside the store should refuse lower ones. */
  readonly token: number;
  /** A transaction with this condition fails once the lock is no longer held. */
  readonly fence: CompareInput;
  /** It is aborted when the lock is lost, before anybody else can get it, and when it is released. */
  readonly signal: AbortSignal;
  readonly lease: Lease;
  /** Rejects when the server could not be told: the lock is then free when its lease has expired. */
  release(options?: CallOptions): Promise<void>;
}

export async function acquireLock(context: ClientContext, name: string, options: LockOptions): Promise<Lock> {
  const { key, token, fence, lease } = await acquire(context, name, EMPTY_BYTES, options);
  return {
    name,
    key,
    token,
    fence,
    lease,
    // The lease compares the clocks whenever its signal is read.
    get signal() {
      return lease.signal;
    },
    release: (callOptions) => lease.revoke(callOptions),
    [Symbol.asyncDispose]: () => lease[Symbol.asyncDispose](),
  };
}
