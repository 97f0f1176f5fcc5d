// Decides which branch of the storage a cluster writes to. A revision never admits a cluster, because one that restarted empty passes
// any revision in time. The evidence is the history's id, where the store or the memory has one, and the content:
//
//   - A cluster continues a branch if it has that branch's last revision, with the same events.
//   - It begins a branch of the same lineage if its id or its keys prove the same history, and no key contradicts.
//   - It begins a new lineage if it was restored or recovered, or if the proof is incomplete. No lineage prunes another.
//   - Any other cluster is refused.
import { createHash } from 'node:crypto';
import type { Random } from '@reknit/runtime';
import {
  type Branch,
  type Catalogue,
  historyNameOf,
  newBranchName,
  type Origin,
  originNameOf,
  readCatalogue,
} from '../catalogue.js';
import { BackupError } from '../errors.js';
import type { BackupKey } from '../format/encryption.js';
import { keyInUse, readKeyOfFile } from '../format/key-of-file.js';
import { differ, firstRevisionOf, historyOf, isJump } from '../history.js';
import { adoptPlace, GuardedStorage, otherPlace, type PlaceMemory, type PlaceRecord, randomId } from '../place.js';
import { chunksOf, type Storage } from '../storage/storage.js';
import type { BackupClock } from '../time.js';
import { compareLog, isCompacted } from './compare-log.js';
import { type CompareOptions, compareState, isRestoredFromElsewhere } from './compare-state.js';
import { readStoreIdentity, type StoreIdentity } from './store-identity.js';

export interface ChosenBranch extends Origin {
  readonly name: string;
  readonly cluster: string;
  /** The reading of the key with which it is written. */
  readonly key: BackupKey | undefined;
  /** The id of the place. It is absent if the caller has no memory. */
  readonly place?: string | undefined;
  /** The id of the cluster's history, if the branch is to name it. */
  readonly history?: string | undefined;
  /** The highest generation in the storage, including this branch. */
  readonly newestGeneration: number;
  /** It is set if the cluster continues a stored branch, after the last revision of its log. */
  readonly continues?: { readonly branch: Branch; readonly after: number };
}

interface Options extends CompareOptions {
  readonly clock: BackupClock;
  readonly random: Random;
  /** The user declares that this cluster succeeds whatever is stored. */
  readonly newBranch?: boolean | undefined;
  /** The user declares that this place replaces the one that the cluster remembers. */
  readonly newPlace?: boolean | undefined;
  readonly memory?: PlaceMemory | undefined;
  /** It is false for a memory that does not last, whose history would be another one at each start. */
  readonly namesHistory?: boolean | undefined;
  /** The caller adds only a snapshot, so a branch without events needs no successor. */
  readonly joinsIdleBranch?: boolean | undefined;
}

const ANY_KEY = { key: '\0', countOnly: true };

/** The cluster or the shard that wants to write. */
interface Source {
  readonly cluster: string;
  readonly revision: number;
  readonly store: StoreIdentity | undefined;
  readonly history: string | undefined;
}

interface Admission extends Pick<ChosenBranch, 'continues'> {
  readonly generation: number;
  /** The branch whose history the source provably has. Without one it begins a new lineage. */
  readonly follows?: Branch | undefined;
}

/** Also gives the place its identity, if the caller has a memory. */
export async function chooseBranch(options: Options): Promise<ChosenBranch> {
  const { storage, memory, signal, random } = options;
  const { known, catalogue } = await openPlace(options);
  const fresh = randomId(random);
  const named = (id: string): string | undefined => (memory === undefined || options.namesHistory === false ? undefined : id);
  const branch = await decide(options, catalogue, named(known?.history ?? fresh));
  const record = memory && (await adoptPlace({ storage, memory, signal, random }, catalogue, known, known?.history ?? fresh));
  const newestGeneration = Math.max(Number.parseInt(branch.name, 10), catalogue.branches[0]?.generation ?? 0);
  const key = await keyInUse({ ...options, storage: storage.whole ?? storage }, signal);
  return { ...branch, key, newestGeneration, place: record?.place, history: record && named(record.history) };
}

