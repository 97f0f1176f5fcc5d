// The answers of reknit.v1.Keyspaces. The table says where a shard is, and one of its replicas reports the rest.
import { utf8Encode } from '@reknit/base';
import type { MessageCode } from '@reknit/base/codes';
import type { NodeId } from '@reknit/consensus';
import type { Method } from '@reknit/grpc';
import type { Configuration } from '../../configuration/record.js';
import { placementIn } from '../../shards/placement.js';
import { type KeyspaceRecord, membersOf, type ShardRecord } from '../../shards/table.js';
import { tableOf } from '../../shards/table-changes.js';
import { type ApiMember, groupFor } from '../context.js';

export interface KeyspaceSummary {
  readonly name: string;
  /** A keyspace that is deleted and created again gets another id. */
  readonly id: number;
  readonly shards: number;
  readonly replicas: number;
  /** The version of the function that maps keys to shards. */
  readonly hash: number;
  /** Some of its shards are being filled. */
  readonly filling?: true | undefined;
}

export interface KeyspaceList {
  readonly keyspaces: readonly KeyspaceSummary[];
  /** The names of the members that give their replicas away. */
  readonly draining: readonly string[];
  /** No move begins while this is set. */
  readonly held: boolean;
}

/** Members are given by name. */
export interface ShardDescription extends Omit<ShardReport, 'copiedBytes'> {
  readonly index: number;
  readonly id: number;
  readonly epoch: number;
  readonly protocol: string;
  readonly members: readonly string[];
  /** Those of the members that are unreachable, or whose replica is damaged. */
  readonly unavailable: readonly string[];
  /** The shard refuses clients until it is filled. */
  readonly filling?: true | undefined;
  readonly move?: MoveDescription | undefined;
}

interface MoveDescription {
  readonly from?: string | undefined;
  readonly to?: string | undefined;
  readonly copiedBytes?: number | undefined;
  /** The target cannot be reached. */
  readonly unreachable?: true | undefined;
}

/** These fields are absent if no replica has answered. */
export interface ShardReport {
  readonly leader?: string | undefined;
  readonly keys?: number | undefined;
  readonly bytes?: number;
  readonly revision?: number;
  /** About this many of the bytes are on the target of the shard's move. Only the replica that sends them says so. */
  readonly copiedBytes?: number | undefined;
  /** Says why the shard does not answer, or refuses writes. */
  readonly error?: string | undefined;
  /** The alarms that make it refuse writes, such as `NOSPACE`. */
  readonly alarms?: readonly string[] | undefined;
  /** The code of `error`, if it has one. */
  readonly code?: string | undefined;
}

export interface KeyspaceDescription extends Omit<KeyspaceSummary, 'shards'> {
  readonly shards: readonly ShardDescription[];
  readonly members: readonly KeyspaceMember[];
}

export interface KeyspaceMember {
  readonly name: string;
  readonly weight: number;
  readonly domain?: string | undefined;
  /** The number of this keyspace's replicas that it holds. */
  readonly replicas: number;
}

export interface PlannedMove {
  readonly keyspace: string;
  readonly shard: number;
  readonly from?: string | undefined;
  readonly to: string;
}

export const summaryOf = ({ name, id, shards, replicas, hash }: KeyspaceRecord): KeyspaceSummary => ({
  name,
  id,
  shards: shards.length,
  replicas,
  hash,
  filling: shards.some(({ opensAt }) => opensAt !== undefined) || undefined,
});

export const nameOf = ({ cluster }: ApiMember, id: NodeId): string =>
  cluster.members.find(({ nodeId }) => nodeId === id)?.name || id;

/** Returns the voters in the order of their names. */
export function describeMembers(now: Configuration, { shards }: KeyspaceRecord): readonly KeyspaceMember[] {
  const holders = shards.flatMap(({ replicas }) => membersOf(replicas));
  const described = now.members
    .filter(({ role }) => role === 'voter')
    .map(({ id, name }) => {
      const { weight, domain } = placementIn(tableOf(now), id);
      return { name: name || id, weight, domain, replicas: holders.filter((holder) => holder === id).length };
    });
  return described.sort((left, right) => (left.name < right.name ? -1 : 1));
}

/** Returns the first sound report, with the furthest progress of any. */
export function mergeReports(reports: readonly ShardReport[]): ShardReport {
  const copied = reports.flatMap(({ copiedBytes }) => copiedBytes ?? []);
  const report = reports.find(({ error }) => error === undefined) ?? reports[0];
  return copied.length === 0 ? { ...report } : { ...report, copiedBytes: Math.min(Math.max(...copied), report?.bytes ?? 0) };
}

const BEING_RESTORED: ShardReport = { error: 'being restored', code: 'error.shard-restoring' satisfies MessageCode };

export function describeShard(member: ApiMember, shard: ShardRecord, index: number, report: ShardReport): ShardDescription {
  const { id, epoch, protocol, replicas, move } = shard;
  const { copiedBytes, ...figures } = report;
  // A forked member votes only in the shards that it wants to hand over.
  const votes = (holder: NodeId): boolean =>
    member.shards.answers(holder) && (member.forks.leavingPeers.get(holder)?.includes(id) ?? true);
  const unavailable = replicas.filter((replica) => replica.damaged === true || !votes(replica.member));
  return {
    ...{ index, id, epoch, protocol },
    members: replicas.map((replica) => nameOf(member, replica.member)),
    unavailable: unavailable.map((replica) => nameOf(member, replica.member)),
    move: move && {
      from: move.from && nameOf(member, move.from),
      to: move.to && nameOf(member, move.to.member),
      copiedBytes,
      ...(move.to !== undefined && !member.shards.answers(move.to.member) && { unreachable: true }),
    },
    ...figures,
    ...(shard.opensAt !== undefined && { filling: true, ...(figures.error === undefined && BEING_RESTORED) }),
  };
}

/** Members call this on each other, through the relay. */
export const REPORT: string = '/reknit.v1.Shard/Report';

export const reportMethod = (member: ApiMember): Method => ({
  kind: 'unary',
  handle: (_request, context, reply) => {
    const group = groupFor(member, context, reply);
    if (group === undefined) return;
    const answer = (failure?: string): void => {
      if (!context.open) return;
      const { status, space, size, alarms } = group;
      const raised = alarms.raised.map(({ kind }) => kind.toUpperCase());
      const share = member.shards.replicas.of(group.address)?.driver.copiedShare;
      const report: ShardReport = {
        leader: status.leader && nameOf(member, status.leader),
        keys: space.statistics().keys,
        bytes: size.inUseBytes,
        revision: space.revision,
        copiedBytes: share && Math.round(share * size.inUseBytes),
        ...(failure === undefined && raised.length > 0
          ? { error: `alarm ${raised.join(', ')}`, alarms: raised }
          : { error: failure }),
      };
      reply.ok(utf8Encode(JSON.stringify(report)));
    };
    group.read({ ready: () => answer(), failed: () => answer('no leader') }, member.options.electionTimeout);
  },
});
