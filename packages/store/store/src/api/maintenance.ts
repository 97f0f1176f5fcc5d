// The unary methods of etcdserverpb.Maintenance. Snapshot is in snapshot.ts.

import { concatBytes, type Millis } from '@reknit/base';
import {
  createDefragmentResponse,
  createMoveLeaderResponse,
  DowngradeAction,
  type DowngradeRequest,
  decodeAlarmRequest,
  decodeDowngradeRequest,
  decodeHashKVRequest,
  decodeMoveLeaderRequest,
  encodeDefragmentResponse,
  encodeDowngradeResponse,
  encodeHashKVResponse,
  encodeHashResponse,
  encodeMoveLeaderResponse,
  encodeStatusResponse,
} from '@reknit/etcd-api';
import { type CallContext, type Failure, Status, type UnaryHandler, type UnaryReply } from '@reknit/grpc';
import { EtcdErrors } from '../errors.js';
import type { Group } from '../group/group.js';
import { alarm, describeAlarm } from './alarm.js';
import { type ApiMember, clientTerm, decoded, groupFor, headerOf, KEYSPACE_METADATA } from './context.js';
import { EncodedJob, serving, servingInSlices } from './serving.js';

/** The version of etcd whose API is spoken; clients compare it to decide what they may use. */
export const ETCD_API_VERSION = '3.7.4';
export const ETCD_CLUSTER_VERSION = '3.7.0';

const PAGE_BYTES = 4096;
/** The field `hash` has this tag in both responses. */
const ZERO_HASH = Uint8Array.of(16, 0);

export function maintenanceMethods(member: ApiMember): Record<string, UnaryHandler> {
  return {
    Status: (_bytes, context, reply) => {
      const group = groupFor(member, context, reply, 'serves');
      if (group !== undefined) reply.ok(encodeStatusResponse(status(member, group)));
    },
    Alarm: (bytes, context, reply) => {
      const group = groupFor(member, context, reply);
      const request = group && decoded(decodeAlarmRequest, bytes, reply);
      if (group !== undefined && request !== undefined) alarm(member, group, request, reply);
    },
    HashKV: (bytes, context, reply) => {
      const group = groupFor(member, context, reply);
      const request = group && decoded(decodeHashKVRequest, bytes, reply);
      if (group === undefined || request === undefined) return;
      serving(member, reply, () => hash(member, group, request.revision, context, reply));
    },
    Hash: (_bytes, context, reply) => {
      const group = groupFor(member, context, reply);
      if (group === undefined) return;
      const encode = (result: { readonly hash: number }): Uint8Array =>
        showingHash(result.hash, encodeHashResponse({ header: headerOf(member, group), hash: result.hash }));
      serving(member, reply, () => servingInSlices(member, new EncodedJob(group.space.hashJob(0), encode), context, reply));
    },
    Defragment: (_bytes, context, reply) => {
      const group = groupFor(member, context, reply);
      if (group === undefined) return;
      // As in etcd, the answer has no header, and the work goes on if the client has gone.
      member.housekeeping.defragment(group, (failure) =>
        failure === undefined ? reply.ok(encodeDefragmentResponse(createDefragmentResponse())) : reply.fail(failure),
      );
    },
    Downgrade: (bytes, context, reply) => {
      const group = groupFor(member, context, reply);
      const request = group && decoded(decodeDowngradeRequest, bytes, reply);
      if (group === undefined || request === undefined) return;
      if (request.action !== DowngradeAction.CANCEL) return reply.fail(downgradeRefusal(request));
      reply.ok(encodeDowngradeResponse({ header: headerOf(member, group), version: ETCD_CLUSTER_VERSION.replace(/\.\d+$/, '') }));
    },
    MoveLeader: (bytes, context, reply) => {
      const group = groupFor(member, context, reply);
      const request = group && decoded(decodeMoveLeaderRequest, bytes, reply);
      if (group !== undefined && request !== undefined) moveLeader(member, group, request.targetID, context, reply);
    },
  };
}

