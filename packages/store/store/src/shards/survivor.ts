// Turns the surviving replica of a lost shard into the only voter of its successor. As in unsafe-recovery/carry-out.ts, its whole
// log counts as decided, a synthetic stop-sign follows, and the revision jumps. The table is the order, and each step can be repeated.
import type { ConfigurationEpoch, Epoch } from '@reknit/consensus';
import type { KeySpace } from '@reknit/mvcc';
import type { GroupId, Wal, WalGroupLog } from '@reknit/wal';
import { groupRecordOf, writeGroupRecord } from '../configuration/group-record.js';
import { fitLog, standAt } from '../group/fit-log.js';
import type { SharedByGroups } from '../group/group-host.js';
import { revisionAfterRestore } from '../restore/load-snapshot.js';
import { InstallNotes } from '../storage/install-notes.js';
import { applyWholeLog } from '../unsafe-recovery/whole-log.js';
import { type PlacedShard, type ReplicaRecord, replicaName, type ShardRecord } from './table.js';

/** Tells whether this replica is the survivor of its shard, and has yet to begin the new epoch. */
export const awaitsTakeOver = (wal: Wal, { survivor }: ShardRecord, { id }: ReplicaRecord): boolean =>
  survivor?.replica === id && (wal.groups.get(id as GroupId)?.identity.epoch ?? 0) < survivor.epoch;

export interface TakeOver {
  readonly placed: PlacedShard;
  readonly space: KeySpace;
  readonly log: WalGroupLog;
  /** The first epoch of the lost shard. */
  readonly first: ConfigurationEpoch;
  /** Once this returns false, nothing more is done or called. */
  isWanted(): boolean;
  done(error: Error | undefined): void;
}

/** Throws StartError if the state and the log do not fit. */
export function takeOver({ runtime, directory, wal, self }: SharedByGroups, work: TakeOver): void {
  const { placed, space, log, first, isWanted } = work;
  const { replica, epoch, revision } = placed.shard.survivor!;
  const storageName = replicaName(replica);
  const step =
    (next: () => void) =>
    (error?: Error): void =>
      runtime.clock.soon(() => isWanted() && (error === undefined ? next() : work.done(error)));
  const finish = step(() => {
    new InstallNotes(runtime, directory.path, storageName).settle(Number.POSITIVE_INFINITY);
    work.done(undefined);
  });
  const renewLog = step(() => standAt(wal, log, space.flushed, groupRecordOf(space).stage, finish));
  const renewState = step(() => {
    const index = space.applied.index + 1;
    const { protocol, id } = placed.shard;
    const stage = { epoch: epoch as Epoch, protocol, voters: [self], learners: [], plan: `recovery ${id}`, preferred: self };
    const previous = { stage: { ...stage, epoch: (epoch - 1) as Epoch }, start: index - 1 };
    writeGroupRecord(space, { ...groupRecordOf(space), stage: { stage, start: index, previous } });
    space.leap(revision > space.revision ? revision : revisionAfterRestore(space.revision, 0));
    space.end({ branch: log.identity.branch, epoch: epoch - 1, index, round: Math.max(1, space.applied.round) });
    space.flush(renewLog);
  });
  const applyLog = step(() => {
    const source = { space, log, first: { stage: first, start: 0, previous: undefined } };
    applyWholeLog(source, runtime.log, renewState, (next) => step(next)());
  });
  const { stage } = groupRecordOf(space);
  if (stage?.stage.epoch === epoch) return renewLog();
  fitLog({ runtime, directory: directory.path, wal, storageName }, placed.name, log.identity, space.flushed, stage);
  // The state must not get ahead of the durable log. This record changes nothing, and is durable after all earlier ones.
  wal.setBase({ ...log.identity, ...log.base }, applyLog);
}
