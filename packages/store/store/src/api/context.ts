// The helpers that every service needs: they find the keyspace of a call, decode its request and build the response header.

import { MalformedBytesError } from '@reknit/base';
import type { ResponseHeader } from '@reknit/etcd-api';
import { type CallContext, type Failure, Status, type UnaryReply } from '@reknit/grpc';
import type { Runtime } from '@reknit/runtime';
import type { Cluster, ClusterMember } from '../cluster/identity.js';
import type { Reconfiguration } from '../configuration/reconfiguration.js';
import { EtcdErrors } from '../errors.js';
import type { ForkGuard } from '../forks/fork-guard.js';
import type { Group } from '../group/group.js';
import type { DamageReports } from '../group/state-damage.js';
import type { DiskSpace } from '../health/disk-space.js';
import type { Housekeeping } from '../housekeeping/housekeeping.js';
import { KEYSPACES, type MemberOptions, systemRequestBytesMax } from '../options.js';
import type { Shards } from '../shards/shards.js';
import type { Slices } from '../slices.js';
import type { DataDirectory } from '../storage/data-directory.js';

/** The part of a member that the API handlers use. `StoreMember` implements it. */
export interface ApiMember {
  readonly runtime: Runtime;
  readonly options: MemberOptions;
  readonly self: ClusterMember;
  readonly cluster: Cluster;
  readonly directory: Pick<DataDirectory, 'genesis'>;
  /** The level that this version speaks. */
  readonly level: number;
  readonly closed: boolean;
  readonly isLearner: boolean;
  readonly isJoining: boolean;
  readonly authEnabled: boolean;
  readonly groups: Iterable<Group>;
  readonly slices: Slices;
  readonly forks: Pick<ForkGuard, 'whyUnserved' | 'kept' | 'takesPart' | 'leavingPeers'>;
  readonly reconfiguration: Pick<Reconfiguration, 'applied' | 'request' | 'participants' | 'whyNeeded'>;
  readonly scrubber: Pick<DamageReports, 'note'>;
  readonly diskSpace: Pick<DiskSpace, 'quotaBytes'>;
  readonly housekeeping: Pick<Housekeeping, 'defragment' | 'defragmenting' | 'holdsClients'>;
  readonly shards: Pick<
    Shards,
    'isRestoring' | 'table' | 'replicas' | 'relay' | 'replacement' | 'trust' | 'answers' | 'view' | 'reportOf'
  >;
  group(keyspace: string): Group | undefined;
  newRequestId(): string;
}

/** Metadata that names the keyspace; without it a call is for `default`. */
export const KEYSPACE_METADATA = 'reknit-keyspace';

const TWO_32 = 0x1_0000_0000;

/** Returns the raft_term that clients see. It rises across epochs too, and stays a safe integer. */
export const clientTerm = (group: Group): number => group.status.epoch * TWO_32 + group.status.round;

export function headerOf(member: ApiMember, group: Group, revision: number = group.space.revision): ResponseHeader {
  return { clusterId: member.cluster.id, memberId: member.self.id, revision, raftTerm: clientTerm(group) };
}

/** Returns the group that keyspaces/router.ts has chosen for a call, given its context or its reply. */
export const boundGroup = (call: object): Group | undefined => (call as { readonly boundGroup?: Group }).boundGroup;

/**
 * Returns the group that a call is for, or fails the call.
 * @param learner whether a learner serves this call; etcd's serve only Status and serializable ranges
 */
export function groupFor(
  member: ApiMember,
  context: CallContext,
  reply: Pick<UnaryReply, 'fail'>,
  learner: 'refuses' | 'serves' = 'refuses',
): Group | undefined {
  const name = context.metadata(KEYSPACE_METADATA) ?? 'default';
  const group = member.group(name) ?? boundGroup(context);
  const failure = objection(member, context, group, name) ?? (learner === 'refuses' ? learnersRefusal(member) : undefined);
  if (failure === undefined) return group;
  reply.fail(failure);
  return undefined;
}

function objection(member: ApiMember, context: CallContext, group: Group | undefined, name: string): Failure | undefined {
  if (member.closed) return EtcdErrors.stopped;
  if (group === undefined) return missing(name);
  const forked = member.forks.whyUnserved(group);
  return forked === undefined ? leaderRequired(group, context) : { code: Status.unavailable, message: `reknit: ${forked}` };
}

export const isTooLarge = ({ options }: ApiMember, { name }: Group, { length }: Uint8Array): boolean =>
  length > (name === '_system' ? systemRequestBytesMax(options) : options.requestBytesMax);

/** Returns the failure for a call that etcd's learners do not serve, if this member is one. */
export const learnersRefusal = (member: ApiMember): Failure | undefined =>
  member.isLearner ? EtcdErrors.notForLearners : undefined;

function missing(name: string): Failure {
  if (KEYSPACES.some((keyspace) => keyspace.name === name)) return EtcdErrors.noLeader;
  const known = KEYSPACES.map((keyspace) => keyspace.name).join(', ');
  return { code: Status.notFound, message: `reknit: no keyspace ${name}; there are ${known}` };
}

/** `hasleader: true` is clientv3's WithRequireLeader. */
export function leaderRequired(group: Group, context: CallContext): Failure | undefined {
  return context.metadata('hasleader') === 'true' && group.lacksLeader ? EtcdErrors.noLeader : undefined;
}

/** This is the text of Go's gRPC. Clients show it, but none matches on it. */
export const MALFORMED: Failure = {
  code: Status.internal,
  message: 'grpc: error unmarshalling request: proto: cannot parse invalid wire-format data',
};

/** Fails the call and returns undefined if the bytes are malformed. Anybody can send a request, so that must never throw. */
export function decoded<T>(decode: (bytes: Uint8Array) => T, bytes: Uint8Array, reply: Pick<UnaryReply, 'fail'>): T | undefined {
  try {
    return decode(bytes);
  } catch (error) {
    if (!(error instanceof MalformedBytesError)) throw error;
    reply.fail(MALFORMED);
    return undefined;
  }
}
