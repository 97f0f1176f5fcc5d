// Carries out an unsafe recovery (rule S13 in the README) before the member is created. Its log and state become the beginning of a
// new branch, in which it is the only voter. The old epoch is never reopened: the new one follows a synthetic stop-sign, so
// whatever the other members still send or hold belongs to another history.
//
// Everything in the log counts as decided, because it may have been decided elsewhere. Revisions jump past any that the lost
// members can have issued, and the gap is compacted, so no client takes a new revision for an old one. Every step can be
// repeated, and the order is removed last.
import { assert } from '@reknit/base';
import type { Epoch } from '@reknit/consensus';
import type { KeySpace } from '@reknit/mvcc';
import type { Runtime } from '@reknit/runtime';
import type { GroupId, Wal, WalGroupLog } from '@reknit/wal';
import { deriveCluster, findSelf } from '../cluster/identity.js';
import { Membership } from '../cluster/membership.js';
import { epochAtStart } from '../configuration/epoch-at-start.js';
import { type EpochRecord, groupRecordOf, writeGroupRecord } from '../configuration/group-record.js';
import type { Configuration } from '../configuration/record.js';
import { KEYSPACES, type KeyspaceName, type MemberOptions } from '../options.js';
import { StartError } from '../start-error.js';
import { DataDirectory, type UnsafeRecovery } from '../storage/data-directory.js';
import { InstallNotes } from '../storage/install-notes.js';
import { openLog } from '../storage/open-log.js';
import { openState } from '../storage/open-state.js';
import { tableOfSurvivor } from './surviving-shards.js';
import { applyWholeLog, isDamage } from './whole-log.js';

/** This is more revisions than the lost members can have issued. etcd's tools advise the same number. */
const LEAP = 1_000_000_000;

interface RecoveryContext {
  readonly runtime: Runtime;
  readonly options: MemberOptions;
  readonly directory: DataDirectory;
  readonly order: UnsafeRecovery;
  readonly wal: Wal;
  /** The last configuration that was in force. */
  readonly before: Configuration;
}

/** @param done called once, with an error if an order exists and cannot be carried out */
export function carryOutRecovery(runtime: Runtime, options: MemberOptions, done: (error: StartError | undefined) => void): void {
  const { disk } = runtime;
  if (!disk.exists(`${options.dataDirectory}/unsafe-recovery.json`)) return done(undefined);
  try {
    const described = deriveCluster(options.initialCluster, options.token);
    const directory = DataDirectory.open(runtime, options.dataDirectory, described, findSelf(described, options.name));
    const order = directory.unsafeRecovery;
    const before = new Membership(directory, described).configuration;
    assert(order !== undefined && before !== undefined, 'what had begun was ordered to go on');
    const wal = openLog(runtime, directory, options.segmentBytes, () => undefined);
    carryOut({ runtime, options, directory, order, wal, before }, done);
  } catch (error) {
    if (error instanceof StartError) return done(error);
    if (!isDamage(error)) throw error;
    done(cannot(options.dataDirectory, error));
  }
}

function carryOut(context: RecoveryContext, done: (error: StartError | undefined) => void): void {
  const { wal, directory, runtime, order } = context;
  const spaces = KEYSPACES.map(({ name, group }) => open(context, name, group as GroupId));
  let at = 0;
  const finish = (error: StartError | undefined): void => {
    for (const { space } of spaces) space.close();
    wal.close();
    done(error);
  };
  const failed = (error: Error): void => finish(cannot(directory.path, error));
  const next = (): void => {
    const keyspace = spaces[at++];
    if (keyspace !== undefined)
      return applyWholeLog(keyspace, runtime.log, (error) => (error === undefined ? next() : failed(error)));
    const configuration = newConfiguration(context, spaces);
    let open = spaces.length;
    for (const each of spaces) {
      renew(context, each, configuration, (error) => {
        if (error !== undefined) return failed(error);
        if (--open > 0) return;
        conclude(context, configuration);
        runtime.log.log('warn', 'unsafe recovery carried out: this member continues alone', { branch: order.branch });
        finish(undefined);
      });
    }
  };
  next();
}

interface OpenKeyspace {
  readonly name: KeyspaceName;
  readonly group: GroupId;
  readonly space: KeySpace;
  readonly log: WalGroupLog;
  readonly first: EpochRecord;
}

