// Decides from a survey of the place what may be believed, and what is due. Pure.
import { formatDuration, isoTime, type Millis } from '@reknit/base';
import { generationOf } from '../replication/generation.js';
import type { BackupDriver, BackupFailure, Survey } from './driver.js';
import { problemKindOf } from './problem-kinds.js';
import type { BackupMemory } from './report.js';

/** A log is stored every minute. */
const LOG_LAG_MS_MAX: Millis = 300_000;
/** A backup or a restore of several gigabytes fits into this time. */
const WORK_MS: Millis = 15 * 60_000;

/** Hosts whose clocks are set agree far better than this. */
const CLOCKS_DIFFER_MS_MAX: Millis = 60_000;

export const foreignPlace = (component: string, to: string): BackupFailure => ({
  fault: 'other-cluster',
  message: `${to} holds the backup of another database, so nothing is written there. If ${component} has lost those data, run  reknit restore --component ${component} ; otherwise choose another destination`,
});

/** Returns why nothing may be written to the place, or removed from it. */
export function objectionToPlace(
  component: string,
  { to, origin, place }: BackupMemory,
  survey: Survey,
): BackupFailure | undefined {
  if ((survey.origin ?? origin) !== origin) return foreignPlace(component, to);
  if (place === undefined || survey.place === place) return undefined;
  return {
    fault: 'other-place',
    message: `${to} no longer holds the backup: it was unmounted, emptied or replaced. Mount it or put its files back. To begin a new backup there, run  reknit backup now --component ${component} --new-place`,
  };
}

/** A verification holds only while the files of its backup are as they were. */
export function afterSurvey(memory: BackupMemory, { place, backups }: Survey): BackupMemory {
  const { verified, doubt, newest: before } = memory;
  const newest = backups.at(-1);
  const hasChanged = newest !== undefined && newest.id === before?.id && newest.stamp !== before.stamp;
  return {
    ...memory,
    place,
    newest: newest && { id: newest.id, stamp: newest.stamp },
    verified: backups.some(({ id, stamp, damage }) => id === verified?.backup && stamp === verified.stamp && damage === undefined)
      ? verified
      : undefined,
    doubt: hasChanged ? { backup: newest.id } : doubt,
  };
}

/** Only a person can mend the database itself, so this leads to neither a trial nor an extra backup. */
export function damageOfSource(component: string, { backups }: Survey): BackupFailure | undefined {
  const { damage } = backups.at(-1) ?? {};
  if (damage === undefined) return undefined;
  const clean = backups.findLast((each) => each.damage === undefined);
  const kept = clean === undefined ? 'No backup is clean' : `The last clean backup, of ${isoTime(clean.time)}, is kept`;
  const cure = `Rebuild that table or index, or switch over to an undamaged replica, and run  reknit backup now --component ${component}`;
  return { fault: 'damaged-source', message: `${damage}. ${kept}. ${cure}` };
}

/** A trial that fails like this shows that a restore would fail too. */
export const refutes = (failure: BackupFailure): boolean =>
  ['damaged', 'incomplete', 'undecryptable', 'foreign'].includes(problemKindOf(failure));

export interface Facts extends Pick<BackupDriver, 'settings' | 'isContinuous'> {
  readonly wall: number;
  readonly dataset: string;
  readonly survey: Survey;
  readonly memory: BackupMemory;
}

/** Returns the kind of backup that is needed beside the schedule. */
export function neededRepair({ survey, dataset, memory: { doubt } }: Facts): 'full' | 'any' | undefined {
  const newest = survey.backups.at(-1);
  if (newest === undefined || newest.time < generationOf(dataset)) return 'full';
  if (doubt?.failure !== undefined && doubt.backup === newest.id) return 'full';
  return survey.needsBackup === true ? 'any' : undefined;
}

/** A time far in the future comes from a clock that was wrong, and must not put the work off. */
const hasPassed = (intervalMs: Millis, since: number, wall: number): boolean => Math.abs(wall - since) >= intervalMs;

export function isBackupDue({ survey, settings, wall }: Facts): boolean {
  const past = survey.backups.findLast(({ time }) => time < wall + settings.everyMs);
  return past === undefined ? survey.backups.length > 0 : hasPassed(settings.everyMs, past.time, wall);
}

export const isVerified = ({ memory: { verified, doubt }, dataset }: Facts): boolean =>
  verified?.dataset === dataset && doubt === undefined;

export function isTrialDue(facts: Facts): boolean {
  const { survey, memory, settings, wall } = facts;
  if (survey.backups.length === 0 || survey.needsBackup === true || survey.backups.at(-1)?.damage !== undefined) return false;
  return !isVerified(facts) || hasPassed(settings.verifyEveryMs, memory.verified?.at ?? 0, wall);
}

/** @param termMs what fell due before this primary began gets its time, too */
export function whyOld({ survey, memory, settings, isContinuous, wall }: Facts, termMs: Millis): string | undefined {
  const { everyMs, verifyEveryMs } = settings;
  const isOverdue = (since: number | undefined, intervalMs: Millis): boolean =>
    termMs > WORK_MS && (since === undefined ? termMs : wall - since) > 2 * intervalMs + WORK_MS;
  if (isContinuous && wall - (survey.storedUntil ?? wall) > LOG_LAG_MS_MAX)
    return `the backup is more than ${formatDuration(LOG_LAG_MS_MAX)} behind the database`;
  if (isOverdue(survey.backups.at(-1)?.time, everyMs))
    return `a backup is due every ${formatDuration(everyMs)}, but two were missed`;
  if (isOverdue(memory.verified?.at, verifyEveryMs))
    return `a test restore is due every ${formatDuration(verifyEveryMs)}, but two were missed`;
  return undefined;
}

/** Returns the moment that `keep` reaches back to. A long pause between backups hardly counts, because it may be a jump of the clock. */
export function keptSince({ survey, settings, wall }: Pick<Facts, 'survey' | 'settings' | 'wall'>): number {
  let [since, leftMs] = [wall, settings.keepMs];
  for (const { time } of survey.backups.filter((each) => each.time < wall).reverse()) {
    const countedMs = Math.min(since - time, 2 * settings.everyMs);
    if (countedMs >= leftMs) break;
    [since, leftMs] = [time, leftMs - countedMs];
  }
  return since - leftMs;
}

/** A backup from the future passes for the newest, so a restore would lack what was stored after it. */
export function objectionToTimes({ backups }: Survey, wall: number): BackupFailure | undefined {
  const early = backups.findLast(({ time }) => time > wall + CLOCKS_DIFFER_MS_MAX);
  const cure = 'correct the clock, or move that backup out of the destination';
  return (
    early && { fault: 'bad-setting', message: `the backup ${early.id} is dated ${isoTime(early.time)}, in the future: ${cure}` }
  );
}
