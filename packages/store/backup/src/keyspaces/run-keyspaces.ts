// The continuous backup of a cluster with its sharded keyspaces: one run for `default` and one for each shard, and the manifest. The
// status is that of the worst. In a cluster without keyspaces it is that of `default`, and nothing else is written.
import { messageOf } from '@reknit/base';
import { type Client, Code, EtcdError, type KeyspaceSummary } from '@reknit/client';
import { BackupError } from '../errors.js';
import { GuardedStorage, type PlaceMemory } from '../place.js';
import { isRemote, type Storage } from '../storage/storage.js';
import { type BackupClock, pause } from '../time.js';
import { type RunBackupOptions, runBackup } from '../write/run-backup.js';
import { type BackupStatus, Problems } from '../write/status.js';
import { type BackupNowOptions, backupNow, explainCluster } from '../write/take-snapshot.js';
import { pruneKeyspaces } from './expired.js';
import { keepManifest, manifestsAmong } from './manifest.js';
import { type Shard, shardStorage, shardsOf, withSharedListing } from './shard-storage.js';
import { SnapshotTurns } from './snapshot-turns.js';

export interface ShardAccess {
  readonly memory: PlaceMemory;
  /** Returns a new client of the shard with this address. It is closed after its use. */
  readonly connectShard: (address: string) => Client;
}

export interface ClusterBackupStatus extends BackupStatus {
  /** The sharded keyspaces that a restore would return. It is absent while the cluster has none. */
  readonly keyspaces?: readonly string[] | undefined;
}

export type ClusterBackupOptions = Omit<RunBackupOptions, 'onStatus' | 'memory'> &
  ShardAccess & { readonly onStatus: (status: ClusterBackupStatus) => void };

/** These are in units of `flushMs`. A listing is due about twice between two checks of a shard. */
const FLUSHES_PER_ROUND = 2;
const FLUSHES_PER_LISTING = { folder: 2, s3: 7 };
const QUICK_ROUNDS_MAX = 20;
const PRUNE_EVERY_MS_MAX = 3_600_000;

/** etcd has no keyspaces. */
export const listKeyspaces = (client: Client, signal?: AbortSignal): Promise<readonly KeyspaceSummary[]> =>
  client.keyspaces.list({ signal }).catch((error: unknown) => {
    if (error instanceof EtcdError && error.code === Code.unimplemented) return [];
    throw explainCluster(error);
  });

/** Runs until the signal aborts, as `runBackup` does. */
export async function runClusterBackup(options: ClusterBackupOptions): Promise<void> {
  const keyspaces = new KeyspaceBackups(options);
  await Promise.all([runBackup({ ...options, onStatus: (own) => options.onStatus(keyspaces.beside(own)) }), keyspaces.run()]);
}

/** Stores one snapshot of each shard, and returns their number. A backup of `default` must have given the place its identity. */
export async function backupShardsNow(options: BackupNowOptions & ShardAccess): Promise<number> {
  const { client, memory, connectShard, clock, signal = new AbortController().signal } = options;
  const [keyspaces, known] = await Promise.all([listKeyspaces(client, signal), memory.recall(signal)]);
  if (known === undefined) return 0;
  const guarded = new GuardedStorage(options.storage, known.place);
  await keepManifest(guarded, await guarded.list(signal), { history: known.history, keyspaces, now: clock.wall() }, signal);
  // A shard that is lost must not keep the others from being stored.
  const failures = new Map<string, BackupError>();
  for (const shard of shardsOf(keyspaces)) {
    await using own = connectShard(shard.address);
    const storage = shardStorage(options.storage, known.history, shard);
    const onProgress = (text: string): void => options.onProgress?.(`shard ${shard.name}: ${text}`);
    await backupNow({ ...options, newPlace: false, client: own, storage, onProgress }).catch((cause: unknown) => {
      if (!(cause instanceof BackupError && cause.fault === 'cluster-away') || signal.aborted) throw cause;
      failures.set(shard.name, cause);
    });
  }
  const [first] = failures;
  if (first === undefined) return shardsOf(keyspaces).length;
  const [name, cause] = first;
  throw new BackupError(
    cause.fault,
    `No snapshot was taken of ${[...failures.keys()].join(', ')} (${messageOf(cause.cause ?? cause)}). Everything else is stored. See \`reknit keyspace describe ${name.split('/')[0]}\`.`,
    { cause },
  );
}

