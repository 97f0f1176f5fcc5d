// Works out what the files of a repository can restore. Pure.
//
// A restore in place begins a new *branch* of the history. Within a branch only the lineage of the latest timeline counts. A *chain*
// is a stretch of that lineage without a missing segment, with the backups that lie on it.
import type { Millis } from '@reknit/base';
import type { StoredBackup } from '@reknit/failover';
import { segmentName } from '../archive/wal-files.js';
import { findTimeline, type Lineage, type Timeline, tipOf } from '../timelines.js';

/** A server that takes writes archives a segment every minute. */
const ABANDONED_AFTER_MS: Millis = 10 * 60_000;

export interface BaseBackup extends StoredBackup {
  /** The id of the full backup that it needs, which may be its own. */
  readonly full: string;
  readonly timeline: number;
  /** The WAL between these offsets makes it consistent. */
  readonly start: number;
  readonly stop: number;
  readonly restoredBytes: number;
  readonly hasAllFiles: boolean;
}

export interface Contents {
  /** The oldest comes first. */
  readonly backups: readonly BaseBackup[];
  readonly lineages: readonly Lineage[];
  readonly segments: ReadonlySet<string>;
  readonly segmentBytes: number;
  /** When the last file of each timeline was stored. */
  readonly storedAt?: ReadonlyMap<number, number>;
}

export interface Chain {
  readonly lineage: Lineage;
  /** The earliest moment that it restores. */
  readonly from: number;
  /** There is at least one. */
  readonly backups: readonly BaseBackup[];
  readonly segments: readonly string[];
  /** The offset of the first segment that is missing. */
  readonly end: number;
}

const timelineBefore = (lineage: Lineage, offset: number): number => lineage.findLast(({ begin }) => begin < offset)!.number;

/** A segment belongs to the timeline in which it ends. */
export const segmentAt = (lineage: Lineage, start: number, segmentBytes: number): string =>
  segmentName(timelineBefore(lineage, start + segmentBytes), start, segmentBytes);

export const liesOn = (lineage: Lineage, { timeline, stop }: BaseBackup): boolean => timelineBefore(lineage, stop) === timeline;

export const leadsTo = (earlier: Lineage, later: Lineage): boolean => findTimeline(later, tipOf(earlier)) !== undefined;

const branchOf = (lineage: Lineage): string | undefined => lineage.findLast(({ isRestored }) => isRestored)?.history;

/** Restored data serve from their first promotion on. */
function branchStart(lineage: Lineage): number {
  const at = lineage.findLastIndex(({ isRestored }) => isRestored);
  return at < 0 ? 0 : (lineage[at + 1]?.beganAt ?? lineage[at]?.beganAt ?? 0);
}

/** Returns the latest lineage of each branch, the oldest branch first. A timeline that Reknit has not begun needs a backup to count. */
function branchesOf({ lineages, backups }: Contents): readonly Lineage[] {
  const timeOf = (lineage: Lineage): number | undefined =>
    tipOf(lineage).beganAt ?? backups.find(({ timeline }) => timeline === tipOf(lineage).number)?.time;
  const known = lineages.filter((each) => timeOf(each) !== undefined);
  // A descendant is later, whatever the clocks of the hosts say.
  const leaves = known.filter(
    (each) => !known.some((other) => other !== each && branchOf(other) === branchOf(each) && leadsTo(each, other)),
  );
  const latest = new Map(leaves.toSorted((a, b) => timeOf(a)! - timeOf(b)!).map((each) => [branchOf(each), each]));
  return [...latest.values()].toSorted((a, b) => branchStart(a) - branchStart(b));
}

export function chainsOn(lineage: Lineage, { backups, segments: stored, segmentBytes }: Contents): readonly Chain[] {
  const usable = backups.filter((backup) => backup.hasAllFiles && liesOn(lineage, backup));
  const chains: Chain[] = [];
  for (const first of usable) {
    if (first.start < (chains.at(-1)?.end ?? 0)) continue;
    const segments: string[] = [];
    let end = first.start - (first.start % segmentBytes);
    for (; stored.has(segmentAt(lineage, end, segmentBytes)); end += segmentBytes)
      segments.push(segmentAt(lineage, end, segmentBytes));
    const within = usable.filter(({ start, stop }) => start >= first.start && stop <= end);
    if (first.stop <= end)
      chains.push({ lineage, from: Math.max(first.time, branchStart(lineage)), backups: within, segments, end });
  }
  return chains;
}

/** The oldest comes first. */
export const chainsOf = (contents: Contents): readonly Chain[] =>
  branchesOf(contents).flatMap((each) => chainsOn(each, contents));

/** A damaged page is not in the WAL unless it was written to, so an earlier backup can restore a later moment without it. */
export function backupFor({ backups }: Chain, moment: number): BaseBackup {
  const earlier = backups.filter(({ time }) => time <= moment);
  return earlier.findLast(({ damage }) => damage === undefined) ?? earlier.at(-1) ?? backups[0]!;
}

/** Returns the room that a restore needs. Replay keeps about max_wal_size of WAL. */
export const roomFor = ({ end }: Chain, { restoredBytes, start }: BaseBackup, segmentBytes: number): number =>
  restoredBytes + Math.min(2 ** 30, end - start + 2 * segmentBytes);

/** Returns a timeline that another server has begun since this lineage became the primary's. */
export function rivalOf(lineage: Lineage, { lineages, backups, storedAt }: Contents): number | undefined {
  const own = tipOf(lineage);
  const since = own.beganAt ?? backups.find(({ timeline }) => timeline === own.number)?.time ?? 0;
  // No restore follows a timeline that was begun by hand and has no backup, so it matters only while its server runs.
  const isAbandoned = ({ number, beganAt }: Timeline): boolean =>
    beganAt === undefined &&
    backups.every(({ timeline }) => timeline !== number) &&
    (storedAt?.get(own.number) ?? 0) - (storedAt?.get(number) ?? Number.POSITIVE_INFINITY) >= ABANDONED_AFTER_MS;
  return lineages
    .filter((other) => !leadsTo(other, lineage) && !isAbandoned(tipOf(other)))
    .map(tipOf)
    .find(({ number, beganAt }) => number === own.number || (beganAt === undefined ? number > own.number : beganAt > since))
    ?.number;
}

/** Returns how many of the newest full backups must stay, so that these backups and their WAL do. */
export function fullsToKeep({ backups }: Contents, needed: readonly BaseBackup[]): number {
  const fulls = backups.filter(({ kind }) => kind === 'full');
  const oldestNeeded = fulls.findIndex(({ id }) => needed.some(({ full }) => full === id));
  // pgBackRest removes all WAL whose name sorts before that of the oldest backup, and a later timeline may have a lower number.
  const sortsFirst = (full: BaseBackup): boolean =>
    backups.every(({ time, timeline }) => time < full.time || timeline >= full.timeline);
  const oldest = fulls.findLastIndex((full, at) => at <= oldestNeeded && sortsFirst(full));
  return oldest < 0 ? Number.POSITIVE_INFINITY : fulls.length - oldest;
}
