// Follows a cluster through the etcd API. A watch on all keys sees every revision, so a gap proves that the history is another one, and
// a linearizable read of the newest revision proves when the follower has caught up. Progress notifications are not used, because old
// versions of etcd send them ahead of events.
import { equalBytes, nextBackOffMs, toHex } from '@reknit/base';
import { type Client, EtcdError, type WatchEvent } from '@reknit/client';
import type { BackupClock } from '../time.js';
import { FIRST_KEY, isTransient, readAlarms, readAuthStatus, readHead, SCAN_TIMEOUT_MS } from './calls.js';
import { type Change, FollowError, type Revision } from './changes.js';
import { type LeaseSurvey, LeaseTracker } from './lease-tracker.js';
import { RevisionFeed } from './revision-feed.js';

export interface FollowOptions {
  /** While users are on, it needs the role root. */
  readonly client: Client;
  /** The first revision that is delivered is the one after this. */
  readonly after: number;
  /** By default it is that of the cluster that answers first. */
  readonly clusterId?: bigint | undefined;
  /** The leases that need not be announced, such as those of a snapshot. */
  readonly leases?: Iterable<bigint> | undefined;
  /** It is called before each watch, and rejects if another store answers. */
  readonly checkSource?: (() => Promise<void>) | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly clock: BackupClock;
  /** The time between two `caught-up` marks. The default is 1000. */
  readonly markIntervalMs?: number | undefined;
  /** How long the cluster may fail to answer. The default is 60,000. */
  readonly giveUpAfterMs?: number | undefined;
}

/** etcd writes each question about users or alarms to its log, so they are asked only at every fifth mark. */
const MARKS_PER_STATUS = 5;
const START_KEYS = 100;
const RETRY_MS = { first: 50, max: 2000 };

/** A mark waits until its revision has been delivered. */
interface PendingMark {
  readonly revision: number;
  readonly atMs: number;
  readonly clusterId: bigint;
  readonly leases: LeaseSurvey;
  readonly status: readonly Change[];
}

/** Ends when the signal is aborted. Throws a FollowError, after delivering the revisions that had arrived. */
export const follow = (options: FollowOptions): AsyncGenerator<Change, void> => new Follower(options).run();

class Follower {
  readonly #options: FollowOptions;
  readonly #client: Client;
  readonly #clock: BackupClock;
  readonly #feed: RevisionFeed;
  readonly #leases: LeaseTracker;
  /** The last `auth` and `alarms` changes, as text. */
  readonly #announcedStatus: Map<Change['kind'], string> = new Map();
  #clusterId: bigint | undefined;
  #delivered: number;
  #start: string | undefined;
  #lastEvent: WatchEvent | undefined;
  /** These revisions wait for the TTLs of their leases. */
  #taken: readonly Revision[] = [];
  #mark: PendingMark | undefined;
  #marks = 0;
  #nextProbeAt = 0;
  #wake: () => void = () => undefined;

  constructor(options: FollowOptions) {
    this.#options = options;
    this.#client = options.client;
    this.#clock = options.clock;
    this.#feed = new RevisionFeed(options.client, this.#clock, () => this.#wake());
    this.#leases = new LeaseTracker(options.client, options.leases ?? []);
    this.#clusterId = options.clusterId;
    // An empty store is at revision 1.
    this.#delivered = Math.max(options.after, 1);
  }

