// At start a group's log and its state must fit together: the state is what the log was applied to, so the log holds the
// state's last entry or begins behind it. A snapshot install makes the state jump ahead; the note that it leaves tells that
// from a log that lost what it had acknowledged.
import { assert } from '@reknit/base';
import type { AppliedPosition } from '@reknit/mvcc';
import type { Runtime } from '@reknit/runtime';
import type { LogIdentity, Wal, WalGroupLog } from '@reknit/wal';
import type { EpochRecord } from '../configuration/group-record.js';
import type { GroupName } from '../options.js';
import { isJustLoaded } from '../restore/restored-state.js';
import { REPLACE_OR_RESTORE, StartError } from '../start-error.js';
import { InstallNotes } from '../storage/install-notes.js';

export interface LogLocation {
  readonly runtime: Pick<Runtime, 'disk' | 'fatal'>;
  /** The data directory. */
  readonly directory: string;
  readonly wal: Wal;
  /** The name of the group's files, if that is not the group's name. */
  readonly storageName?: string;
}

/**
 * Returns the group's log. If a crash interrupted an install, the log is made to begin where the state ends. Throws StartError.
 * @param identity the identity for a new log
 * @param at the state's epoch, or undefined for the first
 */
export function fitLog(
  place: LogLocation,
  name: GroupName,
  identity: LogIdentity,
  flushed: AppliedPosition,
  at: EpochRecord | undefined,
): WalGroupLog {
  const log = place.wal.groups.get(identity.group) ?? place.wal.createGroup(identity, { index: 0, round: 0 });
  if (isJustLoaded(flushed) && log.lastIndex === 0) standAt(place.wal, log, flushed, undefined, () => undefined);
  if (fits(log, flushed)) return log;
  const notes = new InstallNotes(place.runtime, place.directory, place.storageName ?? name);
  if (!notes.has(flushed) || flushed.index <= log.base.index) throw misfit(name, log, flushed);
  standAt(place.wal, log, flushed, at, () => notes.settle(flushed.index));
  return log;
}

/** Slots that came early may lie beyond a hole which only the state passes: the replica could not begin there. */
export const fits = (log: WalGroupLog, flushed: AppliedPosition): boolean =>
  holds(log, flushed) && flushed.index <= log.heldThrough;

/** Rounds begin anew in each epoch, so an entry is identified by its epoch, round and index. */
export const holds = (log: WalGroupLog, { epoch, index, round }: AppliedPosition): boolean =>
  index === 0 ? log.base.index === 0 : log.roundAt(index) === round && log.epochAt(index) === epoch;

/** Makes the log begin at a snapshot. @param at the snapshot's epoch, or undefined for the first */
export function standAt(
  wal: Wal,
  log: WalGroupLog,
  { index, round }: AppliedPosition,
  at: EpochRecord | undefined,
  durable: () => void,
): void {
  const { group, branch, epoch } = log.identity;
  if (at === undefined || at.stage.epoch <= epoch) return wal.setBase({ group, branch, epoch, index, round }, durable);
  const next: LogIdentity = { group, branch, epoch: at.stage.epoch };
  if (at.start < index) return wal.setBase({ ...next, index, round, epochStart: at.start }, durable);
  // The snapshot ends with the stop-sign, so the log is set to the end of one epoch and then begins the next.
  const { previous } = at;
  assert(previous !== undefined, 'a stop-sign ends a stage', () => index);
  const ended = previous.stage.epoch === epoch ? {} : { epochStart: previous.start };
  wal.setBase({ group, branch, epoch: previous.stage.epoch, index, round, ...ended }, () => undefined);
  wal.beginEpoch(next, index, durable);
}

function misfit(name: GroupName, log: WalGroupLog, flushed: AppliedPosition): StartError {
  const { epoch, index, round } = flushed;
  if (index < log.base.index) {
    return new StartError(
      'data-directory-damaged',
      `keyspace ${name} ends at entry ${index}, but its log begins after ${log.base.index}`,
      REPLACE_OR_RESTORE,
    );
  }
  const other = `has one of round ${log.roundAt(index)}, configuration ${log.epochAt(index)} at that index`;
  const found = index > log.heldThrough ? `ends at ${log.heldThrough}` : other;
  return new StartError(
    'lost-write',
    `keyspace ${name} holds entry ${index} of round ${round}, configuration ${epoch}, but its log ${found}: the disk lost an acknowledged write`,
    `its vote can no longer be trusted; ${REPLACE_OR_RESTORE}`,
  );
}
