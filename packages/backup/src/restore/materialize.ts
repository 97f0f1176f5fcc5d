// Makes a plain etcd snapshot file of any moment in a backup, from the newest snapshot before it and the log after that.
import { dirname } from 'node:path';
import { equalBytes } from '@reknit/base';
import { writeSnapshotFile } from '@reknit/etcd-snapshot/node';
import { type Branch, type Catalogue, markNameOf, reachOf, readCatalogue, rivalOf, type SnapshotEntry } from '../catalogue.js';
import { BackupError, isFileFault } from '../errors.js';
import { type Repository, unframe } from '../format/framing.js';
import { demandRoom, explainLocal, ScratchFile } from '../scratch-file.js';
import { explainSnapshot, spoolSnapshot } from '../spool-snapshot.js';
import { chunksOf, type Storage } from '../storage/storage.js';
import { formatTime } from '../time.js';
import { Replay, type Target } from './replay.js';

export interface MaterializeOptions extends Repository {
  /** The file to write. */
  readonly file: string;
  /** It needs room for a plain snapshot and its log. The default is the folder of `file`. */
  readonly scratchDirectory?: string | undefined;
  readonly reserveBytes?: number | undefined;
  /** The result holds nothing that was written after this time. Without it and `revision`, the newest state is restored. */
  readonly to?: number | undefined;
  readonly revision?: number | undefined;
  /** Other keys are left out. Users and leases stay. */
  readonly prefix?: Uint8Array | undefined;
  readonly branch?: string | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: ((text: string) => void) | undefined;
}

export interface Materialized {
  readonly branch: string;
  readonly cluster: string;
  readonly revision: number;
  /** When the backup saw the last change that is restored. */
  readonly time: number;
  /** The highest revision that the storage knows of. A restored cluster must begin above it. */
  readonly highestRevision: number;
  readonly snapshot: SnapshotEntry;
  readonly logFiles: number;
  readonly bytes: number;
  /** The files that were unusable although others could stand in for them, and newer branches that lack a snapshot. */
  readonly warnings: readonly BackupError[];
}

export async function materialize(options: MaterializeOptions): Promise<Materialized> {
  const catalogue = await readCatalogue(options.storage, options.signal);
  const { branch, snapshots } = chooseBases(catalogue, options);
  const warnings: BackupError[] = [];
  for (const snapshot of snapshots) {
    try {
      const result = await build(options, branch, snapshot, snapshots[0]!.revision);
      return {
        ...result,
        highestRevision: Math.max(catalogue.highestRevision, result.revision),
        warnings: [...passedOver(catalogue, branch, options), ...warnings, ...result.warnings],
      };
    } catch (error) {
      if (!isFileFault(error)) throw error;
      // The snapshot was sound and its log was not, so an older snapshot will not get further.
      if (error.restorableRevision !== undefined) throw combined([...warnings.slice(0, 1), error], error.restorableRevision);
      warnings.push(error);
      // All files of a branch have the same key.
      if (error.fault === 'key-missing' || error.fault === 'wrong-key') throw error;
    }
  }
  const older = catalogue.branches.find((other) => other !== branch && other.snapshots.length > 0);
  const cure = older === undefined ? '' : ` Try another one, such as --branch ${older.name}.`;
  throw new BackupError(warnings[0]!.fault, `${warnings[0]!.message} This branch has no sound snapshot before it.${cure}`);
}

/** A newer branch without a snapshot cannot be restored, so the result lacks what that branch has logged. */
function passedOver({ branches }: Catalogue, chosen: Branch, options: MaterializeOptions): BackupError[] {
  if (options.branch !== undefined || options.revision !== undefined) return [];
  return branches
    .slice(0, branches.indexOf(chosen))
    .filter(({ snapshots, firstTime }) => snapshots.length === 0 && firstTime <= (options.to ?? Infinity))
    .map(
      ({ name, lastRevision }) =>
        new BackupError(
          'missing',
          `The newer branch ${name} has no snapshot, so its changes up to revision ${lastRevision} cannot be restored. If the cluster runs, take one with \`reknit backup now\`.`,
        ),
    );
}

function combined(errors: readonly BackupError[], restorableRevision: number): BackupError {
  const causes = errors.map(({ message }) => message).join(' ');
  const cure = `The backup can still be restored up to revision ${restorableRevision}, with --revision ${restorableRevision}.`;
  return new BackupError(errors[0]!.fault, `${causes} ${cure}`, { restorableRevision });
}