/** Throws what `chooseBranch` would, and writes nothing. */
export async function demandUsablePlace(options: Options): Promise<void> {
  const { known, catalogue } = await openPlace(options);
  await decide(options, catalogue, options.memory && (known?.history ?? randomId(options.random)));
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

/** Notes in the branch which history it belongs to. @param stored the notes that it has already */
export async function nameHistory(
  storage: Storage,
  branch: ChosenBranch,
  time: number,
  signal: AbortSignal,
  stored?: Pick<Branch, 'history' | 'origin'>,
): Promise<void> {
  const { name, history, lineage, store } = branch;
  const note = (file: string): Promise<number> => storage.write(file, chunksOf(Buffer.from('{"version":1}\n')), signal);
  if ((lineage ?? store) !== undefined && stored?.origin === undefined) await note(originNameOf(name, branch, time));
  if (history !== undefined && stored?.history === undefined) await note(historyNameOf(name, history, time));
}

/** The catalogue is read before this, so that nothing in it is newer than the cluster's revision. */
async function decide(
  options: Options,
  { branches }: Catalogue,
  history: string | undefined,
): Promise<Pick<ChosenBranch, 'name' | 'cluster' | 'continues' | keyof Origin>> {
  const { client, storage, signal } = options;
  const { clusterId, revision } = (await client.kv.range(ANY_KEY, { signal })).header!;
  const cluster = clusterId.toString(16).padStart(16, '0');
  const source: Source = { cluster, revision, history, store: await readStoreIdentity(client, signal) };
  const [newest, store] = [branches[0], source.store?.id];
  if (newest === undefined) return { name: newBranchName(1, cluster, options.random), cluster, store };

  const own = await admitAsOwn(options, branches, source);
  const admission: Admission | undefined =
    options.newBranch === true
      ? { generation: newest.generation + 1, follows: own?.follows }
      : (own ?? (await admitAsSuccessor(options, branches, source)));
  if (admission === undefined) throw refusal(storage, newest, source);
  const { generation, follows, continues } = admission;
  // Two writers that begin at once must choose the same new lineage.
  const fresh = createHash('sha256')
    .update(`${newest.name} ${store ?? cluster}`)
    .digest('hex')
    .slice(0, 16);
  const origin = { cluster, store, lineage: follows === undefined ? fresh : follows.origin?.lineage };
  if (continues === undefined) return { ...origin, name: newBranchName(generation, cluster, options.random) };
  return { ...origin, name: continues.branch.name, continues };
}

const isNamedBy = ({ history }: Source, branch: Branch): boolean => history !== undefined && branch.history?.id === history;

const isWrittenBy = ({ store }: Source, branch: Branch): boolean => store !== undefined && branch.origin?.store === store.id;

/** Admits a source that has written here before. */
async function admitAsOwn(options: Options, branches: readonly Branch[], source: Source): Promise<Admission | undefined> {
  const { cluster, revision, history, store } = source;
  const mayContinue = (branch: Branch): boolean => !differ(history, branch.history?.id);
  const alike = branches
    .filter((one) => one.cluster === cluster && one.lastRevision <= revision && !differ(store?.id, one.origin?.store))
    .filter((one) => isWrittenBy(source, one) || !isJump(one.lastRevision, revision));
  const own = alike.find(mayContinue) ?? alike[0];
  if (own === undefined) return undefined;
  const { generation } = own;
  const related = historyOf(branches, own).filter((one) => one.generation === generation);
  // An old copy of the data directory has the right ids.
  if (related.some(({ lastRevision }) => lastRevision > revision)) return undefined;

  // After a key was changed and changed back, the branch with that key is not the newest.
  const siblings = alike.filter((one) => related.includes(one) && mayContinue(one));
  const opened = await findOpened(options, siblings);
  if (opened !== undefined && options.joinsIdleBranch === true && (await isIdleAt(options, opened, source)))
    return { generation, follows: opened, continues: { branch: opened, after: revision } };
  const candidate = opened ?? own;
  const compared = await compareLog(options, candidate);
  if (compared === 'different') return undefined;
  if (compared === 'same') {
    const continues = { branch: candidate, after: candidate.logs.at(-1)!.revision };
    return { generation, follows: candidate, ...(mayContinue(candidate) && { continues }) };
  }
  // A copy that was restored from this cluster ranks above it, and must not shut it out.
  const isOutrankedByCopies = branches
    .slice(0, branches.indexOf(own))
    .every((above) => above.generation === generation && isJump(revision, above.lastRevision));
  return isOutrankedByCopies || isNamedBy(source, own) || options.newBranch === true
    ? admitByState(options, own, source)
    : undefined;
}

/** Tells whether the source has not changed since it began this branch, whose log then has no event to compare. */
async function isIdleAt(options: Options, branch: Branch, source: Source): Promise<boolean> {
  if (!isNamedBy(source, branch) || !isWrittenBy(source, branch) || firstRevisionOf(branch) !== source.revision) return false;
  return ['same', 'empty'].includes(await compareState(options, branch));
}

async function admitByState(options: Options, own: Branch, source: Source): Promise<Admission | undefined> {
  const proven = { generation: own.generation, follows: own };
  const likeness = await compareState(options, own);
  if (likeness === 'different') return undefined;
  if (isNamedBy(source, own) || isWrittenBy(source, own) || likeness === 'same' || likeness === 'empty') return proven;
  // A new snapshot is the cure for a damaged backup and for a lost key, so neither may prevent it.
  return likeness === 'disjoint' ? undefined : { generation: own.generation };
}

/** Admits a source that was restored or recovered from a history in this place. */
async function admitAsSuccessor(options: Options, branches: readonly Branch[], source: Source): Promise<Admission | undefined> {
  const { cluster, revision, store } = source;
  if (branches.some((one) => isWrittenBy(source, one))) return undefined;
  // The memory outlasts an unsafe recovery and the recovery of a shard. An operator has approved of what those lose.
  const named = branches.find((one) => isNamedBy(source, one));
  if (named !== undefined && (differ(store?.id, named.origin?.store) || isJump(named.lastRevision, revision)))
    return { generation: named.generation + Number(revision < named.lastRevision) };

  const newest = branches[0]!;
  const { generation, lastRevision } = newest;
  if (revision < lastRevision) return undefined;
  if (isJump(lastRevision, revision))
    return (await isCompacted(options, lastRevision)) && !(await isRestoredFromElsewhere(options, branches))
      ? { generation }
      : undefined;
  // What remains is a copy that has kept its revisions. `admitAsOwn` has judged one that no id tells from the original.
  const mayBeCopy = differ(store?.id, newest.origin?.store) ? store?.restored === true : cluster !== newest.cluster;
  return mayBeCopy && (await compareState(options, newest)) === 'same' ? { generation } : undefined;
}

function refusal({ place }: Storage, newest: Branch, { cluster, revision }: Source): BackupError {
  const cause =
    newest.cluster === cluster
      ? `another history than this cluster's: it reaches revision ${newest.lastRevision}, while the cluster has independently reached ${revision}`
      : `the backup of cluster ${newest.cluster}, and this is cluster ${cluster}`;
  return new BackupError(
    'other-cluster',
    `${place} holds ${cause}. Nothing is written there. If this cluster lost its data, restore them with \`reknit restore --from\`. ` +
      'Otherwise give it its own destination, or continue in this one with `reknit backup now --new-branch`. Without an agent, add `--storage DESTINATION`.',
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
