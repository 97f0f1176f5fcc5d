// A restore of the newest state reads one snapshot and the log after it. A verification also reads all other files that were written
// since the last one, because a restore of an earlier moment needs them.
import { type Branch, type LogEntry, reachOf, readCatalogue, type SnapshotEntry, type VerifiedMark } from '../catalogue.js';
import { BackupError } from '../errors.js';
import type { Repository } from '../format/framing.js';
import { historyOf } from '../history.js';
import { faultOfFile, mapInBatches } from '../read-files.js';
import type { Materialized } from './materialize.js';

export interface EarlierFiles {
  readonly files: number;
  readonly faults: readonly BackupError[];
}

/** Files of earlier branches that no given key opens are passed over: the running backup reports a key that is lacking. */
export async function readEarlierFiles(repository: Repository, made: Materialized, signal?: AbortSignal): Promise<EarlierFiles> {
  const { branches } = await readCatalogue(repository.storage, signal);
  const restored = branches.find(({ name }) => name === made.branch);
  if (restored === undefined) throw new BackupError('missing', `The branch ${made.branch} was removed during the verification.`);
  const history = historyOf(branches, restored);
  const mark = history
    .flatMap(({ marks }) => marks)
    .toSorted((a, b) => a.time - b.time)
    .at(-1);
  const unread = history.flatMap((branch) => writtenSince(branch, mark)).filter(({ name }) => name !== made.snapshot.name);
  const found = await mapInBatches(unread, async (file) => {
    const fault = await faultOfFile(repository, file, signal);
    const needsKey = fault?.fault === 'wrong-key' || fault?.fault === 'key-missing';
    // A file that has vanished was pruned or replaced. If it is needed, it shows as a hole.
    return fault === undefined || fault.fault === 'missing' || (needsKey && file.branch !== made.branch) ? [] : [fault];
  });
  const holes = history.flatMap((branch) => holesIn(branch, mark));
  return { files: unread.length, faults: [...found.flat(), ...holes] };
}

/** Revisions decide where they can, because the clocks of two writers may differ. */
function writtenSince(branch: Branch, mark: VerifiedMark | undefined): readonly (SnapshotEntry | LogEntry)[] {
  return [...branch.snapshots, ...branch.logs].filter(
    ({ revision, time }) => mark === undefined || revision > mark.revision || time > mark.time,
  );
}

/** Logs before the first snapshot are not needed, and neither are those that a prune has removed after a verified one. */
function holesIn(branch: Branch, mark: VerifiedMark | undefined): BackupError[] {
  const [first] = branch.snapshots;
  if (first === undefined) return [];
  const reach = reachOf(branch, Math.max(first.revision, mark?.revision ?? 0));
  const next = Math.min(...branch.logs.map(({ after }) => after).filter((after) => after > reach));
  return next === Infinity
    ? []
    : [new BackupError('missing', `The log of revisions ${reach + 1} to ${next} is missing from ${branch.name}.`)];
}
