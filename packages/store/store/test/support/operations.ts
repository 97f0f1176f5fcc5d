// The operations of transactions.
import {
  createDeleteRangeRequest,
  createPutRequest,
  createRangeRequest,
  createRequestOp,
  createTxnRequest,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  type TxnRequest,
} from '@reknit/etcd-api';
import { bytes } from './etcd-calls.js';

export const put = (key: string, value = '', more: Partial<PutRequest> = {}): RequestOp =>
  createRequestOp({ requestPut: createPutRequest({ key: bytes(key), value: bytes(value), ...more }) });
export const get = (key: string, more: Partial<RangeRequest> = {}): RequestOp =>
  createRequestOp({ requestRange: createRangeRequest({ key: bytes(key), ...more }) });
export const remove = (key: string, end = ''): RequestOp =>
  createRequestOp({ requestDeleteRange: createDeleteRangeRequest({ key: bytes(key), rangeEnd: bytes(end) }) });
export const nested = (request: Partial<TxnRequest>): RequestOp => createRequestOp({ requestTxn: createTxnRequest(request) });
