// Retention. The files of a branch are removed in the order marks, snapshots, logs, so a prune that is cut short leaves no
// snapshot without its log and no mark without its files.
import { type Branch, type Catalogue, isMarkOf, newestMark, readCatalogue } from './catalogue.js';
import { BackupError } from './errors.js';
import { historyOf, newestRestorable, rivalsOf } from './history.js';
import { locateBranch } from './keyspaces/shard-storage.js';
import type { Storage, StoredFile } from './storage/storage.js';

export interface PruneOptions {
  readonly storage: Storage;
  /** Every moment within this time before `now` stays restorable. */
  readonly keepMs: number;
  readonly now: number;
  readonly dryRun?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface Pruned {
  readonly removed: readonly string[];
  readonly bytes: number;
  readonly kept: number;
}

/** No upload takes this long, so the writer of an older unfinished file is dead. */
const UNFINISHED_MS = 6 * 3_600_000;

/**
 * Prunes the history that a restore would take. It never removes the newest snapshot with its log, the newest verified backup, a file
 * of another history, or one that is not part of a backup.
 */
export async function prune(options: PruneOptions): Promise<Pruned> {
  const catalogue = await readCatalogue(options.storage, options.signal);
  const newest = newestRestorable(catalogue.branches);
  const [rival] = newest === undefined ? [] : rivalsOf(catalogue.branches, newest);
  if (rival === undefined) return pruneHistory(catalogue, newest, options);
  throw new BackupError(
    'other-cluster',
    `Two clusters wrote to ${options.storage.place}, in ${newest?.name} and ${rival.name}. Nothing is pruned. Remove one with \`reknit backup prune --remove-branch NAME\`.`,
  );
}

/** Removes a whole branch, unless it holds the newest backup and no other branch competes with it. */
export async function removeBranch(given: Omit<PruneOptions, 'keepMs' | 'now'> & { readonly branch: string }): Promise<Pruned> {
  const options = { ...given, ...locateBranch(given.storage, given.branch) };
  const catalogue = await readCatalogue(options.storage, options.signal);
  const { branches } = catalogue;
  const branch = branches.find(({ name }) => name === options.branch);
  if (branch === undefined)
    throw new BackupError('out-of-range', `${options.storage.place} has no branch ${given.branch}. See \`reknit backup list\`.`);
  if (branch === newestRestorable(branches) && rivalsOf(branches, branch).length === 0)
    throw new BackupError(
      'out-of-range',
      `${given.branch} holds the newest backup, and is not removed. Begin another branch first, with \`reknit backup now --new-branch\`.`,
    );
  const pruned = await removeFiles(catalogue, expiredIn(branch, { cutoff: undefined, keepsMark: false }), [], options);
  return { ...pruned, removed: pruned.removed.map((name) => `${options.prefix}${name}`) };
}

/** @param own a branch of the history that is pruned */
export async function pruneHistory(catalogue: Catalogue, own: Branch | undefined, options: PruneOptions): Promise<Pruned> {
  const { keepMs, now } = options;
  const branches = own === undefined ? [] : historyOf(catalogue.branches, own);
  const cutoff = now - keepMs;
  const newest = newestRestorable(branches);
  const marks = branches.flatMap((branch) => newestMark(branch) ?? []);
  // The mark of the newest data need not be the one that was made last.
  const verified = [marks[0], marks.toSorted((a, b) => a.time - b.time).at(-1)].map((mark) => mark?.branch);
  const expired = branches.flatMap((branch) => {
    const isCurrent = branch === branches[0] || branch === newest || branch === own || branch.lastTime >= cutoff;
    return expiredIn(branch, { cutoff: isCurrent ? cutoff : undefined, keepsMark: isCurrent || verified.includes(branch.name) });
  });
  return removeFiles(
    catalogue,
    expired,
    catalogue.unfinished.filter(({ time }) => time < now - UNFINISHED_MS),
    options,
  );
}

async function removeFiles(
  { branches }: Catalogue,
  expired: readonly StoredFile[],
  unfinished: readonly StoredFile[],
  { storage, dryRun, signal }: Omit<PruneOptions, 'keepMs' | 'now'>,
): Promise<Pruned> {
  const files = [...expired, ...unfinished];
  if (dryRun !== true) for (const { name } of files) await storage.remove(name, signal);
  const all = branches.reduce((sum, one) => sum + filesOf(one).length, 0);
  return {
    removed: files.map(({ name }) => name),
    bytes: files.reduce((sum, { bytes }) => sum + bytes, 0),
    kept: all - expired.length,
  };
}

const filesOf = ({ marks, snapshots, logs, late, history, origin }: Branch): readonly StoredFile[] => [
  ...marks,
  ...snapshots,
  ...logs,
  ...late,
  ...[history, origin].filter((note) => note !== undefined),
];

/** Without a cutoff nothing stays but the verified backup. */
function expiredIn(branch: Branch, { cutoff, keepsMark }: { cutoff: number | undefined; keepsMark: boolean }): StoredFile[] {
  const mark = keepsMark ? newestMark(branch) : undefined;
  if (cutoff === undefined && mark === undefined) return [...filesOf(branch)];
  const { snapshots, logs, marks, late } = branch;
  // The newest snapshot before the cutoff is the base of the first moments after it.
  const base =
    cutoff === undefined
      ? snapshots.length
      : Math.max(
          0,
          snapshots.findLastIndex(({ time }) => time <= cutoff),
        );
  const oldSnapshots = snapshots.slice(0, base).filter((snapshot) => mark === undefined || !isMarkOf(mark, snapshot));
  const first = snapshots[base];
  const oldLogs = logs.filter((log) => {
    if (mark !== undefined && log.after < mark.revision && log.revision > mark.snapshotRevision) return false;
    if (cutoff === undefined) return true;
    return (
      first !== undefined &&
      (log.revision < first.revision || (log.revision === first.revision && log.time < Math.min(first.time, cutoff)))
    );
  });
  const oldMarks = marks.filter(
    (other) => other !== mark && !snapshots.slice(base).some((snapshot) => isMarkOf(other, snapshot)),
  );
  const oldSpans = late.filter(({ until }) => until < Math.min(first?.time ?? Infinity, mark?.snapshotTime ?? Infinity));
  return [...oldMarks, ...oldSnapshots, ...oldLogs, ...oldSpans];
}
