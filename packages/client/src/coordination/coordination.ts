// The calls for locks, semaphores and elections, which a client and a sharded keyspace share.
import type { ClientContext } from '../context.js';
import { describeValue } from '../inputs.js';
import type { LockOptions } from './acquire.js';
import { type Election, electionOf } from './election.js';
import { type Lock, type Semaphore, semaphoreOf } from './lock.js';

export interface Coordination {
  /**
   * Waits until this client holds the name. Write under `fence`, so that a holder that lost the lock without knowing is refused.
   * It shares its queue with `etcdctl lock`. Other keys and locks below `name/` do not delay it.
   *
   * @example
   * ```ts
   * import { startCluster } from 'reknit';
   *
   * await using cluster = await startCluster({ nodes: 1 });
   * const client = cluster.client();
   * await using lock = await client.lock('nightly-job', { ttl: 5 });
   * const { succeeded } = await client.kv.txn({
   *   compare: [lock.fence],
   *   success: [{ put: { key: 'last-run', value: `token ${lock.token}` } }],
   * });
   * console.log(succeeded);
   * ```
   */
  lock(name: string, options?: LockOptions): Promise<Lock>;
  /** Resolves to undefined if anybody holds the name or waits for it. */
  tryLock(name: string, options?: LockOptions): Promise<Lock | undefined>;
  /** Holds the lock while `work` runs, and resolves to its result. Rejects with LeaseLostError if the lock is known to be lost by then. */
  withLock<Result>(name: string, work: (lock: Lock) => Result | Promise<Result>, options?: LockOptions): Promise<Result>;
  /** Returns a lock that so many can hold at once. The number is not stored, so each client waits by the one that it gives. */
  semaphore(name: string, permits: number): Semaphore;
  /**
   * Returns the leader election of this name.
   *
   * @example
   * ```ts
   * import { startCluster } from 'reknit';
   *
   * await using cluster = await startCluster({ nodes: 1 });
   * const election = cluster.client().election('scheduler');
   * await using leadership = await election.campaign('node 1', { ttl: 5 });
   * console.log('leading with token', leadership.token, (await election.leader())?.token);
   * ```
   */
  election(name: string): Election;
}

const warnedCalls = new Set<string>();

/** Released programs may rely on a name that is turned into text, so it is no error. A number makes a sound name. */
function warnOfOddName(call: string, name: unknown, whole: string): void {
  if (typeof name === 'string' || typeof name === 'bigint' || Number.isFinite(name) || warnedCalls.has(call)) return;
  warnedCalls.add(call);
  const message = `reknit: ${call} takes one string as its name, not ${describeValue(name)}; it uses the name ${JSON.stringify(whole)}`;
  process.emitWarning(message, { code: 'REKNIT_NAME_NOT_A_STRING' });
}

/** @param wholeName adds a prefix or a tag */
export function coordinationOf(context: ClientContext, wholeName: (name: string) => string): Coordination {
  const semaphore = (name: string, permits: number): Semaphore => {
    if (typeof name !== 'string') throw new TypeError(`the name of a lock must be a string, not ${typeof name}`);
    return semaphoreOf(context, wholeName(name), permits);
  };
  const lenientName = (call: string, name: string): string => {
    const whole = wholeName(name);
    warnOfOddName(call, name, whole);
    return whole;
  };
  return {
    lock: async (name, options) => semaphoreOf(context, lenientName('lock', name), 1).acquire(options),
    tryLock: async (name, options) => semaphore(name, 1).tryAcquire(options),
    withLock: async (name, work, options) => semaphore(name, 1).withPermit(work, options),
    semaphore,
    election: (name) => electionOf(context, lenientName('election', name)),
  };
}
