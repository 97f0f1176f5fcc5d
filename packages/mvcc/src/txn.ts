// Runs a transaction in etcd's three steps: it chooses the branches (nested ones too) on the state before the transaction, checks
// everything on the chosen path, and only then executes it. A refused transaction has therefore changed nothing.
//
// As in etcd, the conditions of a nested transaction do not see earlier writes of the outer one, but its reads do.
import { assert, toBinaryString } from '@reknit/base';
import { compareHolds } from './compare.js';
import { EMPTY_RANGE, RangeJob } from './range-task.js';
import type { ReadView } from './read-view.js';
import { extraCost } from './slicing.js';
import type {
  Job,
  KeyValue,
  Leases,
  MvccError,
  OpResult,
  PutRequest,
  RangeRequest,
  RangeResult,
  RequestOp,
  TxnRequest,
  TxnResult,
  TxnResults,
} from './types.js';
import type { Writer } from './writer.js';

/** The operations that a transaction has chosen and not yet executed. */
export interface TxnPlan {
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

export function planTxn(state: TxnState, request: TxnRequest): TxnPlan {
  const succeeded = request.compare.every((compare) => compareHolds(state.readView, compare, state.revision));
  const ops = succeeded ? request.success : request.failure;
  return { succeeded, steps: ops.map((op) => ({ op, nested: op.requestTxn && planTxn(state, op.requestTxn) })) };
}

/** The first refusal in the order of the operations. */
export function checkTxn(state: TxnState, plan: TxnPlan): MvccError | undefined {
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
  /** Whether it reads at the transaction's own revision, where the transaction's next write would be visible. */
  readonly seesOwn: boolean;
}

/** This many keys are read at once over all ranges, or fewer if they are large. That is about half a millisecond of work. */
const KEYS_AT_ONCE = 100;

/** The ranges of a transaction are held in memory until all are read, and a small request can name the same large one very often. */
const READ_BYTES_MAX = 1024 ** 3;
/** The objects of one key and value take about this much. */
const KEY_VALUE_BYTES = 256;

/**
 * Executes a plan. Large ranges are only started. Each reads one revision of one read view, which later entries do not change, so
 * the rest can be read in slices while more entries are applied.
 */
export class TxnRun {
  readonly #readView: ReadView;
  readonly #writer: Writer;
  readonly #results: TxnResults;
  #unfinished: UnfinishedRange[] = [];
  #keysRead = 0;
  #bytesRead = 0;

  constructor(readView: ReadView, writer: Writer, results: TxnResults) {
    this.#readView = readView;
    this.#writer = writer;
    this.#results = results;
  }

  run(plan: TxnPlan): TxnResult {
    try {
      return { succeeded: plan.succeeded, responses: plan.steps.map((step) => this.#runStep(step)) };
    } catch (error) {
      // A member goes on after a read has met damage, and an open range would keep its view for ever.
      this.rest()?.cancel();
      throw error;
    }
  }

  /** Returns undefined if everything has been read. */
  rest(): Job<true> | undefined {
    return this.#unfinished.length === 0 ? undefined : new RangesJob(this.#unfinished, this.#advance);
  }

  readonly isTooLarge = (): boolean => this.#bytesRead > READ_BYTES_MAX;

  #runStep({ op, nested }: TxnStep): OpResult {
    if (op.requestRange !== undefined) return this.#range(op.requestRange);
    if (op.requestPut !== undefined || op.requestDeleteRange !== undefined) this.#finishThoseThatWouldSeeMore();
    if (op.requestPut !== undefined) return { kind: 'put', result: this.#writer.put(op.requestPut) };
    if (op.requestDeleteRange !== undefined) return { kind: 'delete', result: this.#writer.deleteRange(op.requestDeleteRange) };
    assert(nested !== undefined, 'an operation of a transaction is set: the API refuses empty ones');
    return { kind: 'txn', result: this.run(nested) };
  }

  #range(request: RangeRequest): OpResult {
    const response = { kind: 'range' as const, result: EMPTY_RANGE };
    if (this.#results === 'unread') return response;
    this.#writer.counts.ranges++;
    const newest = this.#writer.readRevision;
    const revision = request.revision > 0 ? request.revision : newest;
    const kvs: KeyValue[] = [];
    const job = new RangeJob(this.#readView, request, revision, { sink: (some) => this.#collect(some, kvs) });
    const unfinished = { response, job, kvs, seesOwn: revision === this.#writer.main };
    this.#unfinished.push(unfinished);
    const finished = this.#keysRead < KEYS_AT_ONCE && this.#advance(unfinished);
    this.#keysRead += finished ? costOf(response.result) : KEYS_AT_ONCE;
    if (finished) this.#unfinished.pop();
    return response;
  }

  #finishThoseThatWouldSeeMore(): void {
    for (const range of this.#unfinished) if (range.seesOwn) while (!this.#advance(range));
    this.#unfinished = this.#unfinished.filter(({ seesOwn }) => !seesOwn);
  }

  #collect(some: readonly KeyValue[], into: KeyValue[]): void {
    for (const kv of some) {
      this.#bytesRead += kv.key.length + kv.value.length + KEY_VALUE_BYTES;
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

const costOf = ({ kvs, count }: RangeResult): number => kvs.reduce((cost, { value }) => cost + extraCost(value.length), count);

class RangesJob implements Job<true> {
  readonly #ranges: UnfinishedRange[];
  readonly #advance: (range: UnfinishedRange) => boolean;

  constructor(ranges: UnfinishedRange[], advance: (range: UnfinishedRange) => boolean) {
    this.#ranges = ranges;
    this.#advance = advance;
  }

  step(): true | undefined {
    const range = this.#ranges[0];
    if (range !== undefined && this.#advance(range)) this.#ranges.shift();
    return this.#ranges.length === 0 ? true : undefined;
  }

  cancel(): void {
    for (const { job } of this.#ranges) job.cancel();
  }
}
