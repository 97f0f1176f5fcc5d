// Applies all that a survivor's log holds, because any of it may have been decided by the members that are lost.
import { decodeConfigurationEpoch, type Entry, type Index, UnreadableLogError } from '@reknit/consensus';
import { CorruptRecordError, type KeySpace } from '@reknit/mvcc';
import type { Logger } from '@reknit/runtime';
import type { WalGroupLog } from '@reknit/wal';
import { type EpochRecord, groupRecordOf, writeGroupRecord } from '../configuration/group-record.js';
import { Applier } from '../group/applier.js';
import { holds } from '../group/fit-log.js';
import { isRefusal } from '../storage/data-directory.js';

/** A member that serves other groups meanwhile applies this much in one turn. */
const CHUNK_BYTES = 512 * 1024;

interface SurvivingGroup {
  readonly space: KeySpace;
  readonly log: WalGroupLog;
  readonly first: EpochRecord;
}

/**
 * Applies the log, decided or not, up to a stop-sign whose next epoch has not begun.
 * @param pause called between two chunks; without it, only flushes interrupt the work
 */
export function applyWholeLog(
  { space, log, first }: SurvivingGroup,
  logger: Logger,
  done: (error?: Error) => void,
  pause?: (next: () => void) => void,
): void {
  const { branch, epoch } = log.identity;
  if (space.applied.branch !== branch || (space.applied.index > 0 && !holds(log, space.applied))) return done();
  let stage = groupRecordOf(space).stage ?? first;
  const stopped = (entry: Entry): void => {
    const { stage: ended, start } = stage;
    stage = { stage: decodeConfigurationEpoch(entry.payload), start: entry.index, previous: { stage: ended, start } };
    writeGroupRecord(space, { ...groupRecordOf(space), stage });
  };
  const nothing = (): void => undefined;
  const applier = new Applier(space, stage.stage.epoch, logger, {
    now: () => 0,
    begins: nothing,
    results: () => 'unread',
    applied: nothing,
    stopped,
  });
  const isOver = (entry: { readonly index: number; readonly kind: string }): boolean =>
    entry.kind === 'stop-sign' && entry.index > log.epochStart;
  /** Returns undefined at the end of the log. */
  const applyMore = (): 'more' | undefined => {
    const from = space.applied.index + 1;
    const read = log.read(from, log.lastIndex, CHUNK_BYTES);
    // The operator was told that this entry would be kept.
    if (read.length === 0 && log.damaged.includes(from)) throw new UnreadableLogError(from as Index);
    const end = read.findIndex(isOver);
    const entries = end < 0 ? read : read.slice(0, end);
    applier.add(entries as unknown as readonly Entry[]);
    applyAll(applier, space, branch);
    return end >= 0 || entries.length === 0 || stage.stage.epoch > epoch ? undefined : 'more';
  };
  const resume = (): void => (pause === undefined ? goOn() : pause(goOn));
  const goOn = (): void => {
    try {
      while (applyMore() === 'more') {
        if (space.flushDue) return space.flush((error) => (error === undefined ? resume() : done(error)));
        if (pause !== undefined) return resume();
      }
    } catch (error) {
      if (!isDamage(error)) throw error;
      return done(error);
    }
    done();
  };
  goOn();
}

function applyAll(applier: Applier, space: KeySpace, branch: string): void {
  for (;;) {
    const applied = applier.applyThrough(Number.POSITIVE_INFINITY);
    if (applied === undefined && !applier.midEntry) return;
    if (applied === undefined) continue;
    const { index, round } = applied.last;
    space.end({ branch, epoch: applied.epoch, index, round });
  }
}

/** Tells whether the disk caused the error, rather than a defect of this program. */
export const isDamage = (error: unknown): error is Error =>
  error instanceof UnreadableLogError || error instanceof CorruptRecordError || isRefusal(error);
