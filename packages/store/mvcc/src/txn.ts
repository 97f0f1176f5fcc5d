// Runs a transaction in etcd's three steps: it chooses the branches (nested ones too) on the state before the transaction, checks
// everything on the chosen path, and only then executes it. A refused transaction has therefore changed nothing.
//
// As in etcd, the conditions of a nested transaction do not see earlier writes of the outer one, but its reads do.
import { assert, toBinaryString } from '@reknit/base';
import { ClearedRanges } from './cleared-ranges.js';
import { allHold } from './compare.js';
import { Deletion } from './deletion.js';
import { refuse } from './outcomes.js';
import { EMPTY_RANGE, RangeJob } from './range-task.js';
import { ReadLimit } from './read-limit.js';
import type { ReadView } from './read-view.js';
import { extraCost, Slice, type Work } from './slicing.js';
import type {
  AppliedTxn,
  DeleteRangeRequest,
  DeleteRangeResult,
  Job,
  KeyValue,
  Leases,
  MvccError,
  OpResult,
  Outcome,
  PutRequest,
  PutResult,
  RangeRequest,
  RangeResult,
  RequestOp,
  TxnRequest,
  TxnResult,
  TxnResults,
} from './types.js';
import type { Writer } from './writer.js';

/** The operations that a transaction has chosen and not yet executed. */
interface TxnPlan {
  readonly succeeded: boolean;
  readonly steps: readonly TxnStep[];
}

type TxnStep = { readonly op: RequestOp; readonly nested: TxnPlan | undefined };

/** The state that a transaction is planned and checked on. */
export interface TxnState {
  readonly readView: ReadView;
  readonly revision: number;
  readonly compactRevision: number;
  readonly leases: Leases;
}

export const mayWrite = ({ success, failure }: TxnRequest): boolean => success.some(opMayWrite) || failure.some(opMayWrite);

const opMayWrite = (op: RequestOp): boolean =>
  op.requestTxn === undefined ? op.requestRange === undefined : mayWrite(op.requestTxn);

/** The caller retains the state's read view, which is also the writer's, until the work has ended. */
export function* runTxn(state: TxnState, writer: Writer, request: TxnRequest, results: TxnResults): Work<Outcome<AppliedTxn>> {
  const slice = new Slice();
  const plan = yield* planTxn(state, request, slice);
  const error = checkTxn(state, plan);
  if (error !== undefined) return refuse(error);
  writer.counts.txns++;
  const run = new TxnRun(writer, results, slice);
  let result: TxnResult | undefined;
  try {
    result = yield* run.run(plan);
  } finally {
    // A member goes on after a read has met damage or lost its client, and an open range would keep its view for ever.
    if (result === undefined) run.rest()?.cancel();
  }
  return {
    ok: true,
    value: { succeeded: result.succeeded, responses: result.responses, rest: run.rest(), isTooLarge: run.isTooLarge },
  };
}

function* planTxn(state: TxnState, request: TxnRequest, slice: Slice): Work<TxnPlan> {
  const succeeded = request.compare.length === 0 || (yield* allHold(state.readView, request.compare, state.revision, slice));
  const steps: TxnStep[] = [];
  for (const op of succeeded ? request.success : request.failure) {
    steps.push({ op, nested: op.requestTxn && (yield* planTxn(state, op.requestTxn, slice)) });
  }
  return { succeeded, steps };
}

/** The first refusal in the order of the operations. */
function checkTxn(state: TxnState, plan: TxnPlan): MvccError | undefined {
  for (const { op, nested } of plan.steps) {
    const error = checkOp(state, op, nested);
    if (error !== undefined) return error;
  }
  return undefined;
}

function checkOp(state: TxnState, op: RequestOp, nested: TxnPlan | undefined): MvccError | undefined {
  if (op.requestRange !== undefined) return checkRange(state, op.requestRange);
  if (op.requestPut !== undefined) return checkPut(state, op.requestPut);
  return nested === undefined ? undefined : checkTxn(state, nested);
}

export function checkRange(state: TxnState, request: RangeRequest): MvccError | undefined {
  if (request.revision > state.revision) return 'future-revision';
  return request.revision > 0 && request.revision < state.compactRevision ? 'compacted' : undefined;
}

/** A plain put does not depend on the current state, so it needs no check. */
export const isPlainPut = ({ lease, ignoreLease, ignoreValue }: PutRequest): boolean =>
  lease === 0n && !ignoreLease && !ignoreValue;

export function checkPut(state: TxnState, request: PutRequest): MvccError | undefined {
  if ((request.ignoreValue || request.ignoreLease) && !exists(state, request.key)) return 'key-not-found';
  return request.lease !== 0n && !state.leases.has(request.lease) ? 'lease-not-found' : undefined;
}

function exists(state: TxnState, key: Uint8Array): boolean {
  const head = state.readView.headAt(toBinaryString(key), state.revision);
  return head !== undefined && !head.deleted;
}

/** A range of a transaction that its first slice did not finish; `response` gets the result. */
interface UnfinishedRange {
  readonly response: { kind: 'range'; result: RangeResult };
  readonly job: RangeJob;
  readonly kvs: KeyValue[];
}

/** This many keys are read at once over all ranges, or fewer if they are large. That is about half a millisecond of work. */
const KEYS_AT_ONCE = 100;

/** A step of a range counts as this many records. */
const RANGE_STEP_COST = 100;

/**
 * Executes a plan. Large ranges are only started. Each reads one revision of one read view, which later entries do not change, so
 * the rest can be read in slices while more entries are applied.
 */