  async *run(): AsyncGenerator<Change, void> {
    const { signal } = this.#options;
    const wake = (): void => this.#wake();
    signal?.addEventListener('abort', wake);
    try {
      while (!signal?.aborted) yield* await this.#nextChanges();
    } catch (error) {
      this.#feed.close();
      if (signal?.aborted) return;
      if (!(error instanceof EtcdError)) throw error;
      while (this.#take()) yield await this.#deliver('assume');
      throw this.#explain(error);
    } finally {
      signal?.removeEventListener('abort', wake);
      this.#feed.close();
    }
  }

  /** Returns nothing only if the signal is aborted. */
  async #nextChanges(): Promise<readonly Change[]> {
    const { signal, giveUpAfterMs = 60_000, markIntervalMs = 1000 } = this.#options;
    const giveUpAt = this.#clock.now() + markIntervalMs + giveUpAfterMs;
    let retryMs = RETRY_MS.first;
    while (!signal?.aborted) {
      try {
        const changes = await this.#step();
        if (changes.length > 0) return changes;
      } catch (error) {
        if (!isTransient(error) || error === this.#feed.failure || this.#clock.now() > giveUpAt) throw error;
        await this.#wait(retryMs);
        retryMs = nextBackOffMs(RETRY_MS, retryMs);
      }
      if (this.#mark !== undefined && this.#feed.isEmpty && this.#clock.now() > giveUpAt + markIntervalMs) {
        throw new FollowError('unreachable', `the watch does not deliver revision ${this.#delivered + 1}`);
      }
    }
    return [];
  }

  async #step(): Promise<readonly Change[]> {
    if (this.#mark !== undefined && this.#mark.revision <= this.#delivered) return this.#announce(this.#mark);
    // A probe that fails is not due again at once, so it does not hold back revisions that have arrived.
    if (this.#feed.isOpen && this.#clock.now() >= this.#nextProbeAt) await this.#probe();
    else if (this.#take()) return [await this.#deliver('ask')];
    else if (this.#feed.failure !== undefined) throw this.#feed.failure;
    else if (this.#feed.isOpen) await this.#wait(this.#nextProbeAt - this.#clock.now());
    else await this.#connect();
    return [];
  }

  #take(): boolean {
    if (this.#taken.length === 0) this.#taken = this.#feed.take();
    return this.#taken.length > 0;
  }

  async #deliver(ttls: 'ask' | 'assume'): Promise<Change> {
    const gap = this.#taken.findIndex(({ revision }, at) => revision !== this.#delivered + 1 + at);
    if (gap === 0) throw otherBranch(`revision ${this.#taken[0]?.revision} follows revision ${this.#delivered}`);
    const revisions = gap < 0 ? this.#taken : this.#taken.slice(0, gap);
    const leases = await this.#leases.neededBy(revisions, ttls);
    this.#taken = this.#taken.slice(revisions.length);
    this.#delivered += revisions.length;
    this.#lastEvent = revisions.at(-1)?.events.at(-1);
    return { kind: 'revisions', revisions, leases };
  }

  /**
   * The read at the last delivered revision also fails if the next one is exactly the compact revision. etcd would accept that watch,
   * but some versions leave out its deletions.
   */
  async #connect(): Promise<void> {
    await this.#checkedHead();
    await this.#options.checkSource?.();
    const last = this.#lastEvent;
    const [found] = (await this.#client.kv.range({ key: last?.kv.key ?? FIRST_KEY, revision: this.#delivered })).kvs;
    const same =
      last?.type === 'put' ? found?.modRevision === last.kv.modRevision && equalBytes(found.value, last.kv.value) : !found;
    if (last !== undefined && !same) throw otherBranch(`revision ${this.#delivered} has changed since it was last read`);
    if (last === undefined) await this.#checkStart();
    this.#feed.open(this.#delivered + 1);
  }

  /** Until an event has arrived, the number of keys and the first of them stand for the content. */
  async #checkStart(): Promise<void> {
    const all = { key: FIRST_KEY, rangeEnd: FIRST_KEY, revision: this.#delivered };
    const { count, kvs } = await this.#client.kv.range(
      { ...all, limit: START_KEYS, keysOnly: true },
      { timeoutMs: SCAN_TIMEOUT_MS, signal: this.#options.signal },
    );
    const start = [count, ...kvs.map(({ key, modRevision, version }) => [toHex(key), modRevision, version])].join();
    this.#start ??= start;
    if (start !== this.#start) throw otherBranch(`revision ${this.#delivered} has changed since it was last read`);
  }

  async #checkedHead(): ReturnType<typeof readHead> {
    const head = await readHead(this.#client);
    this.#clusterId ??= head.clusterId;
    if (head.clusterId !== this.#clusterId) {
      throw new FollowError(
        'other-cluster',
        `cluster ${head.clusterId.toString(16)} answers instead of ${this.#clusterId.toString(16)}`,
      );
    }
    if (head.revision < this.#delivered)
      throw otherBranch(`the revision has gone back from ${this.#delivered} to ${head.revision}`);
    return head;
  }

  /** The revision is read last, so that it includes the deletions of every lease that was found gone. */
  async #probe(): Promise<void> {
    try {
      if (this.#mark !== undefined) return void (await this.#checkedHead());
      const status = this.#marks % MARKS_PER_STATUS === 0 ? await this.#readStatus() : [];
      const atMs = this.#clock.wall();
      const leases = await this.#leases.survey();
      this.#mark = { ...(await this.#checkedHead()), atMs, leases, status };
      this.#marks++;
    } finally {
      this.#nextProbeAt = this.#clock.now() + (this.#options.markIntervalMs ?? 1000);
    }
  }

  async #readStatus(): Promise<readonly Change[]> {
    const auth = await readAuthStatus(this.#client);
    const alarms: Change = { kind: 'alarms', alarms: await readAlarms(this.#client) };
    return auth === undefined
      ? [alarms]
      : [{ kind: 'auth', enabled: auth.enabled, authRevision: Number(auth.authRevision) }, alarms];
  }

  #announce({ leases, status, atMs, clusterId }: PendingMark): readonly Change[] {
    this.#mark = undefined;
    const changed = status.filter((change) => this.#announcedStatus.get(change.kind) !== textOf(change));
    for (const change of changed) this.#announcedStatus.set(change.kind, textOf(change));
    return [...this.#leases.announce(leases), ...changed, { kind: 'caught-up', revision: this.#delivered, atMs, clusterId }];
  }

  /** Ends early when the feed changes or the signal is aborted. */
  #wait(ms: number): Promise<void> {
    if (this.#options.signal?.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = this.#clock.after(Math.max(ms, 0), resolve);
      this.#wake = () => {
        timer.cancel();
        resolve();
      };
    });
  }

  #explain(cause: EtcdError): FollowError {
    if (cause.reason !== 'compacted')
      return new FollowError(isTransient(cause) ? 'unreachable' : 'refused', cause.message, { cause });
    return new FollowError('compacted', `the history after revision ${this.#delivered} has been compacted`, { cause });
  }
}

const otherBranch = (evidence: string): FollowError =>
  new FollowError('other-branch', `the cluster has another history: ${evidence}`);

/** etcd lists alarms in no fixed order. */
const textOf = (change: Change): string =>
  change.kind === 'alarms'
    ? change.alarms
        .map(({ memberID, alarm }) => `${memberID}:${alarm}`)
        .sort()
        .join()
    : JSON.stringify(change);
