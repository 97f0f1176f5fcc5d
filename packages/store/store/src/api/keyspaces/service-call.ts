// What the calls of reknit.v1.Keyspaces share: they read the current table, and change it.
import type { NodeId } from '@reknit/consensus';
import { type CallContext, type Failure, Status } from '@reknit/grpc';
import type { Configuration } from '../../configuration/record.js';
import { EtcdErrors } from '../../errors.js';
import type { Group } from '../../group/group.js';
import type { IssuedRevisions } from '../../shards/succession.js';
import { type KeyspaceRecord, keyspaceNamed } from '../../shards/table.js';
import { noKeyspace, type TableChange, tableOf } from '../../shards/table-changes.js';
import type { ApiMember } from '../context.js';

const REQUEST_ID_MAX = 64;
/** Half of the safe integers are left for the revisions that follow. */
const ABOVE_MAX = 2 ** 52;

export interface Call {
  readonly member: ApiMember;
  readonly system: Group;
  readonly context: CallContext;
  readonly given: Readonly<Record<string, unknown>>;
  ok(answer: object): void;
  fail(failure: Failure): void;
}

/** Returns the name of a sharded keyspace, or fails the call. */
export function shardedName(call: Call): string | undefined {
  const { name } = call.given;
  if (typeof name === 'string' && name !== 'default' && name !== '_system') return name;
  return void call.fail(invalid('name must be that of a sharded keyspace; default and _system belong to the cluster'));
}

export function withKeyspaceRecord(call: Call, then: (keyspace: KeyspaceRecord, now: Configuration) => void): void {
  const name = shardedName(call);
  if (name === undefined) return;
  whenCurrent(call, (now) => {
    const keyspace = keyspaceNamed(tableOf(now), name);
    if (keyspace === undefined) call.fail(noKeyspace(tableOf(now), name));
    else then(keyspace, now);
  });
}

export function whenCurrent({ member, system, fail }: Call, then: (now: Configuration) => void): void {
  const ready = (): void => {
    const now = member.reconfiguration.applied;
    if (now === undefined) fail(EtcdErrors.noLeader);
    else then(now);
  };
  system.read({ ready, failed: fail });
}

export function change({ member, system, given, fail }: Call, table: TableChange, done: (now: Configuration) => void): void {
  const { id = member.newRequestId() } = given;
  if (typeof id !== 'string' || id === '' || id.length > REQUEST_ID_MAX)
    return fail(invalid(`id must be a text of 1 to ${REQUEST_ID_MAX} characters`));
  const request = { id, epoch: undefined, change: { kind: 'shards', table } } as const;
  member.reconfiguration.request(request, system.requestTimeout, { done, failed: fail });
}

/** Fails the call and returns undefined if its `above` is no revision. */
export function issuedRevisions({ member, given: { above = 0 }, fail }: Call): IssuedRevisions | undefined {
  if (typeof above !== 'number' || !Number.isInteger(above) || above < 0 || above > ABOVE_MAX)
    return void fail(invalid(`above must be a whole number from 0 to ${ABOVE_MAX}`));
  // The cluster that this one was restored from may have had keyspaces of any name.
  return { highest: Math.max(above, member.directory.genesis?.jumpTo ?? 0), wall: member.runtime.clock.wall() };
}

/** Returns the members that are not linked, or are suspected of hanging. */
export const silentMembers = ({ cluster, shards }: ApiMember): readonly NodeId[] =>
  cluster.members.map(({ nodeId }) => nodeId).filter((id) => !shards.answers(id));

export const invalid = (text: string): Failure => ({ code: Status.invalidArgument, message: `reknit: ${text}` });
