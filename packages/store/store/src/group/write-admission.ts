// Decides which writes may be proposed when disk space is short. At first only writes that add data are refused, while deletes,
// compactions, revocations, alarms and member changes pass. The very last space is for the cluster itself: votes, a new leader's
// no-op, stop-signs and configuration entries must always fit, or a full disk would cost the quorum too.

import { MalformedBytesError } from '@reknit/base';
import { decodeTxnRequest, type RequestOp, type TxnRequest } from '@reknit/etcd-api';
import { decodeCallerRequest } from '../auth/caller.js';
import { HEADER_BYTES, Operation } from './envelope.js';

export type Admits = 'all' | 'essential' | 'nothing';

/** These operations are few and small, so they are always admitted. */
const CLUSTER_OPERATIONS: ReadonlySet<number | undefined> = new Set([Operation.configure, Operation.alarm]);

/** @param payload an envelope */
export function isAdmitted(payload: Uint8Array, admits: Admits): boolean {
  const operation = payload[1];
  if (admits === 'all' || CLUSTER_OPERATIONS.has(operation)) return true;
  return admits === 'essential' && !grows(operation, payload.subarray(HEADER_BYTES));
}

/** Tells whether the write in an envelope adds data. */
export const adds = (payload: Uint8Array): boolean => !isAdmitted(payload, 'essential');

/** Tells whether a request adds data, by the same rule as etcd. */
export function grows(operation: number | undefined, request: Uint8Array): boolean {
  if (operation === Operation.txn) return txnGrows(request);
  if (operation === Operation.withCaller) return wrappedGrows(request);
  return operation === Operation.put || operation === Operation.leaseGrant || operation === Operation.fill;
}

/** Returns the stricter of the two. */
export const narrower = (left: Admits, right: Admits): Admits =>
  left === 'nothing' || right === 'all' ? left : right === 'nothing' || left === 'all' ? right : left;

function wrappedGrows(bytes: Uint8Array): boolean {
  try {
    const { operation, request } = decodeCallerRequest(bytes);
    return operation !== Operation.withCaller && grows(operation, request);
  } catch (error) {
    if (error instanceof MalformedBytesError) return false;
    throw error;
  }
}

function txnGrows(request: Uint8Array): boolean {
  try {
    return hasPut(decodeTxnRequest(request));
  } catch (error) {
    if (error instanceof MalformedBytesError) return false;
    throw error;
  }
}

const hasPut = ({ success, failure }: TxnRequest): boolean => success.some(puts) || failure.some(puts);

const puts = ({ requestPut, requestTxn }: RequestOp): boolean =>
  requestPut !== undefined || (requestTxn !== undefined && hasPut(requestTxn));
