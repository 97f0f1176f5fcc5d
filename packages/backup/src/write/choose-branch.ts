// Decides which branch of the storage a cluster writes to. The etcd API does not tell one history from another, so a cluster
// continues a branch only if it still has that branch's last revision, with the same events.
import { equalBytes } from '@reknit/base';
import { type Client, CompactedError, EtcdError, type WatchEvent } from '@reknit/client';
import { type Branch, type Catalogue, historyNameOf, newBranchName, readCatalogue } from '../catalogue.js';
import { BackupError, isFileFault } from '../errors.js';
import type { Repository } from '../format/framing.js';
import { readKeyOfFile } from '../format/key-of-file.js';
import { type LoggedEvent, readLog } from '../format/log-records.js';
import { isJump } from '../history.js';
import { adoptPlace, GuardedStorage, otherPlace, type PlaceMemory, type PlaceRecord, randomId } from '../place.js';
import { chunksOf, type Storage } from '../storage/storage.js';
import { type BackupClock, pause } from '../time.js';

export interface ChosenBranch {
  readonly name: string;
  readonly cluster: string;
  /** The id of the place. It is absent if the caller has no memory. */
  readonly place?: string | undefined;
  /** The id of the cluster's history, if the branch is to name it. */
  readonly history?: string | undefined;
  /** The highest generation in the storage, including this branch. */
  readonly newestGeneration: number;
  /** It is set if the cluster continues a stored branch, after the last revision of its log. */
  readonly continues?: { readonly branch: Branch; readonly after: number };
}

interface Options extends Repository {
  readonly client: Client;
  readonly clock: BackupClock;
  readonly signal: AbortSignal;
  /** The user declares that this cluster succeeds whatever is stored. */
  readonly newBranch?: boolean | undefined;
  /** The user declares that this place replaces the one that the cluster remembers. */
  readonly newPlace?: boolean | undefined;
  readonly memory?: PlaceMemory | undefined;
  /** It is false for a memory that does not last, whose history would be another one at each start. */
  readonly namesHistory?: boolean | undefined;
}

const ANY_KEY = { key: '\0', countOnly: true };
/** A member sends old events within milliseconds. It sends none if a compaction has dropped them. */
const EVENTS_MS = 10_000;

/** Also gives the place its identity, if the caller has a memory. */
export async function chooseBranch(options: Options): Promise<ChosenBranch> {
  const { storage, memory, signal } = options;
  const { known, catalogue } = await openPlace(options);
  const fresh = randomId();
  const historyOf = (id: string): string | undefined => (memory === undefined || options.namesHistory === false ? undefined : id);
  const branch = await decide(options, catalogue, historyOf(known?.history ?? fresh));
  const record = memory && (await adoptPlace({ storage, memory, signal }, catalogue, known, known?.history ?? fresh));
  const newestGeneration = Math.max(Number.parseInt(branch.name, 10), catalogue.branches[0]?.generation ?? 0);
  return { ...branch, newestGeneration, place: record?.place, history: record && historyOf(record.history) };
}

/** Throws what `chooseBranch` would, and writes nothing. */
export async function demandUsablePlace(options: Options): Promise<void> {
  const { known, catalogue } = await openPlace(options);
  await decide(options, catalogue, options.memory && (known?.history ?? randomId()));
}

async function openPlace({
  storage,
  memory,
  newPlace,
  signal,
}: Options): Promise<{ known: PlaceRecord | undefined; catalogue: Catalogue }> {
  const known = await memory?.recall(signal);
  const catalogue = await readCatalogue(storage, signal);
  if (known !== undefined && !catalogue.places.includes(known.place) && newPlace !== true) throw otherPlace(storage);
  return { known, catalogue };
}

/** Returns the storage through which this branch is written. */
export const guardFor = (storage: Storage, { place }: ChosenBranch): Storage =>
  place === undefined ? storage : new GuardedStorage(storage, place);

/** Notes in the branch which history it belongs to. */
export async function nameHistory(
  storage: Storage,
  { name, history }: ChosenBranch,
  time: number,
  signal: AbortSignal,
): Promise<void> {
  if (history !== undefined)
    await storage.write(historyNameOf(name, history, time), chunksOf(Buffer.from('{"version":1}\n')), signal);
}

