// Takes a name through its queue: gets a lease, adds an entry, waits, and leaves the queue again if that fails.
import type { Caller } from '../caller.js';
import { type ClientContext, contextOfKey, retryInOutage } from '../context.js';
import { isTransient } from '../errors.js';
import { KeepAliveLease } from '../lease/keep-alive-lease.js';
import { type Timeout, Wait } from '../wait.js';
import { type Claim, QueueEntry } from './queue.js';

/** Another name of `LockOptions`. */
export type PlaceOptions = LockOptions;

/** The options of a lock, a permit or a campaign. */
export interface LockOptions {
  /** How many seconds others wait after this client has died. The default is 10. */
  readonly ttl?: number;
  /** Aborting it ends the wait. What is held already stays held. */
  readonly signal?: AbortSignal | undefined;
  /**
   * The wait ends after this time, with the reason `timeout`. The error's `detailCode` is `error.lock-held` if others hold the name,
   * and `error.store-unavailable` if no member answers. A limit that is too short to tell gives neither. By default
   * the wait has no limit.
   */
  readonly timeoutMs?: number | undefined;
}

export const LOCK_OPTIONS: readonly string[] = ['ttl', 'signal', 'timeoutMs'];

/** A claim that has timed out or was declined waits this long for its entry to go, since the caller may exit or try again at once. */
const LEAVE_WITHIN_MS = 250;

/** Resolves when this client holds the name. Otherwise it rejects and leaves the queue. */
export const acquire = async (context: ClientContext, claim: Claim, options: LockOptions): Promise<QueueEntry> =>
  (await join(context, claim, options, 'wait'))!;

/** Resolves to undefined instead of waiting for others. */
export const tryAcquire = (context: ClientContext, claim: Claim, options: LockOptions): Promise<QueueEntry | undefined> =>
  join(context, claim, { ...options, timeoutMs: options.timeoutMs ?? context.caller.timeoutMs }, 'leave');

async function join(
  outer: ClientContext,
  claim: Claim,
  { ttl = 10, signal: given, timeoutMs }: LockOptions,
  ifTaken: 'wait' | 'leave',
): Promise<QueueEntry | undefined> {
  const { caller } = outer;
  let entry: QueueEntry | undefined;
  using wait = new Wait(caller, timeoutMs, () => timeoutOf(claim, timeoutMs!, entry?.context.caller ?? caller, entry));
  const { signal } = wait.endOn(given);
  let lease: KeepAliveLease | undefined;
  // Without a limit of its own, a claim that reaches no member fails like any other call.
  const attempt = <T>(call: () => Promise<T>): Promise<T> =>
    timeoutMs === undefined ? call() : retryInOutage(caller, { recipe: 'lock', signal, only: isTransient }, call);
  try {
    const context = await attempt(() => contextOfKey(outer, claim.name, { signal }));
    lease = await attempt(() => KeepAliveLease.grant(context.caller, { ttl, signal }));
    wait.endOn(lease.signal);
    entry = await QueueEntry.add(context, claim, lease, signal);
    if (ifTaken === 'leave' && !entry.holds) return await leave(caller, lease);
    await entry.waitUntilHeld(signal);
    lease.signal.throwIfAborted();
    entry.watchWhileHeld();
    return entry;
  } catch (error) {
    const failure: unknown = wait.timeout ?? (lease?.signal.aborted ? lease.signal.reason : error);
    if (lease !== undefined && failure === wait.timeout) await leave(caller, lease);
    // If no member answers, the entry goes when the lease expires.
    else lease?.revoke().catch(() => undefined);
    throw failure;
  }
}

/** A healthy store may take this long for a connection, a lease and a write, so a shorter silence does not show that it is away. */
const ANSWER_MS_MAX = 500;

/** An entry that has lost touch with the store no longer knows who holds the name. */
function timeoutOf({ name }: Claim, timeoutMs: number, caller: Caller, entry: QueueEntry | undefined): Timeout {
  const lead = `${name} was not acquired within ${timeoutMs} ms`;
  if (entry !== undefined && !caller.isUnserved)
    return { message: `${lead}: it is held by others`, detailCode: 'error.lock-held' };
  return caller.isUnserved || timeoutMs >= ANSWER_MS_MAX
    ? { message: `${lead}: no member has answered`, detailCode: 'error.store-unavailable' }
    : { message: `${lead}: no member has answered in so short a time; to ask without waiting, use tryLock` };
}

async function leave(caller: Caller, lease: KeepAliveLease): Promise<undefined> {
  const revoked = new AbortController();
  const settle = (): void => revoked.abort();
  lease.revoke().then(settle, settle);
  await caller.sleep(LEAVE_WITHIN_MS, revoked.signal);
}
