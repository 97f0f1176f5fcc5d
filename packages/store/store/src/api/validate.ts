// Everything about a request that can be judged without the state is judged here, before it is proposed, in etcd's order and
// with etcd's texts; so applying an entry can only meet what depends on the state.
import { toBinaryString } from '@reknit/base';
import type { Compare, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest } from '@reknit/etcd-api';
import type { Failure } from '@reknit/grpc';
import { EtcdErrors } from '../errors.js';
import { writesKeyTwice } from './write-sets.js';

const SORT_ORDER_MAX = 2;
const SORT_TARGET_MAX = 4;
/** A flat transaction scans a key at most three times for each allowed operation. Nesting would allow a thousand times as often. */
const SCANS_PER_OPERATION = 8;
/** Keys are strings of bytes, so this character is greater than all of theirs. */
const BEYOND_ALL_KEYS = '\u0100';

export function checkRange(request: RangeRequest): Failure | undefined {
  if (request.key.length === 0) return EtcdErrors.emptyKey;
  const known = inRange(request.sortOrder, SORT_ORDER_MAX) && inRange(request.sortTarget, SORT_TARGET_MAX);
  return known ? undefined : EtcdErrors.invalidSort;
}

export function checkPut(request: PutRequest): Failure | undefined {
  if (request.key.length === 0) return EtcdErrors.emptyKey;
  if (request.ignoreValue && request.value.length !== 0) return EtcdErrors.valueProvided;
  if (request.ignoreLease && request.lease !== 0n) return EtcdErrors.leaseProvided;
  return undefined;
}

export const checkDeleteRange = (request: DeleteRangeRequest): Failure | undefined =>
  request.key.length === 0 ? EtcdErrors.emptyKey : undefined;

export function checkTxn(request: TxnRequest, operationsMax: number): Failure | undefined {
  const failure = checkOperations(request, operationsMax);
  if (failure !== undefined) return failure;
  if (overlapMoreThan(scansOf(request, []), SCANS_PER_OPERATION * operationsMax)) return EtcdErrors.tooManyOperations;
  return writesKeyTwice(request) ? EtcdErrors.duplicateKey : undefined;
}

const inRange = (value: number, max: number): boolean => value >= 0 && value <= max;

function checkOperations(request: TxnRequest, operationsMax: number): Failure | undefined {
  const most = Math.max(request.compare.length, request.success.length, request.failure.length);
  if (most > operationsMax) return EtcdErrors.tooManyOperations;
  if (request.compare.some((compare: Compare) => compare.key.length === 0)) return EtcdErrors.emptyKey;
  for (const operations of [request.success, request.failure]) {
    for (const operation of operations) {
      const failure = checkOperation(operation, operationsMax - most);
      if (failure !== undefined) return failure;
    }
  }
  return undefined;
}

function checkOperation(operation: RequestOp, operationsLeft: number): Failure | undefined {
  if (operation.requestRange !== undefined) return checkRange(operation.requestRange);
  if (operation.requestPut !== undefined) return checkPut(operation.requestPut);
  if (operation.requestDeleteRange !== undefined) return checkDeleteRange(operation.requestDeleteRange);
  if (operation.requestTxn !== undefined) return checkOperations(operation.requestTxn, operationsLeft);
  return EtcdErrors.keyNotFound;
}

type Scan = Pick<Compare, 'key' | 'rangeEnd'>;

/** Collects the comparisons and deletions of whole ranges. Each one may scan every key, and later entries wait for all of them. */
function scansOf({ compare, success, failure }: TxnRequest, scans: Scan[]): readonly Scan[] {
  for (const scan of compare) if (scan.rangeEnd.length > 0) scans.push(scan);
  for (const { requestDeleteRange, requestTxn } of [...success, ...failure]) {
    if (requestTxn !== undefined) scansOf(requestTxn, scans);
    else if (requestDeleteRange !== undefined && requestDeleteRange.rangeEnd.length > 0) scans.push(requestDeleteRange);
  }
  return scans;
}

/** Tells whether more than `most` of the ranges have a key in common. */
function overlapMoreThan(scans: readonly Scan[], most: number): boolean {
  if (scans.length <= most) return false;
  const ranges = scans
    .map(({ key, rangeEnd }) => ({ from: toBinaryString(key), to: toBinaryString(rangeEnd) }))
    .map(({ from, to }) => ({ from, to: to === '\0' ? BEYOND_ALL_KEYS : to }))
    .filter(({ from, to }) => from < to);
  const starts = ranges.map(({ from }) => from).sort();
  const ends = ranges.map(({ to }) => to).sort();
  return starts.some((start, at) => at >= most && start < ends[at - most]!);
}