function open({ options, runtime, directory, wal, before }: RecoveryContext, name: KeyspaceName, group: GroupId): OpenKeyspace {
  const { genesis } = directory;
  const log = wal.groups.get(group);
  assert(genesis !== undefined && log !== undefined, 'what had begun has a genesis and a log', () => name);
  const space = openState({
    options,
    directory,
    log: runtime.log,
    name,
    branch: log.identity.branch,
    entries: log,
  });
  const self = directory.identity.memberId.padStart(16, '0') as Configuration['members'][number]['id'];
  const renewed = space.applied.branch !== log.identity.branch;
  const first = renewed ? undefined : epochAtStart(self, genesis, space, log, before).first;
  return { name, group, space, log, first: first ?? { stage: groupRecordOf(space).stage!.stage, start: 0, previous: undefined } };
}

/** The epoch and the members are the same on every attempt, because the log's epochs and the record do not change before it is in force. */
function newConfiguration(
  { before, directory, order, wal, runtime }: RecoveryContext,
  keyspaces: readonly OpenKeyspace[],
): Configuration {
  const recorded = keyspaces.map(({ space }) => groupRecordOf(space).configuration).find((each) => each !== undefined);
  const latest = recorded !== undefined && recorded.version >= before.version ? recorded : before;
  const begun = keyspaces.find(({ space }) => space.flushed.branch === order.branch);
  const epochs = keyspaces.map(({ space, log }) => Math.max(log.identity.epoch, groupRecordOf(space).stage?.stage.epoch ?? 1));
  const epoch = begun === undefined ? Math.max(...epochs) + 1 : groupRecordOf(begun.space).stage!.stage.epoch;
  const { plan: _, ...rest } = latest;
  const members = latest.members.filter(({ incarnation }) => incarnation === directory.identity.incarnation);
  assert(members.length === 1, 'a survivor is a member', () => latest);
  const removed = new Set([...latest.removed, ...latest.members.filter((each) => !members.includes(each)).map(({ id }) => id)]);
  // After a crash between the two keyspaces, the new configuration is already in force.
  if (latest.members.length === 1 && latest.epoch === epoch) return latest;
  const alone = members.map((each) => ({ ...each, role: 'voter' as const }));
  const { branch, jumpTo = 0 } = directory.genesis!;
  const survival = { self: alone[0]!.id, wal, branch, issued: { highest: jumpTo, wall: runtime.clock.wall() } };
  const table = latest.shards && { shards: tableOfSurvivor(latest.shards, survival) };
  return { ...rest, ...table, version: latest.version + 1, epoch, members: alone, removed: [...removed] };
}

/** The state is renewed first and the log after it, as in a snapshot install. */
function renew(
  { order, wal }: RecoveryContext,
  keyspace: OpenKeyspace,
  configuration: Configuration,
  done: (error: Error | undefined) => void,
): void {
  const { space, log, name } = keyspace;
  const follow = (error: Error | undefined): void => {
    if (error !== undefined) return done(error);
    if (log.identity.branch === order.branch) return done(undefined);
    const { index, round, epoch } = space.flushed;
    const group = keyspace.group;
    wal.setBase({ group, branch: order.branch, epoch, index, round, epochStart: index - 1 }, () => undefined);
    wal.beginEpoch({ group, branch: order.branch, epoch: epoch + 1 }, index, () => done(undefined));
  };
  if (space.flushed.branch === order.branch) return follow(undefined);
  const record = groupRecordOf(space);
  const { stage } = record.stage ?? keyspace.first;
  const index = space.applied.index + 1;
  const epoch = configuration.epoch as Epoch;
  const voters = configuration.members.map(({ id }) => id);
  const next = { epoch, protocol: configuration.protocol, voters, learners: [], plan: order.fingerprint, preferred: voters[0] };
  const previous = { stage: { ...stage, epoch: (epoch - 1) as Epoch }, start: index - 1 };
  writeGroupRecord(space, {
    ...record,
    stage: { stage: next, start: index, previous },
    configuration: name === '_system' ? configuration : undefined,
  });
  space.leap(space.revision + LEAP);
  space.end({ branch: order.branch, epoch: epoch - 1, index, round: Math.max(1, space.applied.round) });
  space.flush(follow);
}

function conclude({ runtime, directory, order, before }: RecoveryContext, configuration: Configuration): void {
  const { genesis, identity } = directory;
  assert(genesis !== undefined, 'what had begun has a genesis');
  for (const { name } of KEYSPACES) new InstallNotes(runtime, directory.path, name).settle(Number.POSITIVE_INFINITY);
  if (configuration.version > before.version) directory.writeConfiguration(configuration);
  const [self] = configuration.members;
  directory.writeGenesis({ ...genesis, branch: order.branch, voters: { [self!.id]: identity.incarnation } });
  directory.unsafeRecoveryDone();
}

const cannot = (path: string, error: Error): StartError =>
  new StartError(
    'data-directory-damaged',
    `the unsafe recovery of ${path} cannot be carried out: ${error.message}`,
    'repair its disk and start it again to continue, or recover from another survivor',
    { cause: error },
  );
