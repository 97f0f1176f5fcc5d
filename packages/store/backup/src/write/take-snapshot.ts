// A snapshot goes to a scratch file first. So a slow storage never keeps a member's read view open, a failed upload is repeated
// without the member, and the revision is known before the name is chosen.
import { tmpdir } from 'node:os';
import { type Client, Code, EtcdError } from '@reknit/client';
import type { Random } from '@reknit/runtime';
import { fileNameOf, readCatalogue, type SnapshotEntry } from '../catalogue.js';
import { BackupError, isFileFault } from '../errors.js';
import { FollowError } from '../follow/changes.js';
import { type FileHeader, frame, type Repository, unframe } from '../format/framing.js';
import { type PlaceMemory, randomId } from '../place.js';
import type { ScratchOptions } from '../scratch-file.js';
import { type SpooledSnapshot, spoolSnapshot } from '../spool-snapshot.js';
import { type Chunks, chunksOf, collect } from '../storage/storage.js';
import type { BackupClock } from '../time.js';
import { type ChosenBranch, chooseBranch, demandUsablePlace, guardFor, nameHistory } from './choose-branch.js';
import { demandSameStore } from './store-identity.js';

export interface SourceOptions extends Repository, ScratchOptions {
  /** With users on it needs the role root. The caller closes it. */
  readonly client: Client;
  readonly clock: BackupClock;
  /** It makes the names and ids that keep two writers apart. Salts and keys never come from it. */
  readonly random: Random;
  /** With it, a place that has lost its identity is refused. */
  readonly memory?: PlaceMemory | undefined;
}

export interface TakenSnapshot extends SpooledSnapshot {
  readonly time: number;
}

/** Rejects if the store is no longer the one for which the branch was chosen. */
export async function takeSnapshot(options: SourceOptions, { store }: ChosenBranch, signal: AbortSignal): Promise<TakenSnapshot> {
  let time: number | undefined;
  async function* chunks(): Chunks {
    for await (const chunk of options.client.snapshot({ signal })) {
      // The member chose its revision before it sent the first bytes.
      time ??= Math.ceil(options.clock.wall());
      yield chunk;
    }
    await demandSameStore(options.client, store, signal);
  }
  const spooled = await spoolSnapshot(chunks(), 'The snapshot that the cluster sent', options);
  return { ...spooled, time: time! };
}

export async function storeSnapshot(
  { storage, random }: Pick<SourceOptions, 'storage' | 'random'>,
  branch: ChosenBranch,
  taken: TakenSnapshot,
  signal: AbortSignal,
): Promise<SnapshotEntry> {
  const { content, time, file } = taken;
  const header: FileHeader = {
    kind: 'snapshot',
    cluster: branch.cluster,
    branch: branch.name,
    after: 0,
    revision: content.revision,
    time,
  };
  const name = fileNameOf(header, random);
  return { ...header, name, bytes: await storage.write(name, frame(header, file.chunks(), branch.key), signal) };
}

type Complete = SourceOptions & { readonly signal: AbortSignal } & Pick<BackupNowOptions, 'onProgress'>;

async function addSnapshot(options: Complete, branch: ChosenBranch): Promise<SnapshotEntry> {
  const { signal } = options;
  const storage = guardFor(options.storage, branch);
  options.onProgress?.('taking a snapshot');
  const taken = await takeSnapshot(options, branch, signal);
  try {
    options.onProgress?.(`storing revision ${taken.content.revision}`);
    if (branch.continues === undefined) await nameHistory(storage, branch, taken.time, signal);
    return await storeSnapshot({ ...options, storage }, branch, taken, signal);
  } finally {
    await taken.file.close();
  }
}

/** Stores the first snapshot of a new branch, and returns the branch as one that a writer can continue. */
export async function beginBranch(options: Complete, chosen: ChosenBranch): Promise<ChosenBranch> {
  if (chosen.continues !== undefined) return chosen;
  const { name, revision } = await addSnapshot(options, chosen);
  const branch = (await readCatalogue(options.storage, options.signal)).branches.find((one) => one.name === chosen.name);
  if (branch === undefined) throw new BackupError('missing', `${name} is missing, although it was just stored.`);
  return { ...chosen, continues: { branch, after: revision } };
}

export interface BackupNowOptions extends SourceOptions {
  readonly signal?: AbortSignal | undefined;
  /** The cluster succeeds whatever the storage holds, even if that is another cluster or has higher revisions. */
  readonly newBranch?: boolean | undefined;
  /** The place replaces the one that the cluster remembers, whose files are lost or given up. */
  readonly newPlace?: boolean | undefined;
  readonly onProgress?: ((text: string) => void) | undefined;
}

/** Stores one snapshot. A continuous backup may run at the same time. */
export async function backupNow(given: BackupNowOptions): Promise<SnapshotEntry> {
  const options = { ...given, signal: given.signal ?? new AbortController().signal };
  try {
    if (options.key === undefined && options.newBranch !== true) await refuseIfEncrypted(options, options.signal);
    return await addSnapshot(options, await chooseBranch({ ...options, joinsIdleBranch: true }));
  } catch (error) {
    throw explainCluster(error);
  }
}

/** Tries a place before a backup is moved there: the cluster must be allowed to write to it, and a small file must come back. */
export async function tryPlace(given: Omit<BackupNowOptions, 'scratchDirectory'>, depth: 'read' | 'write'): Promise<void> {
  const options = { ...given, signal: given.signal ?? new AbortController().signal };
  const { storage, signal } = options;
  await demandUsablePlace({ scratchDirectory: tmpdir(), ...options }).catch((error) => Promise.reject(explainCluster(error)));
  if (depth === 'read') return;
  const name = `probe-${randomId(options.random)}`;
  await storage.write(name, chunksOf(Buffer.from(name)), signal);
  const found = await collect(storage.read(name, signal)).finally(() => storage.remove(name, signal));
  if (String(found) !== name)
    throw new BackupError('damaged', `${storage.place} does not return what was written. Check that storage.`);
}

/** A key file that was forgotten must not put the plain data beside the encrypted ones. */
async function refuseIfEncrypted({ storage }: Repository, signal: AbortSignal): Promise<void> {
  const { branches } = await readCatalogue(storage, signal);
  const newest = branches.find(({ snapshots }) => snapshots.length > 0)?.snapshots.at(-1);
  if (newest === undefined) return;
  try {
    for await (const _ of unframe({ storage }, newest, signal)) break;
  } catch (error) {
    if (!isFileFault(error)) throw error;
    if (error.fault !== 'key-missing') return;
    throw new BackupError(
      'key-missing',
      `The backup in ${storage.place} is encrypted. Give its key file with --key-file or as keyFile in reknit.yaml, or store plain data there with --new-branch.`,
    );
  }
}

/** Translates an error of the cluster, and returns any other as it is. */
export function explainCluster(error: unknown): unknown {
  if (!(error instanceof EtcdError || error instanceof FollowError)) return error;
  const isDenied =
    error instanceof FollowError
      ? error.reason === 'refused'
      : error.code === Code.permissionDenied ||
        error.code === Code.unauthenticated ||
        /user name is empty|authentication failed/.test(error.message);
  const cause = error.message.replace(/\.$/, '');
  return isDenied
    ? new BackupError('cluster-denied', `The cluster refuses the backup: ${cause}. It needs a user with the role root.`, {
        cause: error,
      })
    : new BackupError('cluster-away', `The cluster cannot be backed up: ${cause}. Check that it runs and has a quorum.`, {
        cause: error,
      });
}
