// The reads and writes of Lock and Election. They go through the group's log and read barriers, as a client's would.

import { assert, concatBytes, utf8Encode } from '@reknit/base';
import {
  createCompare,
  createDeleteRangeRequest,
  createPutRequest,
  createRangeRequest,
  createRequestOp,
  createTxnRequest,
  encodeDeleteRangeRequest,
  encodeTxnRequest,
  type RequestOp,
} from '@reknit/etcd-api';
import { type CallContext, type Failure, Status, type UnaryReply } from '@reknit/grpc';
import { CorruptRecordError, type KeyValue } from '@reknit/mvcc';
import { type Caller, CLUSTER } from '../../auth/caller.js';
import { isAuthFailure } from '../../auth/errors.js';
import { EtcdErrors, mvccFailure } from '../../errors.js';
import { type ApplyResult, refusal } from '../../group/apply.js';
import { Operation } from '../../group/envelope.js';
import type { Group } from '../../group/group.js';
import type { WriteWaiter } from '../../group/writes.js';
import { identify, writeAs } from '../auth/identify.js';
import { type ApiMember, MALFORMED } from '../context.js';

/** As in etcd, every error of these services has the code Unknown. */
export const unknown = (message: string): Failure => ({ code: Status.unknown, message });

/**
 * Returns who makes the call, or fails it.
 * @param name the lock or election whose candidates the call reads, if any
 */
export function callerFor(
  member: ApiMember,
  group: Group,
  context: CallContext,
  reply: Pick<UnaryReply, 'fail'>,
  name?: Uint8Array,
): Caller | undefined {
  const caller = identify(member, group, context);
  if ('code' in caller) return void reply.fail(unknown(caller.message));
  const { access } = group.auth;
  const denied = name === undefined ? access.checkUser(caller) : access.checkKeys(caller, 'read', candidatesOf(name));
  return denied === undefined ? caller : void reply.fail(unknown(denied.message));
}

/** Exactly one of the two is called, once. */
export interface Outcome {
  /** A read made in this call sees the state right after the entry. @param succeeded the result of a transaction's comparison */
  done(succeeded: boolean): void;
  failed(failure: Failure): void;
}

/** These are the targets of a comparison. */
const CREATE_TARGET = 1;
const MOD_TARGET = 2;

/** The candidates for a name have the keys `name/HEX`, where HEX is their lease id. */
const candidatePrefix = (name: Uint8Array): Uint8Array => concatBytes([name, utf8Encode('/')]);
export const candidateKey = (name: Uint8Array, lease: bigint): Uint8Array =>
  concatBytes([candidatePrefix(name), utf8Encode(lease.toString(16))]);

/** Returns the key range of all candidates for a name. */
export const candidatesOf = (name: Uint8Array): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } => ({
  key: candidatePrefix(name),
  rangeEnd: concatBytes([name, utf8Encode('0')]),
});

/** Changes `key` only if it has this create revision, where 0 means absent. Otherwise it runs the operations in `otherwise`. */
export function changeIfCreatedAt(
  group: Group,
  caller: Caller,
  key: Uint8Array,
  createRevision: number,
  change: RequestOp,
  outcome: Outcome,
  ...otherwise: readonly RequestOp[]
): void {
  const compare = [createCompare({ key, target: CREATE_TARGET, createRevision })];
  const request = createTxnRequest({ compare, success: [change], failure: otherwise });
  write(group, caller, Operation.txn, encodeTxnRequest(request), outcome);
}

/** Nobody waits for the outcome. The member acts in its own name, so that a key goes even if its owner has lost the permission. */
export function deleteIfWrittenAt(group: Group, { key, modRevision }: Pick<KeyValue, 'key' | 'modRevision'>): void {
  const compare = [createCompare({ key, target: MOD_TARGET, modRevision })];
  const request = createTxnRequest({ compare, success: [deleting(key)] });
  write(group, CLUSTER, Operation.txn, encodeTxnRequest(request), { done: () => undefined, failed: () => undefined });
}

/** With lease 0 the key keeps its lease. Otherwise a leader that proclaims without naming its lease would lead for ever. */
export const putting = (key: Uint8Array, value: Uint8Array, lease: bigint): RequestOp =>
  createRequestOp({ requestPut: createPutRequest({ key, value, lease, ignoreLease: lease === 0n }) });

/** Rewrites an existing key and keeps its value. */
export const touching = (key: Uint8Array, lease: bigint): RequestOp =>
  createRequestOp({ requestPut: createPutRequest({ key, lease, ignoreValue: true }) });

export const deleting = (key: Uint8Array): RequestOp =>
  createRequestOp({ requestDeleteRange: createDeleteRangeRequest({ key }) });

export const remove = (group: Group, caller: Caller, key: Uint8Array, outcome: Outcome): void =>
  write(group, caller, Operation.deleteRange, encodeDeleteRangeRequest(createDeleteRangeRequest({ key })), outcome);

export function write(group: Group, caller: Caller, operation: Operation, request: Uint8Array, outcome: Outcome): void {
  writeAs(group, caller, operation, request, new InnerWrite(group, outcome));
}

/** Runs a read of the state, and turns a damaged record into a failure. */
export function undamaged(group: Group, read: () => void, failed: (failure: Failure) => void): void {
  try {
    read();
  } catch (error) {
    if (!(error instanceof CorruptRecordError)) throw error;
    group.damage.note(error.message);
    failed(EtcdErrors.damagedHere);
  }
}

/** Runs the read after a barrier, so it sees everything that was acknowledged before now. */
export function confirmed(group: Group, read: () => void, failed: (failure: Failure) => void): void {
  group.read({ ready: () => undamaged(group, read, failed), failed });
}

/** Reads from the local state, without a barrier. */
export function get(group: Group, key: Uint8Array): KeyValue | undefined {
  const outcome = group.space.range(createRangeRequest({ key }));
  assert(outcome.ok, 'the newest revision can be read');
  return outcome.value.kvs[0];
}

class InnerWrite implements WriteWaiter {
  readonly #group: Group;
  readonly #outcome: Outcome;

  constructor(group: Group, outcome: Outcome) {
    this.#group = group;
    this.#outcome = outcome;
  }

  applied(result: ApplyResult): void {
    const refused = refusal(result);
    const succeeded = result.kind !== 'txn' || (result.outcome.ok && result.outcome.value.succeeded);
    if (refused === undefined)
      undamaged(
        this.#group,
        () => this.#outcome.done(succeeded),
        (failure) => this.#outcome.failed(failure),
      );
    else this.#outcome.failed(refused === 'malformed' ? MALFORMED : unknown(mvccFailure(refused).message));
  }

  failed(failure: Failure): void {
    this.#outcome.failed(isAuthFailure(failure) ? unknown(failure.message) : failure);
  }
}
