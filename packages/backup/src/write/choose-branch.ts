// Decides which branch of the storage a cluster writes to. The etcd API does not tell one history from another, so a cluster
// continues a branch only if it still has that branch's last revision, with the same events.
import { equalBytes } from '@reknit/base';
import { type Client, CompactedError, EtcdError, type WatchEvent } from '@reknit/client';
import { type Branch, newBranchName, readCatalogue } from '../catalogue.js';
import { BackupError, isFileFault } from '../errors.js';
import type { Repository } from '../format/framing.js';
import { type LoggedEvent, readLog } from '../format/log-records.js';
import { type BackupClock, pause } from '../time.js';

export interface ChosenBranch {
  readonly name: string;
  readonly cluster: string;
  /** It is set if the cluster continues a stored branch, after the last revision of its log. */
  readonly continues?: { readonly branch: Branch; readonly after: number };
}

interface Options extends Repository {
  readonly client: Client;
  readonly clock: BackupClock;
  readonly signal: AbortSignal;
  /** The user declares that this cluster succeeds whatever is stored. */
  readonly newBranch?: boolean | undefined;
}

const ANY_KEY = { key: '\0', countOnly: true };
/** A member sends old events within milliseconds. It sends none if a compaction has dropped them. */
const EVENTS_MS = 10_000;

export async function chooseBranch(options: Options): Promise<ChosenBranch> {
  const { client, storage, signal } = options;
  // The catalogue is read first, so that nothing in it is newer than the cluster's revision.
  const { branches } = await readCatalogue(storage, signal);
  const { clusterId, revision } = (await client.kv.range(ANY_KEY, { signal })).header!;
  const cluster = clusterId.toString(16).padStart(16, '0');
  const newest = branches[0];
  const begin = (generation: number): ChosenBranch => ({ name: newBranchName(generation, cluster), cluster });
  if (newest === undefined || options.newBranch === true) return begin((newest?.generation ?? 0) + 1);

  const own = branches.find(
    (one) => one.generation === newest.generation && one.cluster === cluster && one.lastRevision <= revision,
  );
  const history = own === undefined ? 'unknown' : await compareHistory(options, own);
  if (own !== undefined && history === 'same')
    return { name: own.name, cluster, continues: { branch: own, after: own.logs.at(-1)!.revision } };
  // A restore and an unsafe recovery jump past the stored revisions, and compact them.
  if (
    revision >= newest.lastRevision &&
    ((own === newest && history === 'unknown') || (await isCompacted(options, newest.lastRevision)))
  )
    return begin(newest.generation);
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
  const log = branch.logs.findLast(({ after, revision }) => after < revision);
  if (log === undefined || log.revision !== branch.logs.at(-1)!.revision) return 'unknown';
  try {
    const stored = (await readLog(options, log, options.signal)).findLast((record) => record.kind === 'revision')!.events;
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
