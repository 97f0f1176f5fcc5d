// etcdserverpb.Lease, except for the keep-alive stream. A grant's id and TTL are fixed here, before the proposal, because
// replicas must not make choices.

import { concatBytes } from '@reknit/base';
import {
  decodeLeaseGrantRequest,
  decodeLeaseLeasesRequest,
  decodeLeaseRevokeRequest,
  decodeLeaseTimeToLiveRequest,
  encodeLeaseGrantRequest,
  encodeLeaseGrantResponse,
  encodeLeaseLeasesResponse,
  encodeLeaseRevokeResponse,
  encodeLeaseTimeToLiveResponse,
  type LeaseTimeToLiveRequest,
  type ResponseHeader,
} from '@reknit/etcd-api';
import type { CallContext, Failure, UnaryHandler, UnaryReply } from '@reknit/grpc';
import type { Job, Lease } from '@reknit/mvcc';
import type { Random } from '@reknit/runtime';
import { EtcdErrors, mvccFailure } from '../../errors.js';
import { type ApplyResult, refusal } from '../../group/apply.js';
import { LEASE_TTL_MAX } from '../../group/apply-lease.js';
import { Operation } from '../../group/envelope.js';
import type { Group } from '../../group/group.js';
import { NO_LEASE } from '../../group/leases/lease-questions.js';
import type { WriteWaiter } from '../../group/writes.js';
import { denial, writeFor } from '../auth/identify.js';
import type { ApiMember } from '../context.js';
import { decoded, groupFor, headerOf, MALFORMED } from '../context.js';
import { type Served, serving, servingInSlices } from '../serving.js';
import { LeaseKeysJob } from './lease-keys-job.js';

export function leaseMethods(member: ApiMember): Record<string, UnaryHandler> {
  /**
   * The shortest TTL in seconds is 1.5 election time-outs, as in etcd. A lease must outlive an election, in which nobody can
   * renew it.
   */
  const ttlMin = Math.ceil((1.5 * member.options.electionTimeout) / 1000);
  return {
    LeaseGrant: (bytes, context, reply) => {
      const group = groupFor(member, context, reply);
      const request = group && decoded(decodeLeaseGrantRequest, bytes, reply);
      if (group === undefined || request === undefined) return;
      if (request.TTL > LEASE_TTL_MAX) return reply.fail(EtcdErrors.leaseTtlTooLarge);
      const ID = request.ID === 0n ? freeId(group, member.runtime.random) : request.ID;
      const TTL = Math.max(request.TTL, ttlMin);
      const answer = (): Uint8Array => encodeLeaseGrantResponse({ header: headerOf(member, group), ID, TTL, error: '' });
      writeFor(member, group, context, Operation.leaseGrant, encodeLeaseGrantRequest({ ID, TTL }), new LeaseCall(reply, answer));
    },
    LeaseRevoke: (bytes, context, reply) => {
      const group = groupFor(member, context, reply);
      const request = group && decoded(decodeLeaseRevokeRequest, bytes, reply);
      if (group === undefined || request === undefined) return;
      const answer = (): Uint8Array => encodeLeaseRevokeResponse({ header: headerOf(member, group) });
      writeFor(member, group, context, Operation.leaseRevoke, bytes, new LeaseCall(reply, answer));
    },
    LeaseTimeToLive: (bytes, context, reply) => {
      const group = groupFor(member, context, reply);
      const request = group && decoded(decodeLeaseTimeToLiveRequest, bytes, reply);
      if (group !== undefined && request !== undefined) timeToLive(member, group, request, context, reply);
    },
    LeaseLeases: (bytes, context, reply) => {
      const group = groupFor(member, context, reply);
      if (group === undefined || decoded(decodeLeaseLeasesRequest, bytes, reply) === undefined) return;
      const list = (): void => {
        const { leases } = group.space;
        const denied = denial(member, group, context, (access, caller) => access.checkAllLeases(caller, leases));
        if (denied !== undefined) reply.fail(denied);
        else servingInSlices(member, new LeaseListJob(headerOf(member, group), leases), context, reply);
      };
      group.read({ ready: () => serving(member, reply, list), failed: (failure) => reply.fail(failure) });
    },
  };
}

