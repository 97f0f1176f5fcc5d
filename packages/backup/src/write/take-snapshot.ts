// A snapshot goes to a scratch file first. So a slow storage never keeps a member's read view open, a failed upload is repeated
// without the member, and the revision is known before the name is chosen.
import { type Client, Code, EtcdError } from '@reknit/client';
import { fileNameOf, readCatalogue, type SnapshotEntry } from '../catalogue.js';
import { BackupError, isFileFault } from '../errors.js';
import { FollowError } from '../follow/changes.js';
import { type FileHeader, frame, type Repository, unframe } from '../format/framing.js';
import type { ScratchOptions } from '../scratch-file.js';
import { type SpooledSnapshot, spoolSnapshot } from '../spool-snapshot.js';
import type { Chunks } from '../storage/storage.js';
import { type BackupClock, systemClock } from '../time.js';
import { type ChosenBranch, chooseBranch } from './choose-branch.js';

export interface SourceOptions extends Repository, ScratchOptions {
  /** With users on it needs the role root. The caller closes it. */
  readonly client: Client;
  readonly clock?: BackupClock | undefined;
}

export interface TakenSnapshot extends SpooledSnapshot {
  readonly time: number;
}

export async function takeSnapshot(
  options: SourceOptions & { readonly clock: BackupClock },
  signal: AbortSignal,
): Promise<TakenSnapshot> {
  let time: number | undefined;
  async function* chunks(): Chunks {
    for await (const chunk of options.client.snapshot({ signal })) {
      // The member chose its revision before it sent the first bytes.
      time ??= Math.ceil(options.clock.wall());
      yield chunk;
    }
  }
  const spooled = await spoolSnapshot(chunks(), 'The snapshot that the cluster sent', options);
  return { ...spooled, time: time! };
}

export async function storeSnapshot(
  { storage, key }: Repository,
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
  const name = fileNameOf(header);
  return { ...header, name, bytes: await storage.write(name, frame(header, file.chunks(), key), signal) };
}

export interface BackupNowOptions extends SourceOptions {
  readonly signal?: AbortSignal | undefined;
  /** The cluster succeeds whatever the storage holds, even if that is another cluster or has higher revisions. */
  readonly newBranch?: boolean | undefined;
  readonly onProgress?: ((text: string) => void) | undefined;
}

/** Stores one snapshot. A continuous backup may run at the same time. */
export async function backupNow(given: BackupNowOptions): Promise<SnapshotEntry> {
  const options = { ...given, clock: given.clock ?? systemClock, signal: given.signal ?? new AbortController().signal };
  try {
    if (options.key === undefined && options.newBranch !== true) await refuseIfEncrypted(options, options.signal);
    const branch = await chooseBranch(options);
    options.onProgress?.('taking a snapshot');
    const taken = await takeSnapshot(options, options.signal);
    options.onProgress?.(`storing revision ${taken.content.revision}`);
    return await storeSnapshot(options, branch, taken, options.signal).finally(() => taken.file.close());
  } catch (error) {
    throw explainCluster(error);
  }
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
      `The backup in ${storage.place} is encrypted. Give its key file, or store plain data there with --new-branch.`,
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
