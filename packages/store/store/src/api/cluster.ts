// etcdserverpb.Cluster: who belongs to the cluster, and its changes. Client URLs are what each member published in `_system`;
// everything else is the configuration.

import { utf8Encode } from '@reknit/base';
import {
  createRangeRequest,
  decodeMemberAddRequest,
  decodeMemberListRequest,
  decodeMemberPromoteRequest,
  decodeMemberRemoveRequest,
  decodeMemberUpdateRequest,
  encodeMemberAddResponse,
  encodeMemberListResponse,
  encodeMemberPromoteResponse,
  encodeMemberRemoveResponse,
  encodeMemberUpdateResponse,
  type Member,
  type ResponseHeader,
} from '@reknit/etcd-api';
import type { CallContext, Failure, UnaryHandler, UnaryReply } from '@reknit/grpc';
import { decodeAttributes, type MemberAttributes, memberKey } from '../cluster/attributes.js';
import { addedNodeId, memberOf, nodeIdOf } from '../cluster/identity.js';
import type { Change } from '../configuration/changes.js';
import type { Configuration } from '../configuration/record.js';
import { EtcdErrors } from '../errors.js';
import type { Group } from '../group/group.js';
import type { ApiMember } from './context.js';
import { decoded, headerOf, leaderRequired, learnersRefusal } from './context.js';
import { listenerOf } from './keyspaces/listener.js';
import { serving } from './serving.js';

export function clusterMethods(member: ApiMember): Record<string, UnaryHandler> {
  /** Decodes, finds out which change is meant, and answers when it is in force. */
  const changing = <Request>(
    decode: (bytes: Uint8Array) => Request,
    meant: (request: Request) => Change | Failure,
    encode: (answer: Changed) => Uint8Array,
  ): UnaryHandler => {
    return (bytes, context, reply) => {
      if (systemFor(member, context, reply) === undefined) return;
      const request = decoded(decode, bytes, reply);
      if (request === undefined) return;
      const change = meant(request);
      if ('code' in change) return reply.fail(change);
      makeChange(member, change, context, reply, (answer) => reply.ok(encode(answer)));
    };
  };

  return {
    MemberList: (bytes, context, reply) => {
      const system = systemFor(member, context, reply);
      const request = system && decoded(decodeMemberListRequest, bytes, reply);
      if (system === undefined || request === undefined) return;
      const list = (): void =>
        serving(member, reply, () => {
          reply.ok(encodeMemberListResponse({ header: clusterHeader(member, system), members: listOf(member, system, context) }));
        });
      if (!request.linearizable) return list();
      system.read({ ready: list, failed: (failure: Failure) => reply.fail(failure) });
    },
    MemberAdd: changing(
      decodeMemberAddRequest,
      ({ peerURLs, isLearner }) => additionOf(member, peerURLs, isLearner),
      ({ header, members, change }) => {
        const added = change.kind === 'add' ? members.find(({ ID }) => nodeIdOf(ID) === change.id) : undefined;
        return encodeMemberAddResponse({ header, member: added, members });
      },
    ),
    MemberRemove: changing(
      decodeMemberRemoveRequest,
      ({ ID }) => ({ kind: 'remove', member: nodeIdOf(ID) }),
      ({ header, members }) => encodeMemberRemoveResponse({ header, members }),
    ),
    MemberUpdate: changing(
      decodeMemberUpdateRequest,
      ({ ID, peerURLs }) => {
        const peerUrls = peerUrlsOf(peerURLs);
        return peerUrls === undefined ? EtcdErrors.badMemberUrls : { kind: 'update', member: nodeIdOf(ID), peerUrls };
      },
      ({ header, members }) => encodeMemberUpdateResponse({ header, members }),
    ),
    MemberPromote: changing(
      decodeMemberPromoteRequest,
      ({ ID }) => ({ kind: 'promote', member: nodeIdOf(ID) }),
      ({ header, members }) => encodeMemberPromoteResponse({ header, members }),
    ),
  };
}