/** The catalogue is read before this, so that nothing in it is newer than the cluster's revision. */
async function decide(
  options: Options,
  { branches }: Catalogue,
  history: string | undefined,
): Promise<Pick<ChosenBranch, 'name' | 'cluster' | 'continues'>> {
  const { client, storage, signal } = options;
  const { clusterId, revision } = (await client.kv.range(ANY_KEY, { signal })).header!;
  const cluster = clusterId.toString(16).padStart(16, '0');
  const newest = branches[0];
  const begin = (generation: number): Pick<ChosenBranch, 'name' | 'cluster'> => ({
    name: newBranchName(generation, cluster),
    cluster,
  });
  if (newest === undefined || options.newBranch === true) return begin((newest?.generation ?? 0) + 1);

  const isNamed = (branch: Branch): boolean => history !== undefined && branch.history?.id === history;
  const mayContinue = (branch: Branch): boolean => history === undefined || branch.history === undefined || isNamed(branch);
  const alike = branches.filter(
    (one) => one.cluster === cluster && one.lastRevision <= revision && (isNamed(one) || !isJump(one.lastRevision, revision)),
  );
  const own = alike.find(mayContinue) ?? alike[0];
  if (own !== undefined) {
    // After a key was changed and changed back, the branch with that key is not the newest.
    const siblings = alike.filter((one) => one.generation === own.generation && mayContinue(one));
    const candidate = (await findOpened(options, siblings)) ?? own;
    const compared = await compareHistory(options, candidate);
    if (compared === 'same' && mayContinue(candidate))
      return { name: candidate.name, cluster, continues: { branch: candidate, after: candidate.logs.at(-1)!.revision } };
    // A copy that was restored from this cluster ranks above it, and must not shut it out.
    const isOutrankedByCopies = branches
      .slice(0, branches.indexOf(own))
      .every((above) => above.generation === own.generation && isJump(revision, above.lastRevision));
    const isOwn = isOutrankedByCopies || (isNamed(own) && !branches.some((one) => isNamed(one) && one.lastRevision > revision));
    if (compared === 'same' || (compared === 'unknown' && isOwn)) return begin(own.generation);
  }
  // A restore and an unsafe recovery jump past the stored revisions, and compact them.
  if (revision >= newest.lastRevision && (await isCompacted(options, newest.lastRevision))) return begin(newest.generation);
  const cause =
    newest.cluster === cluster
      ? `another history than this cluster's: it reaches revision ${newest.lastRevision}, and the cluster is at ${revision}`
      : `the backup of cluster ${newest.cluster}, and this is cluster ${cluster}`;
  throw new BackupError(
    'other-cluster',
    `${storage.place} holds ${cause}. Nothing is written there. If this cluster lost its data, restore them with \`reknit restore --from\`. ` +
      'Otherwise give it a place of its own, or let it succeed that backup with `reknit backup now --new-branch`.',
  );
}

/** Returns the first branch whose files have the current key. */
async function findOpened(options: Options, branches: readonly Branch[]): Promise<Branch | undefined> {
  for (const branch of branches) {
    const file = branch.logs.at(-1) ?? branch.snapshots.at(-1);
    const kind = file && (await readKeyOfFile(options, file, options.signal)).kind;
    if (kind === 'unreadable' || kind === (options.key === undefined ? 'plain' : 'current')) return branch;
  }
  return undefined;
}

async function isCompacted({ client, signal }: Options, revision: number): Promise<boolean> {
  try {
    await client.kv.range({ ...ANY_KEY, revision }, { signal });
    return false;
  } catch (error) {
    if (error instanceof EtcdError && error.message.includes('has been compacted')) return true;
    throw error;
  }
}

async function compareHistory(options: Options, branch: Branch): Promise<'same' | 'different' | 'unknown'> {
  // All files of a branch have the same key, so an old key does not count here.
  const log = branch.logs.findLast(({ after, revision }) => after < revision);
  if (log === undefined || log.revision !== branch.logs.at(-1)!.revision) return 'unknown';
  try {
    const stored = (await readLog({ storage: options.storage, key: options.key }, log, options.signal)).findLast(
      (record) => record.kind === 'revision',
    )!.events;
    const live = await eventsAt(options, log.revision);
    if (live?.length === stored.length && live.every((event, at) => isSame(event, stored[at]!))) return 'same';
    // A compaction at exactly this revision may have dropped some of its events.
    return live === undefined || (await isCompacted(options, log.revision - 1)) ? 'unknown' : 'different';
  } catch (error) {
    if (isFileFault(error) || error instanceof CompactedError) return 'unknown';
    throw error;
  }
}

async function eventsAt({ client, clock, signal }: Options, revision: number): Promise<readonly WatchEvent[] | undefined> {
  const watch = client.watch({ key: '', prefix: true, startRevision: revision }, { signal });
  const done = new AbortController();
  try {
    const first = await Promise.race([watch.next(), pause(clock, EVENTS_MS, done.signal)]);
    return first?.value?.revision === revision ? first.value.events : undefined;
  } finally {
    done.abort();
    watch.close();
  }
}

function isSame({ type, kv }: WatchEvent, stored: LoggedEvent): boolean {
  if (!equalBytes(kv.key, stored.key) || (type === 'delete') !== stored.deleted) return false;
  return (
    stored.deleted ||
    (equalBytes(kv.value, stored.value) && kv.version === stored.version && kv.createRevision === stored.createRevision)
  );
}
