// etcdserverpb.KV. The log carries a request's original bytes. They are decoded only for validation, and a plain put not even for that.

import { assert } from '@reknit/base';
import {
  type CompactionRequest,
  decodeCompactionRequest,
  decodeDeleteRangeRequest,
  decodePutRequest,
  decodeRangeRequest,
  decodeTxnRequest,
  encodeCompactionResponse,
  encodeDeleteRangeResponse,
  encodePutResponse,
  encodeRangeResponse,
  encodeTxnResponse,
  type PutResponse,
  type RangeRequest,
  type RequestOp,
  type ResponseHeader,
  type TxnRequest,
} from '@reknit/etcd-api';
import { type CallContext, type Failure, Status, type UnaryHandler, type UnaryReply } from '@reknit/grpc';
import type { AppliedTxn } from '@reknit/mvcc';
import { EtcdErrors, mvccFailure } from '../errors.js';
import { type ApplyResult, refusal } from '../group/apply.js';
import { Operation } from '../group/envelope.js';
import type { Group } from '../group/group.js';
import { isPlainPut } from '../group/plain-put.js';
import type { ReadWaiter } from '../group/reads.js';
import type { WriteWaiter } from '../group/writes.js';
import { denial, writeFor } from './auth/identify.js';
import type { ApiMember } from './context.js';
import { clientTerm, decoded, groupFor, headerOf, isTooLarge, learnersRefusal, MALFORMED } from './context.js';
import { GrowingAnswer } from './growing-answer.js';
import { isLarge, largeAnswerJob } from './large-answer.js';
import { RangeAnswerJob } from './range-answer.js';
import { deleteResponse, putResponse, rangeResponse, txnResponse } from './responses.js';
import { serving, servingInSlices } from './serving.js';
import { checkDeleteRange, checkPut, checkRange, checkTxn } from './validate.js';

export function kvMethods(member: ApiMember): Record<string, UnaryHandler> {
  const { requestBytesMax, transactionOperationsMax } = member.options;
  const sizeRefusal = (group: Group, bytes: Uint8Array): Failure | undefined =>
    isTooLarge(member, group, bytes) ? EtcdErrors.requestTooLarge : undefined;

  /** Decodes and validates a write, and hands it to its group. */
  const write = <Request>(
    operation: Operation,
    decode: (bytes: Uint8Array) => Request,
    check: (request: Request) => Failure | undefined,
    call: (group: Group, reply: UnaryReply, request: Request, context: CallContext) => WriteWaiter,
  ): UnaryHandler => {
    return (bytes, context, reply) => {
      const group = groupFor(member, context, reply);
      if (group === undefined) return;
      const request = decoded(decode, bytes, reply);
      if (request === undefined) return;
      const failure = check(request) ?? sizeRefusal(group, bytes);
      if (failure !== undefined) reply.fail(failure);
      else writeFor(member, group, context, operation, bytes, call(group, reply, request, context));
    };
  };

  const put = write(Operation.put, decodePutRequest, checkPut, (group, reply) => new WriteCall(member, group, reply));

  return {
    Range: (bytes, context, reply) => range(member, bytes, context, reply),
    Put: (bytes, context, reply) => {
      if (!isPlainPut(bytes) || bytes.length > requestBytesMax) return put(bytes, context, reply);
      const group = groupFor(member, context, reply);
      if (group !== undefined) writeFor(member, group, context, Operation.put, bytes, new WriteCall(member, group, reply));
    },
    DeleteRange: write(
      Operation.deleteRange,
      decodeDeleteRangeRequest,
      checkDeleteRange,
      (group, reply, _request, context) => new DeleteCall(member, group, context, reply),
    ),
    Txn: (bytes, context, reply) => {
      const group = groupFor(member, context, reply);
      if (group === undefined) return;
      const request = decoded(decodeTxnRequest, bytes, reply);
      if (request === undefined) return;
      const failure = checkTxn(request, transactionOperationsMax) ?? sizeRefusal(group, bytes);
      if (failure !== undefined) return reply.fail(failure);
      if (isReadOnly(request)) new ReadCall(member, group, request, context, reply, readTxn).begin(isSerializable(request));
      else writeFor(member, group, context, Operation.txn, bytes, new TxnCall(member, group, context, reply));
    },
    Compact: write(
      Operation.compact,
      decodeCompactionRequest,
      () => undefined,
      (group, reply, request) => new CompactCall(member, group, reply, request),
    ),
  };
}

function range(member: ApiMember, bytes: Uint8Array, context: CallContext, reply: UnaryReply): void {
  const group = groupFor(member, context, reply, 'serves');
  if (group === undefined) return;
  const request = decoded(decodeRangeRequest, bytes, reply);
  if (request === undefined) return;
  // A learner that still replays the log may not know yet that reading needs a user.
  const failure =
    (request.serializable && member.group('default')?.caughtUpOnce ? undefined : learnersRefusal(member)) ?? checkRange(request);
  if (failure !== undefined) return reply.fail(failure);
  new ReadCall(member, group, request, context, reply, serveRange).begin(request.serializable);
}

