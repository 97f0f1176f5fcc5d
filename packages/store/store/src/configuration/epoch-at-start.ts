// Finds the epoch of a group when its member starts. The log records it durably (`Started`), and the state records how far it was
// applied. A crash during a change may leave either one behind the other.
import { assert } from '@reknit/base';
import {
  type ConfigurationEpoch,
  decodeConfigurationEpoch,
  type Epoch,
  type EpochEnd,
  type Index,
  type NodeId,
  UnreadableLogError,
} from '@reknit/consensus';
import type { KeySpace } from '@reknit/mvcc';
import type { WalGroupLog } from '@reknit/wal';
import type { Genesis } from '../storage/data-directory.js';
import { type EpochRecord, groupRecordOf } from './group-record.js';
import { voterIds } from './plans.js';
import type { Configuration } from './record.js';

export interface EpochAtStart {
  /** The epoch that the log is in. */
  readonly stage: ConfigurationEpoch;
  /** This is set if the state has already applied the end of that epoch. */
  readonly stopped: EpochEnd | undefined;
  /** The epoch in force after the state's last entry. */
  readonly applied: EpochRecord;
  /** The epoch in which the cluster began. */
  readonly first: EpochRecord;
  /** This member joined later. */
  readonly guest: boolean;
}

/**
 * A member that joined later only starts its catch-up here. If all original voters are gone, it asks the current ones instead.
 */
function firstEpoch({ voters, protocol }: Genesis, configuration: Configuration | undefined): ConfigurationEpoch {
  const began = Object.keys(voters).sort() as NodeId[];
  const now = configuration === undefined ? began : voterIds(configuration.members);
  const shown = began.some((voter) => now.includes(voter)) ? began : now;
  return { epoch: 1 as Epoch, protocol, voters: shown, learners: [], plan: '', preferred: undefined };
}

export const metMembers = ({ members }: Configuration): readonly NodeId[] =>
  members.filter(({ incarnation }) => incarnation !== undefined).map(({ id }) => id);

/** Returns the members that have been met and do not vote in the epoch. */
export const learnersOf = (configuration: Configuration, { voters }: ConfigurationEpoch): readonly NodeId[] =>
  metMembers(configuration).filter((id) => !voters.includes(id));

/** @param configuration the newest known one, from which the learners are taken */
export function epochAtStart(
  self: NodeId,
  genesis: Genesis,
  space: KeySpace,
  log: WalGroupLog,
  configuration: Configuration | undefined,
): EpochAtStart {
  const at = epochSince(firstEpoch(genesis, configuration), space, log, !(self in genesis.voters));
  return configuration === undefined ? at : { ...at, stage: { ...at.stage, learners: learnersOf(configuration, at.stage) } };
}

/** @param began the group's first epoch */
export function epochSince(began: ConfigurationEpoch, space: KeySpace, log: WalGroupLog, guest: boolean): EpochAtStart {
  const first: EpochRecord = { stage: began, start: 0, previous: undefined };
  const applied = groupRecordOf(space).stage ?? first;
  const { epoch } = log.identity;
  const stage =
    epoch > applied.stage.epoch ? namedInLog(log) : epoch === applied.stage.epoch ? applied.stage : before(applied, epoch);
  const stopped = epoch < applied.stage.epoch ? endOf(applied, log.identity.epoch as Epoch) : undefined;
  return { stage, stopped, applied, first, guest };
}

/** The stop-sign is not flushed with the state yet, so it stands in the log. */
function namedInLog(log: WalGroupLog): ConfigurationEpoch {
  const stopSign = log.read(log.epochStart, log.epochStart, 1)[0];
  if (stopSign === undefined) throw new UnreadableLogError(log.epochStart as Index);
  assert(stopSign.kind === 'stop-sign', 'an epoch of the log begins behind a stop-sign', () => log.epochStart);
  return decodeConfigurationEpoch(stopSign.payload);
}

function before({ previous }: EpochRecord, epoch: number): ConfigurationEpoch {
  assert(previous?.stage.epoch === epoch, 'a log is at most one stop-sign behind its state', () => epoch);
  return previous.stage;
}

const endOf = ({ stage, start }: EpochRecord, epoch: Epoch): EpochEnd => ({ epoch, index: start as Index, next: stage });
