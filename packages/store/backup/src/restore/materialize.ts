// Makes a plain etcd snapshot file of any moment in a backup, from the newest snapshot before it and the log after that.
import { dirname } from 'node:path';
import { equalBytes } from '@reknit/base';
import type { SnapshotContent } from '@reknit/etcd-snapshot';
import { writeSnapshotFile } from '@reknit/etcd-snapshot/node';
import {
  type Branch,
  type Catalogue,
  type LateSpan,
  markNameOf,
  reachOf,
  readCatalogue,
  type SnapshotEntry,
  type VerifiedMark,
} from '../catalogue.js';
import { BackupError, isFileFault } from '../errors.js';
import { type Repository, unframe } from '../format/framing.js';
import { isSameHistory, rivalsOf } from '../history.js';
import { demandRoom, explainLocal, ScratchFile, type ScratchOptions } from '../scratch-file.js';
import { explainSnapshot, spoolSnapshot } from '../spool-snapshot.js';
import { chunksOf, collect, type Storage } from '../storage/storage.js';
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
  /** The store ids of the data that the result replaces. If they have a branch, that of another history is taken only by name. */
  readonly replaces?: readonly string[] | undefined;
  /** What to do if a newer branch has logged changes but lacks a snapshot. The default is `warn`. */
  readonly ifNewerIsUnusable?: 'warn' | 'refuse' | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: ((text: string) => void) | undefined;
}

type Choice = Omit<MaterializeOptions, 'file'>;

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

/** A state in scratch files that have no name. */
interface Replayed extends Omit<Materialized, 'highestRevision' | 'bytes'> {
  readonly content: SnapshotContent;
  readonly scratchBytes: number;
  readonly close: () => Promise<void>;
}

export type OpenedBackup = Replayed & Pick<Materialized, 'highestRevision'>;

export async function materialize(options: MaterializeOptions): Promise<Materialized> {
  const { file, prefix, signal, reserveBytes, scratchDirectory = dirname(file) } = options;
  let bytes = 0;
  const write = async ({ revision, content, scratchBytes }: Replayed): Promise<void> => {
    options.onProgress?.(`writing revision ${revision}`);
    await demandRoom({ scratchDirectory: dirname(file), reserveBytes }, prefix === undefined ? scratchBytes : 0);
    ({ bytes } = await writeSnapshotFile(file, content, signal && { signal }));
  };
  const {
    content: _content,
    scratchBytes: _bytes,
    close,
    ...made
  } = await openBackup({ ...options, scratchDirectory }, (state) =>
    write(state).catch((error) => Promise.reject(explainLocal(dirname(file), error))),
  );
  await close();
  return { ...made, bytes };
}