/** One key is served at once, a range in slices. */
function serveRange(member: ApiMember, group: Group, request: RangeRequest, context: CallContext, reply: UnaryReply): void {
  if (!context.open) return;
  const denied = group.auth.access.enabled ? rangeDenial(member, group, request, context) : undefined;
  if (denied !== undefined) return reply.fail(denied);
  if (request.rangeEnd.length > 0) return serveInSlices(member, group, request, context, reply);
  const outcome = group.space.range(request);
  if (outcome.ok) reply.ok(encodeRangeResponse(rangeResponse(headerOf(member, group), outcome.value)));
  else reply.fail(mvccFailure(outcome.error));
}

const rangeDenial = (member: ApiMember, group: Group, request: RangeRequest, context: CallContext): Failure | undefined =>
  denial(member, group, context, (access, caller) => access.checkKeys(caller, 'read', request));

function serveInSlices(member: ApiMember, group: Group, request: RangeRequest, context: CallContext, reply: UnaryReply): void {
  const begin = () => new RangeAnswerJob((sink) => group.space.rangeJob(request, sink), headerOf(member, group));
  const serve = (answer: GrowingAnswer): void => servingInSlices(member, answer, context, reply);
  const answer = new GrowingAnswer(member.slices.budget, begin, serve);
  // A cancelled call gives up its queue slot.
  context.onCancel(() => answer.cancel());
  serve(answer);
}

/** A read-only transaction needs no log entry, so it is evaluated on the local state. */
function readTxn(member: ApiMember, group: Group, request: TxnRequest, context: CallContext, reply: UnaryReply): void {
  const denied = denial(member, group, context, (access, caller) => access.checkTxn(caller, request, group.space.leases));
  if (denied !== undefined) return reply.fail(denied);
  const job = group.space.txnJob(request);
  const header = headerOf(member, group);
  const step = (): 'later' | undefined => {
    const outcome = job.step();
    if (outcome === undefined) return undefined;
    if (outcome.ok) answerTxn(member, { header, txn: outcome.value, tooLarge: READ_TOO_LARGE }, context, reply);
    else reply.fail(mvccFailure(outcome.error));
    return 'later';
  };
  if (step() === undefined) servingInSlices(member, { step, cancel: () => job.cancel() }, context, reply);
}

const TOO_LARGE = 'what it reads is more than 1 GiB; read that in pages';
const READ_TOO_LARGE: Failure = {
  code: Status.resourceExhausted,
  message: `reknit: the transaction has no answer, because ${TOO_LARGE}`,
};
/** The code must not suggest that nothing was written. */
const WRITE_TOO_LARGE: Failure = { code: Status.unknown, message: `reknit: the transaction was applied, but ${TOO_LARGE}` };
const DELETION_TOO_LARGE: Failure = {
  code: Status.unknown,
  message: 'reknit: the keys were deleted, but their values are more than 1 GiB; read them in pages at the revision before',
};

interface TxnAnswer {
  readonly header: ResponseHeader;
  readonly txn: AppliedTxn;
  readonly tooLarge: Failure;
}

/** Answers at once, or after the transaction's large ranges have been read in slices. */
function answerTxn(member: ApiMember, { header, txn, tooLarge }: TxnAnswer, context: CallContext, reply: UnaryReply): void {
  const { rest } = txn;
  const answer = (): 'later' => {
    const result = { kind: 'txn', result: txn } as const;
    if (txn.isTooLarge()) reply.fail(tooLarge);
    else if (isLarge(result)) servingInSlices(member, largeAnswerJob(header, result), context, reply);
    else reply.ok(encodeTxnResponse(txnResponse(header, txn)));
    return 'later';
  };
  if (rest === undefined) answer();
  else servingInSlices(member, { step: () => rest.step() && answer(), cancel: () => rest.cancel() }, context, reply);
}

export const isReadOnly = (request: TxnRequest): boolean => [...request.success, ...request.failure].every(readsOnly);

const readsOnly = (operation: RequestOp): boolean =>
  operation.requestRange !== undefined || (operation.requestTxn !== undefined && isReadOnly(operation.requestTxn));

/** As etcd: a transaction is serializable when all of its ranges are; one without any is not. */
function isSerializable(request: TxnRequest): boolean {
  const ranges = [...request.success, ...request.failure];
  return ranges.length > 0 && ranges.every((operation) => operation.requestRange?.serializable === true);
}

/** Waits for the entry of a write, and answers with its result. */
class WriteCall implements WriteWaiter {
  protected readonly member: ApiMember;
  protected readonly group: Group;
  protected readonly reply: UnaryReply;