/** Encoding this many takes about a millisecond. */
const LISTED_PER_STEP = 5000;

/** The ids are copied at the start, so a list that is encoded over several turns still shows one moment. */
class LeaseListJob implements Job<Served> {
  readonly #ids: readonly bigint[];
  readonly #parts: Uint8Array[];
  #at = 0;

  constructor(header: ResponseHeader, leases: Iterable<Lease>) {
    this.#ids = Array.from(leases, ({ id }) => id);
    this.#parts = [encodeLeaseLeasesResponse({ header, leases: [] })];
  }

  /** A repeated field may be encoded piece by piece. */
  step(): Served | undefined {
    const leases = this.#ids.slice(this.#at, this.#at + LISTED_PER_STEP).map((ID) => ({ ID }));
    this.#parts.push(encodeLeaseLeasesResponse({ header: undefined, leases }));
    this.#at += LISTED_PER_STEP;
    return this.#at < this.#ids.length ? undefined : { ok: true, response: concatBytes(this.#parts) };
  }

  cancel(): void {}
}

/** This member reports the keys, so it first passes a read barrier. Then the leader reports the remaining time. */
function timeToLive(
  member: ApiMember,
  group: Group,
  request: LeaseTimeToLiveRequest,
  context: CallContext,
  reply: UnaryReply,
): void {
  const { ID: id } = request;
  const failed = (failure: Failure): void => reply.fail(failure);
  const answered = (seconds: number): void =>
    serving(member, reply, () => {
      // A lease's keys have no revisions, so they would show half of an entry that is applied in slices.
      if (request.keys && group.space.midEntry) return group.read({ ready: () => answered(seconds), failed });
      const shown = request.keys ? group.space.leases.get(id) : undefined;
      const denied = denial(member, group, context, (access, caller) => access.checkLease(caller, 'read', shown));
      if (denied !== undefined) return reply.fail(denied);
      const response = timeToLiveResponse(member, group, id, seconds);
      if (shown === undefined || shown.keyCount === 0 || seconds === NO_LEASE) reply.ok(response);
      else servingInSlices(member, new LeaseKeysJob(response, shown.attachedKeys()), context, reply);
    });
  group.read({
    ready: () => {
      if (!context.open) return;
      if (group.space.leases.has(id)) group.leases.ask({ kind: 'time-to-live', id, answered, failed });
      else answered(NO_LEASE);
    },
    failed,
  });
}

/** It has no keys. */
function timeToLiveResponse(member: ApiMember, group: Group, ID: bigint, seconds: number): Uint8Array {
  const header = headerOf(member, group);
  const lease = group.space.leases.get(ID);
  if (lease === undefined || seconds === NO_LEASE)
    return encodeLeaseTimeToLiveResponse({ header, ID, TTL: -1, grantedTTL: 0, keys: [] });
  return encodeLeaseTimeToLiveResponse({ header, ID, TTL: seconds, grantedTTL: lease.ttl, keys: [] });
}

/** Ids are positive, as in etcd, because many clients store them in a signed number. */
export function freeId(group: Group, random: Random): bigint {
  for (;;) {
    const id = new DataView(random.bytes(8).slice().buffer).getBigUint64(0) >> 1n;
    if (id !== 0n && !group.space.leases.has(id)) return id;
  }
}

/** Waits for the entry of a grant or a revoke. */
class LeaseCall implements WriteWaiter {
  readonly #reply: UnaryReply;
  readonly #answer: () => Uint8Array;

  constructor(reply: UnaryReply, answer: () => Uint8Array) {
    this.#reply = reply;
    this.#answer = answer;
  }

  applied(result: ApplyResult): void {
    const refused = refusal(result);
    if (refused === undefined) this.#reply.ok(this.#answer());
    else this.#reply.fail(refused === 'malformed' ? MALFORMED : mvccFailure(refused));
  }

  failed(failure: Failure): void {
    this.#reply.fail(failure);
  }
}
