// A lock on a name, held by a lease. The lease tells the holder when to stop. A holder that was paused for longer than its lease may
// not know that it has lost the lock, but what it writes under its fence is refused.
import { EMPTY_BYTES } from '@reknit/base';
import type { CallOptions } from '../caller.js';
import type { ClientContext } from '../context.js';
import type { CompareInput } from '../inputs.js';
import type { Lease } from '../lease/keep-alive-lease.js';
import { warnOfUnknown } from '../unknown-options.js';
import { acquire, LOCK_OPTIONS, type LockOptions, tryAcquire } from './acquire.js';
import type { QueueEntry } from './queue.js';

export interface Lock extends AsyncDisposable {
  /** The lock's whole name, including any prefix. */
  readonly name: string;
  /** The key that stands for this holder. */
  readonly key: Uint8Array;
  /** The fencing token is higher than that of every earlier holder. A resource outside the store should refuse lower ones. */
  readonly token: number;
  /** A transaction with this condition fails once the lock is no longer held. */
  readonly fence: CompareInput;
  /** It is aborted before the lease can expire, shortly after somebody else deletes the key, and on `release`. */
  readonly signal: AbortSignal;
  /** The lock's lease. Keys that are attached to it are deleted with it. */
  readonly lease: Lease;
  /** Rejects if the server could not be told, and then goes on trying in the background. At the latest, the lease expires. */
  release(options?: CallOptions): Promise<void>;
}

/** Permits are granted in the order of the requests. Each is a `Lock`, whose `fence` holds as long as the permit does. */
export interface Semaphore {
  /** Waits for a permit. */
  acquire(options?: LockOptions): Promise<Lock>;
  /** Resolves to undefined if no permit is free. */
  tryAcquire(options?: LockOptions): Promise<Lock | undefined>;
  /** Like `withLock`, with a permit. */
  withPermit<Result>(work: (permit: Lock) => Result | Promise<Result>, options?: LockOptions): Promise<Result>;
}

/** A lock is a semaphore with one permit. */
export function semaphoreOf(context: ClientContext, name: string, permits: number): Semaphore {
  if (!Number.isSafeInteger(permits) || permits < 1)
    throw new RangeError(`the permits are a whole number from 1, as in semaphore('${name}', 3)`);
  const claim = { name, value: EMPTY_BYTES, permits };
  const checked = (options: LockOptions = {}): LockOptions => {
    warnOfUnknown(permits === 1 ? 'a lock' : 'a semaphore', options, LOCK_OPTIONS);
    return options;
  };
  return {
    acquire: async (options) => lockOf(name, await acquire(context, claim, checked(options))),
    async tryAcquire(options) {
      const entry = await tryAcquire(context, claim, checked(options));
      return entry && lockOf(name, entry);
    },
    async withPermit(work, options) {
      if (typeof work !== 'function')
        throw new TypeError('the function comes before the options, as in withLock(name, work, { ttl })');
      const entry = await acquire(context, claim, checked(options));
      await using lock = lockOf(name, entry);
      const result = await work(lock);
      entry.lease.throwIfLost();
      return result;
    },
  };
}

function lockOf(name: string, { key, token, fence, lease }: QueueEntry): Lock {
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
