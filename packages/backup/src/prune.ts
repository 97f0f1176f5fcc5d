// Retention. The files of a branch are removed in the order marks, snapshots, logs, so a prune that is cut short leaves no
// snapshot without its log and no mark without its files.
import { type Branch, type Catalogue, isMarkOf, newestMark, readCatalogue } from './catalogue.js';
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

/** It never removes the newest snapshot with its log, the newest verified backup, or a file that is not part of a backup. */
export async function prune(options: PruneOptions): Promise<Pruned> {
  return pruneCatalogue(await readCatalogue(options.storage, options.signal), options);
}

export async function pruneCatalogue(
  catalogue: Catalogue,
  { storage, keepMs, now, dryRun, signal }: PruneOptions,
): Promise<Pruned> {
  const { branches, unfinished } = catalogue;
  const cutoff = now - keepMs;
  const newest = branches.find(({ snapshots }) => snapshots.length > 0);
  const marks = branches.flatMap((branch) => newestMark(branch) ?? []);
  // The mark of the newest data need not be the one that was made last.
  const verified = [catalogue.verified, marks.toSorted((a, b) => a.time - b.time).at(-1)].map((mark) => mark?.branch);
  const expired = branches.flatMap((branch) => {
    const isCurrent = branch === branches[0] || branch === newest || branch.lastTime >= cutoff;
    return expiredIn(branch, { cutoff: isCurrent ? cutoff : undefined, keepsMark: isCurrent || verified.includes(branch.name) });
  });
  const files = [...expired, ...unfinished.filter(({ time }) => time < now - UNFINISHED_MS)];
  if (dryRun !== true) for (const { name } of files) await storage.remove(name, signal);
  const all = branches.reduce((sum, one) => sum + one.snapshots.length + one.logs.length + one.marks.length, 0);
  return {
    removed: files.map(({ name }) => name),
    bytes: files.reduce((sum, { bytes }) => sum + bytes, 0),
    kept: all - expired.length,
  };
}

/** Without a cutoff nothing stays but the verified backup. */
function expiredIn(branch: Branch, { cutoff, keepsMark }: { cutoff: number | undefined; keepsMark: boolean }): StoredFile[] {
  const mark = keepsMark ? newestMark(branch) : undefined;
  const { snapshots, logs, marks } = branch;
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
  return [...oldMarks, ...oldSnapshots, ...oldLogs];
}