class TxnRun {
  readonly #writer: Writer;
  readonly #results: TxnResults;
  readonly #slice: Slice;
  readonly #limit = new ReadLimit();
  readonly #unfinished: UnfinishedRange[] = [];
  /** These read at the transaction's own revision, where its next write would be visible. */
  readonly #seeingOwn: UnfinishedRange[] = [];
  #cleared: ClearedRanges | undefined;
  #keysRead = 0;

  constructor(writer: Writer, results: TxnResults, slice: Slice) {
    this.#writer = writer;
    this.#results = results;
    this.#slice = slice;
  }

  *run({ succeeded, steps }: TxnPlan): Work<TxnResult> {
    const responses: OpResult[] = [];
    for (const { op, nested } of steps) {
      if (op.requestRange !== undefined) responses.push(this.#range(op.requestRange));
      else if (op.requestPut !== undefined) {
        if (this.#seeingOwn.length > 0) yield* this.#finishThoseThatWouldSeeMore();
        responses.push({ kind: 'put', result: this.#put(op.requestPut) });
      } else if (op.requestDeleteRange !== undefined) {
        responses.push({ kind: 'delete', result: yield* this.#delete(op.requestDeleteRange) });
      } else {
        assert(nested !== undefined, 'an operation of a transaction is set: the API refuses empty ones');
        responses.push({ kind: 'txn', result: yield* this.run(nested) });
      }
      if (this.#slice.spend(1)) yield;
    }
    return { succeeded, responses };
  }

  /** Returns undefined if everything has been read. */
  rest(): Job<true> | undefined {
    if (this.#unfinished.length === 0 && this.#seeingOwn.length === 0) return undefined;
    return new RangesJob([...this.#unfinished, ...this.#seeingOwn], this.#advance);
  }

  readonly isTooLarge = (): boolean => this.#limit.exceeded;

  get #keepsPrevious(): boolean {
    return this.#results === 'read' && !this.#limit.exceeded;
  }

  #put(request: PutRequest): PutResult {
    this.#cleared?.remove(toBinaryString(request.key));
    const before = this.#writer.layerBytes;
    const result = this.#writer.put(request.prevKv && !this.#keepsPrevious ? { ...request, prevKv: false } : request);
    this.#slice.charge(extraCost(this.#writer.layerBytes - before));
    if (result.prevKv === undefined) return result;
    this.#limit.count(result.prevKv);
    this.#slice.charge(extraCost(result.prevKv.value.length));
    return result;
  }

  *#delete(request: DeleteRangeRequest): Work<DeleteRangeResult> {
    yield* this.#finishThoseThatWouldSeeMore();
    const wanted = { ...request, prevKv: request.prevKv && this.#keepsPrevious };
    if (request.rangeEnd.length > 0) this.#cleared ??= new ClearedRanges();
    return yield* new Deletion(this.#writer, wanted, this.#slice, this.#limit).run(this.#cleared);
  }

  #range(request: RangeRequest): OpResult {
    const response = { kind: 'range' as const, result: EMPTY_RANGE };
    if (this.#results === 'unread') return response;
    const writer = this.#writer;
    writer.counts.ranges++;
    const revision = request.revision > 0 ? request.revision : writer.readRevision;
    const kvs: KeyValue[] = [];
    // Blocks are counted only at a revision that is complete.
    const counts = revision < writer.main ? writer.keyCounts : undefined;
    const job = new RangeJob(writer.readView, request, revision, { sink: (some) => this.#collect(some, kvs), counts });
    const range = { response, job, kvs };
    const waiting = revision === writer.main ? this.#seeingOwn : this.#unfinished;
    waiting.push(range);
    const finished = this.#keysRead < KEYS_AT_ONCE && this.#advance(range);
    this.#keysRead += finished ? costOf(response.result) : KEYS_AT_ONCE;
    if (finished) waiting.pop();
    return response;
  }

  *#finishThoseThatWouldSeeMore(): Work<void> {
    for (let range = this.#seeingOwn.at(-1); range !== undefined; range = this.#seeingOwn.at(-1)) {
      if (this.#advance(range)) this.#seeingOwn.pop();
      if (this.#slice.spend(RANGE_STEP_COST)) yield;
    }
  }

  #collect(some: readonly KeyValue[], into: KeyValue[]): void {
    for (const kv of some) {
      this.#limit.count(kv);
      into.push(kv);
    }
  }

  /** Returns true once the range has its result, or is given up. */
  readonly #advance = ({ job, kvs, response }: UnfinishedRange): boolean => {
    if (this.isTooLarge()) {
      job.cancel();
      return true;
    }
    const outcome = job.step();
    if (outcome === undefined) return false;
    assert(outcome.ok, 'a range of a transaction was checked before it ran');
    response.result = { ...outcome.value, kvs };
    return true;
  };
}

const costOf = ({ kvs, count }: RangeResult): number =>
  kvs.reduce((cost, { value }) => cost + extraCost(value.length), Math.max(count, 1));

class RangesJob implements Job<true> {
  readonly #ranges: UnfinishedRange[];
  readonly #advance: (range: UnfinishedRange) => boolean;

  constructor(ranges: UnfinishedRange[], advance: (range: UnfinishedRange) => boolean) {
    this.#ranges = ranges;
    this.#advance = advance;
  }

  step(): true | undefined {
    const range = this.#ranges.at(-1);
    if (range !== undefined && this.#advance(range)) this.#ranges.pop();
    return this.#ranges.length === 0 ? true : undefined;
  }

  cancel(): void {
    for (const { job } of this.#ranges) job.cancel();
  }
}