interface ShardRun {
  readonly shard: Shard;
  readonly stop: AbortController;
  ended: Promise<void>;
  status: BackupStatus;
}

class KeyspaceBackups {
  readonly #options: ClusterBackupOptions;
  readonly #clock: BackupClock;
  readonly #storage: Storage;
  readonly #problems: Problems;
  readonly #snapshots = new SnapshotTurns();
  /** By the history and the shard's address. */
  readonly #runs = new Map<string, ShardRun>();
  /** The cluster's last answer, and the time at which it was asked. */
  #listed: { readonly keyspaces: readonly KeyspaceSummary[]; readonly at: number } | undefined;
  /** The newest such answer that the manifest in the place was found to match. */
  #stored: { readonly keyspaces: readonly KeyspaceSummary[]; readonly at: number; confirmedAt: number } | undefined;
  /** This is false once a listing has shown that the place has no manifest, as long as the cluster has no keyspace. */
  #needsManifest = true;
  #pruneAt = Number.NEGATIVE_INFINITY;
  /** An error that is no operational fault ends the whole backup. */
  readonly #crashed: Promise<never>;
  #crash: (error: unknown) => void = () => undefined;

  constructor(options: ClusterBackupOptions) {
    const { clock, flushMs = 1000, storage, signal } = options;
    this.#options = options;
    this.#clock = clock;
    this.#storage = withSharedListing(storage, clock, flushMs * FLUSHES_PER_LISTING[isRemote(storage) ? 's3' : 'folder'], signal);
    this.#problems = new Problems(clock);
    this.#crashed = new Promise((_, reject) => {
      this.#crash = reject;
    });
  }

  async run(): Promise<void> {
    await Promise.race([
      Promise.all([this.#repeat('follow', () => this.#list()), this.#repeat('chain', () => this.#keep())]),
      this.#crashed,
    ]);
    await Promise.all([...this.#runs.values()].map(({ ended }) => ended));
  }

  /** Returns the status of the whole backup. */
  beside(own: BackupStatus): ClusterBackupStatus {
    const [listed, stored] = [this.#listed, this.#stored];
    if (listed?.keyspaces.length === 0 && !this.#needsManifest) return own;
    const runs = [...this.#runs.values()];
    const all = [own, ...runs.map(({ status }) => status)];
    const problems = [
      ...(own.problems ?? []),
      ...this.#problems.all,
      ...runs.flatMap(({ shard, status }) =>
        (status.problems ?? []).map((each) => ({ ...each, message: `Shard ${shard.name}: ${each.message}` })),
      ),
    ].filter(({ fault }, at, others) => others.findIndex((other) => other.fault === fault) === at);
    const isStored = ({ id, shards }: KeyspaceSummary): boolean =>
      stored?.keyspaces.some((each) => each.id === id) === true &&
      runs.filter(({ shard, status }) => shard.keyspace.id === id && status.storedUntil !== undefined).length === shards;
    const covered = listed?.keyspaces.filter(isStored) ?? [];
    const isWhole = covered.length === listed?.keyspaces.length;
    const branches = all.map(({ branch }) => branch);
    return {
      ...own,
      // The caller verifies the backup anew when this changes.
      branch: isWhole && !branches.includes(undefined) ? branches.join() : undefined,
      storedUntil: isWhole ? earliest([stored?.at, ...all.map(({ storedUntil }) => storedUntil)]) : undefined,
      confirmedAt: isWhole ? earliest([stored?.confirmedAt, ...all.map(({ confirmedAt }) => confirmedAt)]) : undefined,
      isBroken: all.some(({ isBroken }) => isBroken === true),
      problem: problems[0],
      problems,
      keyspaces: listed?.keyspaces.length === 0 ? undefined : covered.map(({ name }) => name),
    };
  }

  async #repeat(task: 'follow' | 'chain', round: () => Promise<void>): Promise<void> {
    const { signal, flushMs = 1000 } = this.#options;
    for (let rounds = 0; !signal.aborted; rounds++) {
      try {
        await round();
        this.#problems.clear(task);
      } catch (error) {
        if (!signal.aborted) this.#problems.report(task, error);
      }
      // The first status waits for the first round that gets through.
      const isBegun = this.#stored !== undefined || this.#problems.isFailing(task) || rounds >= QUICK_ROUNDS_MAX;
      await pause(this.#clock, isBegun ? flushMs * FLUSHES_PER_ROUND : flushMs / 4, signal);
    }
  }

  async #list(): Promise<void> {
    const at = this.#clock.wall();
    const keyspaces = await listKeyspaces(this.#options.client, this.#options.signal);
    this.#listed = { keyspaces, at };
    this.#needsManifest ||= keyspaces.length > 0;
    const stored = this.#stored;
    if (stored !== undefined && idsOf(stored.keyspaces) === idsOf(keyspaces)) this.#stored = { ...stored, at };
  }

  /** The manifest comes first. A restore that finds it without its shards fails, and one without it would silently lack them. */
  async #keep(): Promise<void> {
    const { memory, signal, keepMs } = this.#options;
    if (!this.#needsManifest || this.#listed === undefined) return;
    // The backup of `default` gives the place its identity.
    const known = await memory.recall(signal);
    if (known === undefined) return;
    const { history, place } = known;
    const guarded = new GuardedStorage(this.#storage, place);
    const files = await guarded.list(signal);
    const [listed, now] = [this.#listed, this.#clock.wall()];
    await keepManifest(guarded, files, { history, keyspaces: listed.keyspaces, now }, signal);
    this.#stored = { ...listed, confirmedAt: now };
    this.#needsManifest = this.#listed.keyspaces.length + listed.keyspaces.length + manifestsAmong(files).length > 0;
    this.#match(history, shardsOf(listed.keyspaces));
    if (!this.#needsManifest || this.#clock.now() < this.#pruneAt) return;
    this.#pruneAt = this.#clock.now() + Math.min(keepMs, PRUNE_EVERY_MS_MAX);
    pruneKeyspaces(guarded, history, now - keepMs, signal)
      .then(
        () => this.#problems.clear('prune'),
        (error: unknown) => signal.aborted || this.#problems.report('prune', error),
      )
      .catch(this.#crash);
  }

  #match(history: string, shards: readonly Shard[]): void {
    const wanted = new Map(shards.map((shard) => [`${history} ${shard.address}`, shard]));
    for (const [key, { stop }] of this.#runs) {
      if (wanted.has(key)) continue;
      stop.abort();
      this.#runs.delete(key);
    }
    for (const [key, shard] of wanted) if (!this.#runs.has(key)) this.#runs.set(key, this.#start(history, shard));
  }

  #start(history: string, shard: Shard): ShardRun {
    const options = this.#options;
    const client = options.connectShard(shard.address);
    const run: ShardRun = { shard, stop: new AbortController(), status: {}, ended: Promise.resolve() };
    run.ended = runBackup({
      ...options,
      client: { ...client, snapshot: (call) => this.#snapshots.inTurn(() => client.snapshot(call)) },
      storage: shardStorage(this.#storage, history, shard),
      ignoresUsers: true,
      signal: AbortSignal.any([options.signal, run.stop.signal]),
      onStatus: (status) => {
        run.status = status;
      },
    })
      .catch((error: unknown) => void (run.stop.signal.aborted || this.#crash(error)))
      .finally(() => client.close());
    return run;
  }
}

const idsOf = (keyspaces: readonly KeyspaceSummary[]): string => keyspaces.map(({ id }) => id).join();

const earliest = (times: readonly (number | undefined)[]): number | undefined =>
  times.includes(undefined) ? undefined : Math.min(...(times as readonly number[]));
