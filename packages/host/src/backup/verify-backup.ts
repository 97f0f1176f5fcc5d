// Proves a backup by restoring it: the newest snapshot and its log become a plain file, the file becomes a member, and what that member
// serves is compared with the cluster. All other files since the last verification are read too. Only then is the backup marked as
// verified.
import { mkdir, mkdtemp, readdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import {
  type BackupClock,
  BackupError,
  demandRoom,
  explainCluster,
  explainLocal,
  type Materialized,
  markVerified,
  materialize,
  type Repository,
  readEarlierFiles,
} from '@reknit/backup';
import type { Client } from '@reknit/client';
import { SnapshotFileError } from '@reknit/etcd-snapshot';
import { openSnapshotFile } from '@reknit/etcd-snapshot/node';
import { StartError } from '@reknit/store';
import { restoreDataDirectory } from '../restore/restore-member.js';
import { askCluster, type Comparison, compareRestored, type Expected } from './compare.js';
import { SCRATCH_CLUSTER, withScratchMember } from './scratch-member.js';

export interface VerifyOptions extends Repository {
  /** A folder below it holds the plain data meanwhile. That takes about three times the size of a plain snapshot. */
  readonly scratchDirectory: string;
  /** This much of that disk stays free. The default is 256 MiB, which is four log segments of a member. */
  readonly reserveBytes?: number | undefined;
  /** The cluster to compare with. It must answer. Without it the backup is only restored and counted, and not marked. */
  readonly live?: Client | undefined;
  /** Earlier files that are damaged or missing are returned in `lost`, and do not fail the verification. */
  readonly acceptsLoss?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: ((text: string) => void) | undefined;
  readonly clock: BackupClock;
  /** The default is a member in this process, with its data beside the file. */
  readonly restoreMember?: RestoreMember | undefined;
}

/** Makes a member of a snapshot file, and lends its client and the number of keys in the file. It may remove the file. Returns that number. */
export type RestoreMember = (
  file: string,
  signal: AbortSignal,
  work: (client: Client, keys: number) => Promise<void>,
) => Promise<number>;

export interface Verification extends Pick<Materialized, 'branch' | 'revision' | 'snapshot' | 'logFiles'> {
  readonly keys: number;
  readonly comparison: Comparison;
  /** Whether the restore was compared with the cluster, and is marked. */
  readonly verified: boolean;
  /** How many files were read besides the restored snapshot, and what is wrong with them. */
  readonly earlierFiles: number;
  readonly lost: readonly string[];
  /** The wall-clock time at which this ended. It is that of the mark, if there is one. */
  readonly verifiedAt: number;
}

/** A member's pages and index take up to this multiple of the plain file. */
const MEMBER_GROWTH = 2;
const FOLDER_PREFIX = 'reknit-verify-';

/** Rejects with BackupError or BackupDiffersError, and then marks nothing. */
export async function verifyBackup(options: VerifyOptions): Promise<Verification> {
  const { scratchDirectory, storage } = options;
  let folder: string | undefined;
  try {
    await mkdir(scratchDirectory, { recursive: true, mode: 0o700 });
    await removeAbandoned(scratchDirectory);
    folder = await mkdtemp(join(scratchDirectory, `${FOLDER_PREFIX}${process.pid}-`));
    const { made, keys, comparison } = await restoreAndCompare(options, folder);
    options.onProgress?.('reading the earlier files');
    const { files: earlierFiles, faults } = await readEarlierFiles(options, made, options.signal);
    if (faults[0] !== undefined && options.acceptsLoss !== true) throw earlierLoss(faults[0], faults.length, made.revision);
    const verified = comparison.kind !== 'none';
    const verifiedAt = options.clock.wall();
    if (verified) await markVerified(storage, made, verifiedAt);
    return {
      branch: made.branch,
      revision: made.revision,
      snapshot: made.snapshot,
      logFiles: made.logFiles,
      keys,
      comparison,
      verified,
      earlierFiles,
      lost: faults.map(({ message }) => message),
      verifiedAt,
    };
  } catch (error) {
    throw explained(error, scratchDirectory);
  } finally {
    if (folder !== undefined) await rm(folder, { recursive: true, force: true });
  }
}

const earlierLoss = ({ fault, message }: BackupError, count: number, revision: number): BackupError =>
  new BackupError(
    fault,
    `${message}${count > 1 ? ` It is the first of ${count} faults.` : ''} Revision ${revision} can be restored, but some earlier moments cannot. ` +
      'Check the storage. Put the files back from a copy, or give them up with `reknit backup verify --accept-loss`.',
  );

async function restoreAndCompare(
  options: VerifyOptions,
  folder: string,
): Promise<{ made: Materialized; keys: number; comparison: Comparison }> {
  const { storage, key, oldKeys, live, reserveBytes, onProgress } = options;
  const { restoreMember = restoreScratchMember, signal = new AbortController().signal } = options;
  const file = join(folder, 'snapshot.db');
  const made = await materialize({ storage, key, oldKeys, file, reserveBytes, signal, onProgress });
  // An older file has stood in for a damaged one, so the newest backup is not what was restored.
  if (made.warnings[0] !== undefined) throw made.warnings[0];
  const snapshot = openSnapshotFile(file);
  snapshot.close();
  const identity = { ...made, compactRevision: snapshot.compactRevision };
  if (live !== undefined) onProgress?.(`asking the cluster about revision ${made.revision}`);
  const expected: Expected =
    live === undefined ? { kind: 'none', reason: 'no cluster was asked' } : await askCluster(live, identity, signal);
  await demandRoom({ scratchDirectory: folder, reserveBytes }, made.bytes * MEMBER_GROWTH);
  onProgress?.('restoring into a scratch member');
  const keys = await restoreMember(file, signal, (scratch, count) => {
    onProgress?.('comparing');
    return compareRestored(scratch, { ...identity, keys: count }, expected, signal);
  });
  return { made, keys, comparison: expected.kind === 'none' ? expected : { kind: expected.kind } };
}

const restoreScratchMember: RestoreMember = async (file, signal, work) => {
  const dataDirectory = join(dirname(file), 'member');
  const { keys } = (await restoreDataDirectory({ ...SCRATCH_CLUSTER, file, dataDirectory, revisions: 'keep', signal })).summary;
  await rm(file);
  await withScratchMember(dataDirectory, signal, (client) => work(client, keys));
  return keys;
};

function explained(error: unknown, scratchDirectory: string): unknown {
  if (error instanceof SnapshotFileError)
    return new BackupError(
      'damaged',
      `The backup cannot be restored: ${error.message}. Take a new one with \`reknit backup now\`.`,
    );
  if (error instanceof StartError)
    return new BackupError('bad-setting', `The scratch member in ${scratchDirectory} does not start: ${error.message}.`);
  return explainLocal(scratchDirectory, explainCluster(error));
}

/** A verification that was killed has left plain data behind. */
async function removeAbandoned(scratchDirectory: string): Promise<void> {
  for (const name of await readdir(scratchDirectory)) {
    const pid = name.startsWith(FOLDER_PREFIX) ? Number.parseInt(name.slice(FOLDER_PREFIX.length), 10) : 0;
    // The folder of another user cannot be removed, and is no reason to fail.
    if (pid > 0 && isGone(pid)) await rm(join(scratchDirectory, name), { recursive: true, force: true }).catch(() => undefined);
  }
}

function isGone(pid: number): boolean {
  try {
    return !process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ESRCH';
  }
}
