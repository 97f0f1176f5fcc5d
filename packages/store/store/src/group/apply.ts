// The deterministic step from a log entry to the key space. Total: whatever a decided entry holds, every replica does the
// same with it and goes on; a request that no version of ours would have proposed changes nothing.

import { MalformedBytesError, unreachable } from '@reknit/base';
import { decodeCompactionRequest, decodeDeleteRangeRequest, decodePutRequest, decodeTxnRequest } from '@reknit/etcd-api';
import type {
  AppliedTxn,
  DeleteRangeRequest,
  DeleteRangeResult,
  Job,
  KeySpace,
  MvccError,
  Outcome,
  PutRequest,
  PutResult,
  TxnResults,
} from '@reknit/mvcc';
import { type AuthResult, applyAuth, checkWrite, type Refused, refused } from '../auth/apply-auth.js';
import { decodeCallerRequest } from '../auth/caller.js';
import { groupRecordOf, writeGroupRecord } from '../configuration/group-record.js';
import { type Configuration, decodeEntry } from '../configuration/record.js';
import { type AlarmResult, applyAlarm } from './alarms.js';
import { applyFill, type FillResult } from './apply-fill.js';
import { applyGrant, type DecidedAt, expiry, type LeaseEnd, type LeaseResult, revocation } from './apply-lease.js';
import { type Envelope, HEADER_BYTES, Operation } from './envelope.js';
import { PlainPut } from './plain-put.js';

export type ApplyResult =
  | { readonly kind: 'put'; readonly outcome: Outcome<PutResult> }
  | { readonly kind: 'delete'; readonly outcome: Outcome<DeleteRangeResult> }
  | { readonly kind: 'txn'; readonly outcome: Outcome<AppliedTxn> }
  /** `previous` is the compact revision before it. */
  | { readonly kind: 'compact'; readonly previous: number; readonly outcome: Outcome<undefined> }
  | LeaseResult
  | ConfigurationResult
  | AlarmResult
  | AuthResult
  | FillResult
  | { readonly kind: 'malformed' };

/** An entry that touches many keys. Its job must finish before anything else is applied. */
export interface UnfinishedEntry {
  readonly kind: 'unfinished';
  readonly job: Job<ApplyResult>;
}

export type Applied = ApplyResult | Refused | UnfinishedEntry;

const plainPut = new PlainPut();

const PUT_APPLIED: ApplyResult = { kind: 'put', outcome: { ok: true, value: { prevKv: undefined } } };
const MALFORMED: ApplyResult = { kind: 'malformed' };

/** @param results 'unread' if nobody waits for them */
export function applyEnvelope(space: KeySpace, envelope: Envelope, results: TxnResults, at: DecidedAt): Applied {
  try {
    const { operation } = envelope;
    if (operation === Operation.put) return putApplied(space.put(readPut(envelope.payload, HEADER_BYTES)));
    return execute(space, operation, envelope.request, results, at);
  } catch (error) {
    if (error instanceof MalformedBytesError) return MALFORMED;
    throw error;
  }
}

function execute(space: KeySpace, operation: Operation, request: Uint8Array, results: TxnResults, at: DecidedAt): Applied {
  switch (operation) {
    case Operation.put:
      return putApplied(space.put(readPut(request, 0)));
    case Operation.deleteRange:
      return begun(space.deletionJob(readDeletion(request, results)), deletion);
    case Operation.txn:
      return begun(space.txnJob(decodeTxnRequest(request), results), transaction);
    case Operation.compact:
      return compaction(space, decodeCompactionRequest(request).revision);
    case Operation.leaseGrant:
      return applyGrant(space, request, at);
    case Operation.leaseRevoke:
      return leaseEnd(revocation(space, request));
    case Operation.leaseExpiry:
      return leaseEnd(expiry(space, request, at));
    case Operation.configure:
      return applyConfiguration(space, request);
    case Operation.alarm:
      return applyAlarm(space, request);
    case Operation.auth:
      return applyAuth(space, request, at.index);
    case Operation.withCaller:
      return executeIfPermitted(space, request, results, at);
    case Operation.fill:
      return applyFill(space, request, at);
    default:
      return unreachable(operation);
  }
}

function executeIfPermitted(space: KeySpace, bytes: Uint8Array, results: TxnResults, at: DecidedAt): Applied {
  const write = decodeCallerRequest(bytes);
  const failure = checkWrite(space, write);
  // `checkWrite` has thrown unless the operation is one of a client.
  return failure === undefined ? execute(space, write.operation as Operation, write.request, results, at) : refused(failure);
}

const readPut = (bytes: Uint8Array, from: number): PutRequest =>
  plainPut.read(bytes, from) ? plainPut : decodePutRequest(bytes.subarray(from));

/** Only the member that answers loads the previous values. */
function readDeletion(bytes: Uint8Array, results: TxnResults): DeleteRangeRequest {
  const request = decodeDeleteRangeRequest(bytes);
  return results === 'read' ? request : { ...request, prevKv: false };
}

function compaction(space: KeySpace, revision: number): ApplyResult {
  const previous = space.compactRevision;
  return { kind: 'compact', previous, outcome: space.compact(revision) };
}

const transaction = (outcome: Outcome<AppliedTxn>): ApplyResult => ({ kind: 'txn', outcome });

const deletion = (outcome: Outcome<DeleteRangeResult>): ApplyResult => ({ kind: 'delete', outcome });

const leaseEnd = ({ change, id, job }: LeaseEnd): Applied => begun(job, (outcome) => ({ kind: 'lease', change, id, outcome }));

function begun<T>(job: Job<T>, result: (of: T) => ApplyResult): Applied {
  const first = job.step();
  if (first !== undefined) return result(first);
  const step = (): ApplyResult | undefined => {
    const last = job.step();
    return last === undefined ? undefined : result(last);
  };
  return { kind: 'unfinished', job: { step, cancel: () => job.cancel() } };
}

/** The usual result is made once. */
const putApplied = (outcome: Outcome<PutResult>): ApplyResult =>
  outcome.ok && outcome.value.prevKv === undefined ? PUT_APPLIED : { kind: 'put', outcome };

/** Returns undefined if the operation succeeded. */
export function refusal(result: ApplyResult): MvccError | 'malformed' | undefined {
  if (result.kind === 'malformed') return 'malformed';
  return !('outcome' in result) || result.outcome.ok ? undefined : result.outcome.error;
}

// A configuration entry is a compare-and-set on the record's version.

interface ConfigurationResult {
  readonly kind: 'configuration';
  /** It is undefined if the record had changed since the entry was proposed. */
  readonly taken: Configuration | undefined;
}

const OVERTAKEN: ConfigurationResult = { kind: 'configuration', taken: undefined };

/** Throws MalformedBytesError. */
function applyConfiguration(space: KeySpace, request: Uint8Array): ConfigurationResult {
  const { expected, next } = decodeEntry(request);
  const record = groupRecordOf(space);
  if (expected !== (record.configuration?.version ?? 0)) return OVERTAKEN;
  writeGroupRecord(space, { ...record, configuration: next });
  return { kind: 'configuration', taken: next };
}