/** The caller closes the result. @param use if it finds the snapshot damaged, it is called again with an older one */
export async function openBackup(
  options: Choice & ScratchOptions,
  use?: (state: Replayed) => Promise<void>,
): Promise<OpenedBackup> {
  const catalogue = await readCatalogue(options.storage, options.signal);
  const { branch, snapshots } = chooseBases(catalogue, options);
  const unusable = passedOver(catalogue, branch, options);
  const warnings: BackupError[] = [];
  const check = async (state: Replayed): Promise<void> => {
    if (options.to !== undefined) refuseTimeInGap(catalogue, branch, state, { ...options, to: options.to });
    await use?.(state);
  };
  for (const snapshot of snapshots) {
    try {
      const result = await replayOn(options, { branch, snapshot, atLeast: snapshots[0]!.revision }, check);
      return {
        ...result,
        highestRevision: Math.max(catalogue.highestRevision, result.revision),
        warnings: [...unusable, ...warnings, ...result.warnings],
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
  throw new BackupError(warnings[0]!.fault, `${warnings[0]!.message} This branch has no intact snapshot before it.${cure}`);
}

/** A newer branch without a snapshot cannot be restored, so the result lacks what that branch has logged. */
function passedOver({ branches }: Catalogue, chosen: Branch, options: Choice): BackupError[] {
  if (options.branch !== undefined || options.revision !== undefined) return [];
  const errors = branches
    .slice(0, branches.indexOf(chosen))
    .filter(({ snapshots, firstTime }) => snapshots.length === 0 && firstTime <= (options.to ?? Infinity))
    .filter((newer) => isSameHistory(newer, chosen) || newer.firstTime >= chosen.lastTime)
    .map(
      ({ name, lastRevision }) =>
        new BackupError(
          'missing',
          `The newer branch ${name} has no snapshot, so its changes up to revision ${lastRevision} cannot be restored. If the cluster runs, take one with \`reknit backup now\`.`,
        ),
    );
  if (errors[0] === undefined || options.ifNewerIsUnusable !== 'refuse') return errors;
  throw new BackupError('missing', `${errors[0].message} Restore the older state with --branch ${chosen.name}.`);
}

/** The state at a time is unknown if the cluster changed around it while the backup did not follow. */
function refuseTimeInGap(
  { branches }: Catalogue,
  branch: Branch,
  { revision, time }: Pick<Materialized, 'revision' | 'time'>,
  { to, storage, branch: named }: Choice & { readonly to: number },
): void {
  const refuse = (gap: LateSpan): never => {
    throw new BackupError(
      'out-of-range',
      `${storage.place} holds nothing from ${formatTime(to)}: the backup has a gap from ${formatTime(gap.time)} to ${formatTime(gap.until)}. ` +
        `Restore the state before it with --revision ${gap.after}, or the state after it with --revision ${gap.revision}.`,
    );
  };
  if (time === to) return;
  const span = branch.late.find((late) => late.time < to && to < late.until && revision < late.revision);
  if (span !== undefined) refuse(span);
  // A later file that goes on from this revision proves that nothing is lacking.
  if (branch.logs.some((log) => log.time >= to && log.after <= revision && log.revision >= revision)) return;
  // A group that had to be recovered took no writes between its loss and its next branch.
  const isRecovery = ({ history }: Branch): boolean => history !== undefined && history.id === branch.history?.id;
  const [next] = branches
    .filter((other) => isSameHistory(other, branch) || (named === undefined && !isRecovery(other)))
    .flatMap(({ snapshots }) => snapshots.filter((snapshot) => snapshot.time > to))
    .sort((a, b) => a.time - b.time);
  if (next !== undefined && next.revision !== revision)
    refuse({ after: revision, revision: next.revision, time, until: next.time });
}

/** Returns the branch that a restore would take, and its newest revision. */
export async function findNewest(
  options: Omit<MaterializeOptions, 'file' | 'revision'>,
): Promise<Pick<Materialized, 'branch' | 'revision'>> {
  const catalogue = await readCatalogue(options.storage, options.signal);
  const { branch } = chooseBases(catalogue, options);
  passedOver(catalogue, branch, options);
  return { branch: branch.name, revision: branch.lastRevision };
}

/** Without the replaced data, nothing tells a trial that ran while its original was stopped from a real successor. @throws BackupError */
export async function refuseDoubtfulHistory(options: Choice): Promise<void> {
  const { storage, signal, replaces, branch } = options;
  if (branch !== undefined) return;
  const catalogue = await readCatalogue(storage, signal);
  const { branches } = catalogue;
  const chosen = chooseBases(catalogue, options).branch;
  if (replaces?.includes(chosen.origin?.store ?? '')) return;
  // A cluster keeps the id of its history through an unsafe recovery, and a restored one gets another.
  const isBeforeRecovery = ({ history }: Branch): boolean => history !== undefined && history.id === chosen.history?.id;
  const earlier = branches
    .slice(branches.indexOf(chosen))
    .find((each) => each.snapshots.length > 0 && !isSameHistory(each, chosen) && !isBeforeRecovery(each));
  if (earlier !== undefined)
    throw new BackupError(
      'other-cluster',
      `One cluster has replaced another in ${storage.place}, after a real restore or a rehearsal. Choose one with --branch:` +
        `${describeChoice(chosen)} (the later cluster)${describeChoice(earlier)} (the one that it has replaced)`,
    );
}

const describeChoice = ({ name, lastRevision, firstTime, lastTime }: Branch): string =>
  `\n  --branch ${name}   from ${formatTime(firstTime)} to ${formatTime(lastTime)}, up to revision ${lastRevision}`;

function combined(errors: readonly BackupError[], restorableRevision: number): BackupError {
  const causes = errors.map(({ message }) => message).join(' ');
  const cure = `The backup can still be restored up to revision ${restorableRevision}, with --revision ${restorableRevision}.`;
  return new BackupError(errors[0]!.fault, `${causes} ${cure}`, { restorableRevision });
}

/** Returns the snapshots that the target may be built on, the newest first. */
function chooseBases(catalogue: Catalogue, options: Choice): { branch: Branch; snapshots: SnapshotEntry[] } {
  const { to = Infinity, revision, storage } = options;
  const all = catalogue.branches.filter(({ snapshots }) => snapshots.length > 0);
  if (all.length === 0)
    throw new BackupError(
      'empty',
      `${storage.place} holds no snapshot. Check the destination, or make one with \`reknit backup now\`.`,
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
  const fitting = candidates.map(({ branch }) => branch);
  const own = fitting.find(({ origin }) => options.replaces?.includes(origin?.store ?? ''));
  const passed = own === undefined || isSameHistory(own, chosen.branch) ? [] : [own];
  const rivals = [...new Set([...rivalsOf(catalogue.branches, chosen.branch), ...passed])].filter((rival) =>
    fitting.includes(rival),
  );
  if (rivals.length === 0) return chosen;
  const choices = [chosen.branch, ...rivals].map((each) => `${describeChoice(each)}${each === own ? ' (this cluster)' : ''}`);
  throw new BackupError(
    'other-cluster',
    `Several clusters wrote to ${storage.place}, as after a rehearsal. Choose one with --branch:${choices.join('')}`,
  );
}

interface Base {
  readonly branch: Branch;
  readonly snapshot: SnapshotEntry;
  /** The revision of the best snapshot, which an older one must reach too. */
  readonly atLeast: number;
}

/** The state stays open unless `use` rejects. */
async function replayOn(
  options: Choice & ScratchOptions,
  { branch, snapshot, atLeast }: Base,
  use?: (state: Replayed) => Promise<void>,
): Promise<Replayed> {
  const { prefix, signal } = options;
  const target: Target = {
    revision: options.revision ?? branch.lastRevision,
    time: options.to ?? Infinity,
    tail: options.revision === undefined ? 'read' : 'skip',
  };
  options.onProgress?.(`reading the snapshot of revision ${snapshot.revision}`);
  const base = await spoolSnapshot(unframe(options, snapshot, signal), snapshot.name, options);
  let spool: ScratchFile | undefined;
  const close = async (): Promise<void> => void (await Promise.all([base.file.close(), spool?.close()]));
  try {
    if (base.content.revision !== snapshot.revision)
      throw new BackupError('damaged', `${snapshot.name} is damaged: it holds revision ${base.content.revision}.`);
    spool = await ScratchFile.create(options);
    options.onProgress?.('reading the log');
    const replay = new Replay(snapshot, base.content, spool, target);
    await replay.read(options, branch.logs, signal);
    demandComplete(replay, branch, target, atLeast);
    const { revision, time, files, faults } = replay;
    const state: Replayed = {
      ...{ branch: branch.name, cluster: branch.cluster, revision, time, snapshot, logFiles: files, close },
      warnings: faults.map(({ error }) => error),
      content: replay.content((key) => prefix === undefined || equalBytes(key.subarray(0, prefix.length), prefix)),
      scratchBytes: base.file.size + spool.size,
    };
    await use?.(state);
    return state;
  } catch (error) {
    await close();
    throw explainLocal(options.scratchDirectory, explainSnapshot(snapshot.name, error));
  }
}

/** Lends the state at a revision without writing it to a file. The branch must have a snapshot at or before that revision. */
export async function readStoredState<Result>(
  options: Repository & ScratchOptions & { readonly signal: AbortSignal },
  branch: Branch,
  revision: number,
  read: (content: SnapshotContent) => Result,
): Promise<Result> {
  const snapshot = branch.snapshots.findLast((one) => one.revision <= revision)!;
  const { content, close } = await replayOn({ ...options, revision }, { branch, snapshot, atLeast: revision });
  try {
    return read(content);
  } catch (error) {
    throw explainSnapshot(snapshot.name, error);
  } finally {
    await close();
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
  const text = JSON.stringify({ version: 1, snapshot: snapshot.name, revision, verifiedAt: formatTime(time), compared: true });
  await storage.write(name, chunksOf(Buffer.from(`${text}\n`)));
}

/** Earlier versions also marked a backup that they had restored without comparing it. */
export async function isMarkCompared(storage: Storage, { name }: VerifiedMark, signal?: AbortSignal): Promise<boolean> {
  const text = await collect(storage.read(name, signal)).catch((error) => (isFileFault(error) ? '' : Promise.reject(error)));
  return String(text).includes('"compared":true');
}