interface Changed {
  readonly header: ResponseHeader;
  readonly members: readonly Member[];
  readonly change: Change;
}

/** Returns the group of `_system` if this member runs and votes. Otherwise it fails the call. */
export function systemFor(member: ApiMember, context: CallContext, reply: Pick<UnaryReply, 'fail'>): Group | undefined {
  const system = member.group('_system');
  if (member.closed) reply.fail(EtcdErrors.stopped);
  else if (system === undefined) reply.fail(EtcdErrors.noLeader);
  else {
    const failure = learnersRefusal(member) ?? leaderRequired(system, context);
    if (failure === undefined) return system;
    reply.fail(failure);
  }
  return undefined;
}

/** The new id is derived here and includes the time, so a member that reuses old URLs gets another id. */
function additionOf(member: ApiMember, urls: readonly string[], learner: boolean): Change | Failure {
  const peerUrls = peerUrlsOf(urls);
  if (peerUrls === undefined) return EtcdErrors.badMemberUrls;
  return { kind: 'add', id: newNodeId(member, peerUrls), peerUrls, learner, strict: member.options.strictReconfigCheck ?? true };
}

export const newNodeId = (member: ApiMember, peerUrls: readonly string[]): ReturnType<typeof addedNodeId> =>
  addedNodeId(peerUrls, member.options.token, Math.floor(member.runtime.clock.wall() / 1000));

function makeChange(
  member: ApiMember,
  change: Change,
  context: CallContext,
  reply: UnaryReply,
  answer: (changed: Changed) => void,
): void {
  const system = member.group('_system');
  if (system === undefined) return reply.fail(EtcdErrors.noLeader);
  const id = member.newRequestId();
  member.reconfiguration.request({ id, epoch: undefined, change }, system.requestTimeout, {
    done: (configuration) => {
      if (!context.open) return;
      serving(member, reply, () =>
        answer({ header: clusterHeader(member, system), members: listOf(member, system, context, configuration), change }),
      );
    },
    failed: (failure) => reply.fail(failure),
  });
}

/** Clients compare the terms of all answers, so the header always carries the term of `default`. */
const clusterHeader = (member: ApiMember, system: Group): ResponseHeader =>
  headerOf(member, member.group('default') ?? system, 0);

function listOf(member: ApiMember, system: Group, context: CallContext, configuration?: Configuration): readonly Member[] {
  const members = configuration === undefined ? member.cluster.members : configuration.members.map(memberOf);
  return members.map(({ id, peerUrls, role }) => ({
    ID: id,
    // A member that has never been up has no name yet, as in etcd.
    ...attributes(system, id, listenerOf(context)),
    peerURLs: peerUrls,
    isLearner: role === 'learner',
  }));
}

function attributes(system: Group, id: bigint, keyspace: string | undefined): MemberAttributes {
  const outcome = system.space.range(createRangeRequest({ key: utf8Encode(memberKey(id)) }));
  const stored = outcome.ok ? outcome.value.kvs[0] : undefined;
  return (stored && decodeAttributes(stored.value, keyspace)) ?? { name: '', clientURLs: [] };
}

/**
 * Returns the URLs sorted, or undefined if there is none or one is invalid. As in etcd, each needs a scheme and a port, and has
 * no path.
 */
export function peerUrlsOf(urls: readonly string[]): readonly string[] | undefined {
  if (urls.length === 0) return undefined;
  const valid = urls.every((url) => {
    const port = /^https?:\/\/(?:\[[0-9a-fA-F:.]+\]|[^/:\s]+):(\d{1,5})\/?$/.exec(url)?.[1];
    return port !== undefined && Number(port) > 0 && Number(port) <= 65_535;
  });
  return valid ? urls.map((url) => url.replace(/\/$/, '')).sort() : undefined;
}
