// v3electionpb.Election: the leader of a name is its candidate that came first; its key's value is what it proclaims.

import {
  decodeCampaignRequest,
  decodeLeaderRequest,
  decodeProclaimRequest,
  decodeResignRequest,
  encodeCampaignResponse,
  encodeLeaderResponse,
  encodeProclaimResponse,
  encodeResignResponse,
  type LeaderKey,
} from '@reknit/etcd-api';
import type { CallContext, ServerStreamHandler, UnaryHandler, UnaryReply } from '@reknit/grpc';
import type { Caller } from '../auth/caller.js';
import { EtcdErrors } from '../errors.js';
import type { Group } from '../group/group.js';
import { oldest, search } from './concurrency/candidate-search.js';
import { Contender } from './concurrency/contender.js';
import { callerFor, changeIfCreatedAt, confirmed, deleting, putting, unknown } from './concurrency/inner-calls.js';
import { ObserveCall } from './concurrency/observe-call.js';
import type { OpenCalls } from './concurrency/open-calls.js';
import type { ApiMember } from './context.js';
import { decoded, groupFor, headerOf, isTooLarge } from './context.js';

const NO_LEADER_KEY = '"leader" field must be provided';
const NO_LEADER = 'election: no leader';
const NOT_LEADER = 'election: not leader';
const EXPIRED = 'concurrency: session expired';
const TOO_LARGE = unknown(EtcdErrors.requestTooLarge.message);

export function electionMethods(member: ApiMember, open: OpenCalls): Record<string, UnaryHandler> {
  /** Wraps a handler for a request that names its leader key. */
  const asLeader =
    <Request extends { readonly leader: LeaderKey | undefined }>(
      decode: (bytes: Uint8Array) => Request,
      act: (group: Group, caller: Caller, leader: LeaderKey, request: Request, reply: UnaryReply) => void,
    ): UnaryHandler =>
    (bytes, context, reply) => {
      const group = groupFor(member, context, reply);
      const request = group && decoded(decode, bytes, reply);
      if (group === undefined || request === undefined) return;
      const caller = callerFor(member, group, context, reply);
      if (caller === undefined) return;
      if (request.leader === undefined) reply.fail(unknown(NO_LEADER_KEY));
      else if (request.leader.key.length === 0) reply.fail(unknown(EtcdErrors.emptyKey.message));
      else if (isTooLarge(member, group, bytes)) reply.fail(TOO_LARGE);
      else act(group, caller, request.leader, request, reply);
    };

  return {
    Campaign: (bytes, context, reply) => {
      const group = groupFor(member, context, reply);
      const request = group && decoded(decodeCampaignRequest, bytes, reply);
      if (group === undefined || request === undefined) return;
      if (isTooLarge(member, group, bytes)) return reply.fail(TOO_LARGE);
      const { name, lease, value } = request;
      const caller = callerFor(member, group, context, reply, name);
      if (caller === undefined) return;
      const contender = new Contender(
        member,
        group,
        open,
        { caller, name, lease, value, expired: EXPIRED },
        {
          won: ({ key, createRevision, lease: held, revision }) => {
            const leader = { name, key, rev: createRevision, lease: held };
            reply.ok(encodeCampaignResponse({ header: headerOf(member, group, revision), leader }));
          },
          failed: (failure) => reply.fail(failure),
        },
      );
      contender.begin(context, reply);
    },
    Proclaim: asLeader(decodeProclaimRequest, (group, caller, { key, rev, lease }, { value }, reply) =>
      changeIfCreatedAt(group, caller, key, rev, putting(key, value, lease), {
        done: (succeeded) => {
          if (succeeded) reply.ok(encodeProclaimResponse({ header: headerOf(member, group) }));
          else reply.fail(unknown(NOT_LEADER));
        },
        failed: (failure) => reply.fail(failure),
      }),
    ),
    Leader: (bytes, context, reply) => leader(member, bytes, context, reply),
    /** As in etcd, resigning without being the leader is not an error. */
    Resign: asLeader(decodeResignRequest, (group, caller, { key, rev }, _request, reply) =>
      changeIfCreatedAt(group, caller, key, rev, deleting(key), {
        done: () => reply.ok(encodeResignResponse({ header: headerOf(member, group) })),
        failed: (failure) => reply.fail(failure),
      }),
    ),
  };
}

export const observeHandler =
  (member: ApiMember, open: OpenCalls): ServerStreamHandler =>
  (bytes, context, reply) => {
    const group = groupFor(member, context, reply);
    const request = group && decoded(decodeLeaderRequest, bytes, reply);
    if (group === undefined || request === undefined) return;
    if (callerFor(member, group, context, reply, request.name) === undefined) return;
    new ObserveCall(member, group, request.name, reply).begin(open, context);
  };

function leader(member: ApiMember, bytes: Uint8Array, context: CallContext, reply: UnaryReply): void {
  const group = groupFor(member, context, reply);
  const request = group && decoded(decodeLeaderRequest, bytes, reply);
  if (group === undefined || request === undefined) return;
  const answer = (): void => {
    if (callerFor(member, group, context, reply, request.name) === undefined) return;
    search(member, group, oldest(request.name), {
      wanted: () => context.open,
      found: ({ kv, revision }) =>
        kv === undefined
          ? reply.fail(unknown(NO_LEADER))
          : reply.ok(encodeLeaderResponse({ header: headerOf(member, group, revision), kv })),
      failed: (failure) => reply.fail(failure),
    });
  };
  confirmed(group, answer, (failure) => reply.fail(failure));
}