  constructor(member: ApiMember, group: Group, reply: UnaryReply) {
    this.member = member;
    this.group = group;
    this.reply = reply;
  }

  applied(result: ApplyResult): void {
    const refused = refusal(result);
    if (refused !== undefined) this.reply.fail(refused === 'malformed' ? MALFORMED : mvccFailure(refused));
    else this.answer(result);
  }

  failed(failure: Failure): void {
    this.reply.fail(failure);
  }

  protected answer(result: ApplyResult): void {
    if (isPlainResult(result)) return this.reply.ok(encodePutDone(this.member, this.group));
    const header = headerOf(this.member, this.group);
    if (result.kind === 'put' && result.outcome.ok) this.reply.ok(encodePutResponse(putResponse(header, result.outcome.value)));
    else if (result.kind === 'compact') this.reply.ok(encodeCompactionResponse({ header }));
    else assert(false, 'a refused result was answered before', () => result.kind);
  }
}

const isPlainResult = (result: ApplyResult): boolean =>
  result.kind === 'put' && result.outcome.ok && result.outcome.value.prevKv === undefined;

/** This header is reused for each answer, which is encoded at once. */
const doneHeader = { clusterId: 0n, memberId: 0n, revision: 0, raftTerm: 0 };
const putDone: PutResponse = { header: doneHeader, prevKv: undefined };

function encodePutDone(member: ApiMember, group: Group): Uint8Array {
  doneHeader.clusterId = member.cluster.id;
  doneHeader.memberId = member.self.id;
  doneHeader.revision = group.space.revision;
  doneHeader.raftTerm = clientTerm(group);
  return encodePutResponse(putDone);
}

class DeleteCall extends WriteCall {
  readonly #context: CallContext;

  constructor(member: ApiMember, group: Group, context: CallContext, reply: UnaryReply) {
    super(member, group, reply);
    this.#context = context;
  }

  protected override answer(applied: ApplyResult): void {
    assert(applied.kind === 'delete' && applied.outcome.ok, 'a deletion is answered by its own entry', () => applied.kind);
    const { member, reply } = this;
    const header = headerOf(member, this.group);
    const answer = { kind: 'delete', result: applied.outcome.value } as const;
    if (answer.result.tooLarge) reply.fail(DELETION_TOO_LARGE);
    else if (isLarge(answer)) servingInSlices(member, largeAnswerJob(header, answer), this.#context, reply);
    else reply.ok(encodeDeleteRangeResponse(deleteResponse(header, answer.result)));
  }
}

class TxnCall extends WriteCall {
  readonly #context: CallContext;

  constructor(member: ApiMember, group: Group, context: CallContext, reply: UnaryReply) {
    super(member, group, reply);
    this.#context = context;
  }

  protected override answer(result: ApplyResult): void {
    assert(result.kind === 'txn' && result.outcome.ok, 'a transaction is answered by its own entry', () => result.kind);
    const answer = { header: headerOf(this.member, this.group), txn: result.outcome.value, tooLarge: WRITE_TOO_LARGE };
    answerTxn(this.member, answer, this.#context, this.reply);
  }
}

/** With `physical` the answer waits until the compacted revisions are gone from this member. */
class CompactCall extends WriteCall {
  readonly #request: CompactionRequest;

  constructor(member: ApiMember, group: Group, reply: UnaryReply, request: CompactionRequest) {
    super(member, group, reply);
    this.#request = request;
  }

  protected override answer(result: ApplyResult): void {
    if (!this.#request.physical) return super.answer(result);
    this.group.compactPhysically({ done: () => super.answer(result), closed: () => this.failed(EtcdErrors.stopped) });
  }
}

type Serve<Request> = (member: ApiMember, group: Group, request: Request, context: CallContext, reply: UnaryReply) => void;

/** Waits for a read barrier, unless the read is serializable. */
class ReadCall<Request> implements ReadWaiter {
  readonly #member: ApiMember;
  readonly #group: Group;
  readonly #request: Request;
  readonly #context: CallContext;
  readonly #reply: UnaryReply;
  readonly #serve: Serve<Request>;

  constructor(member: ApiMember, group: Group, request: Request, context: CallContext, reply: UnaryReply, serve: Serve<Request>) {
    this.#member = member;
    this.#group = group;
    this.#request = request;
    this.#context = context;
    this.#reply = reply;
    this.#serve = serve;
  }

  begin(serializable: boolean): void {
    if (serializable) this.ready();
    else this.#group.read(this);
  }

  ready(): void {
    serving(this.#member, this.#reply, () => this.#serve(this.#member, this.#group, this.#request, this.#context, this.#reply));
  }

  failed(failure: Failure): void {
    this.#reply.fail(failure);
  }
}