/** Returns the snapshots that the target may be built on, the newest first. */
function chooseBases(catalogue: Catalogue, options: MaterializeOptions): { branch: Branch; snapshots: SnapshotEntry[] } {
  const { to = Infinity, revision, storage } = options;
  const all = catalogue.branches.filter(({ snapshots }) => snapshots.length > 0);
  if (all.length === 0)
    throw new BackupError(
      'empty',
      `${storage.place} holds no snapshot. Check the place, or make one with \`reknit backup now\`.`,
    );
  const candidates = all
    .filter(({ name, lastRevision }) => name === (options.branch ?? name) && lastRevision >= (revision ?? 0))
    .map((branch) => ({
      branch,
      snapshots: branch.snapshots.filter((one) => one.time <= to && one.revision <= (revision ?? Infinity)).reverse(),
    }))
    .filter(({ snapshots }) => snapshots.length > 0);
  const chosen =
    candidates.find(({ branch, snapshots }) => reachOf(branch, snapshots[0]!.revision) >= (revision ?? 0)) ?? candidates[0];
  if (chosen === undefined) {
    const asked =
      revision === undefined ? (to === Infinity ? 'no backup' : `nothing from ${formatTime(to)}`) : `no revision ${revision}`;
    const spans = all
      .slice(0, 5)
      .map(
        ({ name, snapshots: [first], lastRevision, lastTime }) =>
          `${name} has revisions ${first!.revision} to ${lastRevision}, from ${formatTime(first!.time)} to ${formatTime(lastTime)}`,
      );
    throw new BackupError(
      'out-of-range',
      `${storage.place} holds ${asked}${options.branch === undefined ? '' : ` in a branch ${options.branch}`}. The branch ${spans.join('; ')}. Choose among these.`,
    );
  }
  const rival = options.branch === undefined ? rivalOf(catalogue, chosen.branch) : undefined;
  if (rival === undefined) return chosen;
  throw new BackupError(
    'other-cluster',
    `Two clusters wrote to ${storage.place} at the same time. Choose one with --branch ${chosen.branch.name} or --branch ${rival.name}.`,
  );
}

/** @param atLeast the revision of the best snapshot, which an older one must reach too */
async function build(
  options: MaterializeOptions,
  branch: Branch,
  snapshot: SnapshotEntry,
  atLeast: number,
): Promise<Omit<Materialized, 'highestRevision'>> {
  const { file, prefix, signal, reserveBytes } = options;
  const scratch = { scratchDirectory: options.scratchDirectory ?? dirname(file), reserveBytes };
  const target: Target = {
    revision: options.revision ?? branch.lastRevision,
    time: options.to ?? Infinity,
    tail: options.revision === undefined ? 'read' : 'skip',
  };
  options.onProgress?.(`reading the snapshot of revision ${snapshot.revision}`);
  const base = await spoolSnapshot(unframe(options, snapshot, signal), snapshot.name, scratch);
  let spool: ScratchFile | undefined;
  try {
    if (base.content.revision !== snapshot.revision)
      throw new BackupError('damaged', `${snapshot.name} is damaged: it holds revision ${base.content.revision}.`);
    spool = await ScratchFile.create(scratch);
    options.onProgress?.('reading the log');
    const replay = new Replay(snapshot, base.content, spool, target);
    await replay.read(options, branch.logs, signal);
    demandComplete(replay, branch, target, atLeast);
    options.onProgress?.(`writing revision ${replay.revision}`);
    await demandRoom({ scratchDirectory: dirname(file), reserveBytes }, prefix === undefined ? base.file.size + spool.size : 0);
    const content = replay.content((key) => prefix === undefined || equalBytes(key.subarray(0, prefix.length), prefix));
    const { bytes } = await writeSnapshotFile(file, content, signal && { signal });
    const { revision, time, files, faults } = replay;
    return {
      branch: branch.name,
      cluster: branch.cluster,
      revision,
      time,
      snapshot,
      logFiles: files,
      bytes,
      warnings: faults.map(({ error }) => error),
    };
  } catch (error) {
    throw explainLocal(dirname(file), explainSnapshot(snapshot.name, error));
  } finally {
    await Promise.all([base.file.close(), spool?.close()]);
  }
}

function demandComplete({ revision, passedTarget, faults }: Replay, branch: Branch, target: Target, atLeast: number): void {
  if (passedTarget || revision === target.revision) return;
  const logged = [...branch.logs, ...branch.marks].filter((entry) => entry.revision > revision);
  // No log was written after this revision, and the next snapshot is later than the time asked for.
  if (target.time !== Infinity && revision >= atLeast && logged.length === 0) return;
  const fault = faults.findLast(({ log }) => log.revision > revision)?.error;
  const next = Math.min(
    branch.lastRevision,
    ...branch.logs
      .filter(({ after }) => after > revision)
      .slice(0, 1)
      .map(({ after }) => after),
  );
  const message = fault?.message ?? `The log of revisions ${revision + 1} to ${next} is missing from ${branch.name}.`;
  throw new BackupError(fault?.fault ?? 'missing', message, { restorableRevision: revision });
}

/** Records that this backup was restored into a member and found right. `prune` keeps the newest such backup. */
export async function markVerified(storage: Storage, { branch, snapshot, revision }: Materialized, time: number): Promise<void> {
  const name = markNameOf({ branch, snapshotRevision: snapshot.revision, snapshotTime: snapshot.time, revision, time });
  const text = JSON.stringify({ version: 1, snapshot: snapshot.name, revision, verifiedAt: formatTime(time) });
  await storage.write(name, chunksOf(Buffer.from(`${text}\n`)));
}
