// Leader election for a name, as etcd's election service does it. Leadership lasts as long as its lease; what the leader writes
// should carry its fence, so that a deposed one that does not know it yet is refused.
import { toBinaryString } from '@reknit/base';
import type { KeyValue } from '@reknit/etcd-api';
import type { CallOptions } from '../caller.js';
import { type ClientContext, contextOfKey } from '../context.js';
import { LeaseLostError } from '../errors.js';
import type { Bytes, CompareInput } from '../inputs.js';
import type { ReadOptions } from '../kv.js';
import type { Lease } from '../lease/keep-alive-lease.js';
import { warnOfUnknown } from '../unknown-options.js';
import { followRange } from '../watch/follow.js';
import type { WatchOptions } from '../watch/watch.js';
import { acquire, LOCK_OPTIONS, type LockOptions } from './acquire.js';
import { type Candidacy, type CandidacyOptions, RepeatedCampaign } from './candidacy.js';
import { firstEntry, isEntryOf, type QueueEntry, queueRange } from './queue.js';

export interface Leader {
  /** The key that stands for the leader in the election's queue. */
  readonly key: Uint8Array;
  /** The value that the leader has proclaimed. */
  readonly value: Uint8Array;
  /** The create revision of its key, which rises from leader to leader. */
  readonly token: number;
}

export interface Leadership extends AsyncDisposable {
  /** The key that stands for this leader. */
  readonly key: Uint8Array;
  /** The fencing token, which is higher than that of every earlier leader. */
  readonly token: number;
  /** A transaction with this condition fails once the leadership is over. */
  readonly fence: CompareInput;
  /** It is aborted before the lease can expire, shortly after somebody else deletes the key, and on `resign`. */
  readonly signal: AbortSignal;
  /** The leadership's lease. Keys that are attached to it are deleted with it. */
  readonly lease: Lease;
  /** Publishes another value. Rejects with LeaseLostError when the leadership is over. */
  proclaim(value: Bytes, options?: CallOptions): Promise<void>;
  /** Lets the next candidate lead. Rejects if the server could not be told, and then goes on trying in the background. */
  resign(options?: CallOptions): Promise<void>;
}

export interface Election {
  /** The election's whole name, including any prefix. */
  readonly name: string;
  /**
   * Resolves when this client leads.
   *
   * @example
   * ```ts
   * import { startCluster } from 'reknit';
   *
   * await using cluster = await startCluster({ nodes: 1 });
   * const election = cluster.client().election('scheduler');
   * await using leadership = await election.campaign('node 1', { ttl: 5 });
   * await leadership.proclaim('node 1, busy');
   * ```
   */
  campaign(value: Bytes, options?: LockOptions): Promise<Leadership>;
  /**
   * Campaigns until it is closed, and calls `work` each time that this client leads. A leadership lasts until it is lost or
   * resigned, even if `work` returns earlier. The next campaign waits for `work`, which should stop at the leadership's `signal`.
   * If `work` throws because the store is unavailable or has an alarm, this client resigns and campaigns again.
   */
  lead(value: Bytes, work: (leadership: Leadership) => unknown, options?: CandidacyOptions): Candidacy;
  /**
   * Resolves to undefined while nobody leads.
   *
   * @example
   * ```ts
   * import { startCluster } from 'reknit';
   *
   * await using cluster = await startCluster({ nodes: 1 });
   * const leader = await cluster.client().election('scheduler').leader();
   * console.log(leader === undefined ? 'nobody' : leader.token);
   * ```
   */
  leader(options?: ReadOptions): Promise<Leader | undefined>;
  /**
   * Yields the present leader, then each new leader or value, and undefined while nobody leads. A compaction may skip some.
   *
   * @example
   * ```ts
   * import { startCluster } from 'reknit';
   *
   * await using cluster = await startCluster({ nodes: 1 });
   * const election = cluster.client().election('scheduler');
   * for await (const leader of election.observe()) {
   *   console.log(leader === undefined ? 'nobody' : leader.token);
   *   break;
   * }
   * ```
   */
  observe(options?: WatchOptions): AsyncIterableIterator<Leader | undefined, void>;
}

export function electionOf(context: ClientContext, name: string): Election {
  return {
    name,
    async campaign(value, options = {}) {
      warnOfUnknown('campaign', options, LOCK_OPTIONS);
      return leadershipOf(await acquire(context, { name, value, permits: 1 }, options));
    },
    lead(value, work, options = {}) {
      if (typeof work !== 'function')
        throw new TypeError('lead takes a value and a function, as in lead(hostname, work, { ttl })');
      warnOfUnknown('lead', options, ['ttl', 'signal']);
      const campaign = (signal: AbortSignal): Promise<QueueEntry> =>
        acquire(context, { name, value, permits: 1 }, { ...options, signal, timeoutMs: undefined });
      return new RepeatedCampaign(context.caller, { campaign, work: (entry) => work(leadershipOf(entry)) }, options.signal);
    },
    async leader(options = {}) {
      const entry = await firstEntry(await contextOfKey(context, name, options), name, options);
      return entry && leaderOf(entry);
    },
    observe: (options = {}) => observe(context, name, options),
  };
}

function leadershipOf({ context, key, token, fence, lease }: QueueEntry): Leadership {
  return {
    key,
    token,
    fence,
    lease,
    // The lease compares the clocks whenever its signal is read.
    get signal() {
      return lease.signal;
    },
    proclaim: async (value, options) => {
      const success = [{ put: { key, value, lease: lease.id } }];
      const { succeeded } = await context.kv.txn({ compare: [fence], success }, options);
      if (!succeeded) throw new LeaseLostError(lease.id, 'its key is gone');
    },
    resign: (options) => lease.revoke(options),
    [Symbol.asyncDispose]: () => lease[Symbol.asyncDispose](),
  };
}

const leaderOf = ({ key, value, createRevision }: KeyValue): Leader => ({ key, value, token: createRevision });

async function* observe(context: ClientContext, name: string, options: WatchOptions): AsyncGenerator<Leader | undefined, void> {
  warnOfUnknown('observe', options, ['signal']);
  const candidates = new Map<string, KeyValue>();
  let lastRevision: number | undefined;
  for await (const update of followRange(context, queueRange(name), options.signal)) {
    if (update.kind === 'state') candidates.clear();
    for (const kv of update.kind === 'state' ? update.kvs : update.events.map((event) => event.kv)) {
      // The event of a deletion carries no lease, so it is not an entry.
      if (isEntryOf(name, kv)) candidates.set(toBinaryString(kv.key), kv);
      else candidates.delete(toBinaryString(kv.key));
    }
    const leader = oldestOf(candidates.values());
    if ((leader?.modRevision ?? 0) === lastRevision) continue;
    lastRevision = leader?.modRevision ?? 0;
    yield leader && leaderOf(leader);
  }
}

function oldestOf(candidates: Iterable<KeyValue>): KeyValue | undefined {
  let oldest: KeyValue | undefined;
  for (const kv of candidates) if (oldest === undefined || kv.createRevision < oldest.createRevision) oldest = kv;
  return oldest;
}