function status(member: ApiMember, group: Group): Parameters<typeof encodeStatusResponse>[0] {
  const { leader, commit } = group.status;
  const { sizeBytes, inUseBytes } = group.size;
  return {
    header: headerOf(member, group),
    version: ETCD_API_VERSION,
    dbSize: sizeBytes,
    leader: leader === undefined ? 0n : BigInt(`0x${leader}`),
    raftIndex: commit,
    raftTerm: clientTerm(group),
    raftAppliedIndex: group.space.applied.index,
    errors: [...(leader === undefined ? ['etcdserver: no leader'] : []), ...group.alarms.raised.map(describeAlarm)],
    // The gateway omits a zero, and scripts divide by this size.
    dbSizeInUse: Math.max(inUseBytes, Math.min(sizeBytes, PAGE_BYTES)),
    isLearner: member.isLearner,
    storageVersion: ETCD_CLUSTER_VERSION,
    dbSizeQuota: member.diskSpace.quotaBytes,
    downgradeInfo: { enabled: false, targetVersion: '' },
  };
}

/** Agents name a keyspace. They compare a restarted member with the others, so they get no hash that a restart would lose. */
function hash(member: ApiMember, group: Group, revision: number, context: CallContext, reply: UnaryReply): void {
  const kept = context.metadata(KEYSPACE_METADATA) === undefined ? group.compactionHashes.jobFor(revision) : undefined;
  const job = new EncodedJob(kept ?? group.space.hashJob(revision), ({ hash: value, compactRevision, revision: hashRevision }) =>
    showingHash(value, encodeHashKVResponse({ header: headerOf(member, group), hash: value, compactRevision, hashRevision })),
  );
  servingInSlices(member, job, context, reply);
}

/** The hash of an empty store is 0 in every version. Encoders omit a zero, and the gateway shows only what is encoded. */
const showingHash = (value: number, response: Uint8Array): Uint8Array =>
  value === 0 ? concatBytes([response, ZERO_HASH]) : response;

/** No version of etcd can read Reknit's data, so no target is valid. Cancelling succeeds without a downgrade, as in etcd. */
function downgradeRefusal({ action, version }: DowngradeRequest): Failure {
  if (action !== DowngradeAction.VALIDATE && action !== DowngradeAction.ENABLE)
    return { code: Status.unknown, message: 'etcdserver: unknown method' };
  const isVersion = /^\d+\.\d+(\.\d+([-+][\w.+-]+)?)?$/.test(version);
  const message = isVersion
    ? 'etcdserver: invalid downgrade target version'
    : 'etcdserver: wrong downgrade target version format';
  return { code: Status.invalidArgument, message };
}

// The leader of the keyspace hands over to another voter without losing what it has accepted. As in etcd, the answer waits until
// the other member leads, and has no header.

/** A transfer takes a round trip or two, so its result is polled often. */
const LOOK_EVERY: Millis = 10;

function moveLeader(
  member: ApiMember,
  group: Group,
  targetId: bigint,
  context: CallContext,
  reply: Pick<UnaryReply, 'ok' | 'fail'>,
): void {
  const { clock } = member.runtime;
  if (group.status.role !== 'leader') return reply.fail(EtcdErrors.notLeader);
  const target = member.cluster.members.find(({ id, role }) => id === targetId && role === 'voter')?.nodeId;
  if (target === undefined) return reply.fail(EtcdErrors.badLeaderTransferee);
  // Looks are counted instead of time, so that a stall of this member does not use the time-out up.
  let looksLeft = group.requestTimeout / LOOK_EVERY;
  group.transfer(target);
  const look = (): void => {
    if (!context.open) return;
    if (group.status.leader === target) return reply.ok(encodeMoveLeaderResponse(createMoveLeaderResponse()));
    if (member.closed) return reply.fail(EtcdErrors.stopped);
    if (looksLeft-- <= 0) return reply.fail(EtcdErrors.timeoutLeaderTransfer);
    clock.after(LOOK_EVERY, look);
  };
  look();
}
