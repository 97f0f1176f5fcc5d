// The calls of etcd's KV service.

import {
  type CompactionResponse,
  createCompactionRequest,
  type DeleteRangeResponse,
  decodeCompactionResponse,
  decodeDeleteRangeResponse,
  decodePutResponse,
  decodeRangeResponse,
  decodeTxnResponse,
  encodeCompactionRequest,
  encodeDeleteRangeRequest,
  encodePutRequest,
  encodeRangeRequest,
  encodeTxnRequest,
  type PutResponse,
  type RangeResponse,
  type TxnRequest,
  type TxnResponse,
} from '@reknit/etcd-api';
import type { Caller, CallOptions, Operation } from './caller.js';
import {
  type DeleteRangeInput,
  type PutInput,
  type RangeInput,
  type TxnInput,
  toDeleteRange,
  toPut,
  toRange,
  toTxn,
} from './inputs.js';
import { CALL_OPTIONS, warnOfUnknown } from './unknown-options.js';

export interface ReadOptions extends CallOptions {
  /** The default is true. If it is false, the member answers without a quorum, and its data may be stale. */
  readonly linearizable?: boolean | undefined;
}

export interface KvClient {
  /**
   * Reads one key, a range or a prefix; linearizable unless told otherwise.
   *
   * @example
   * ```ts
   * import { startCluster } from 'reknit';
   *
   * await using cluster = await startCluster({ nodes: 1 });
   * const { kv } = cluster.client();
   * await kv.put({ key: 'fruit/apple', value: 'green' });
   * const { kvs } = await kv.range({ key: 'fruit/', prefix: true });
   * console.log(kvs.length);
   * ```
   */
  range(input: RangeInput, options?: ReadOptions): Promise<RangeResponse>;
  /**
   * Writes one key. A failed one says by its `outcome` whether it may have been written.
   *
   * @example
   * ```ts
   * import { startCluster } from 'reknit';
   *
   * await using cluster = await startCluster({ nodes: 1 });
   * const { header } = await cluster.client().kv.put({ key: 'name', value: 'reknit' });
   * console.log('written at revision', header?.revision);
   * ```
   */
  put(input: PutInput, options?: CallOptions): Promise<PutResponse>;
  /**
   * Deletes one key, a range or a prefix.
   *
   * @example
   * ```ts
   * import { startCluster } from 'reknit';
   *
   * await using cluster = await startCluster({ nodes: 1 });
   * const { deleted } = await cluster.client().kv.deleteRange({ key: 'fruit/', prefix: true });
   * console.log(deleted, 'keys are gone');
   * ```
   */
  deleteRange(input: DeleteRangeInput, options?: CallOptions): Promise<DeleteRangeResponse>;
  /**
   * Compares, then does one of two lists of operations, as one revision. See `compare`.
   *
   * @example
   * ```ts
   * import { compare, startCluster } from 'reknit';
   *
   * await using cluster = await startCluster({ nodes: 1 });
   * const { kv } = cluster.client();
   * const { succeeded } = await kv.txn({
   *   compare: [compare.absent('owner')],
   *   success: [{ put: { key: 'owner', value: 'me' } }],
   *   failure: [{ range: { key: 'owner' } }],
   * });
   * console.log(succeeded ? 'mine' : 'taken');
   * ```
   */
  txn(input: TxnInput, options?: CallOptions): Promise<TxnResponse>;
  /**
   * Drops the history before a revision; what is current stays.
   * @param options.physical answer only when it is removed from the disk too
   *
   * @example
   * ```ts
   * import { startCluster } from 'reknit';
   *
   * await using cluster = await startCluster({ nodes: 1 });
   * const { kv } = cluster.client();
   * const { header } = await kv.put({ key: 'k', value: 'newest' });
   * await kv.compact(header?.revision ?? 1);
   * ```
   */
  compact(revision: number, options?: CallOptions & { readonly physical?: boolean }): Promise<CompactionResponse>;
}

const read = (path: string): Operation => ({ path, effect: 'read' });
const write = (path: string): Operation => ({ path, effect: 'write' });

const RANGE = read('/etcdserverpb.KV/Range');
const PUT = write('/etcdserverpb.KV/Put');
const DELETE_RANGE = write('/etcdserverpb.KV/DeleteRange');
const TXN = write('/etcdserverpb.KV/Txn');
const TXN_OF_READS = read(TXN.path);
const COMPACT = write('/etcdserverpb.KV/Compact');

const READ_OPTIONS = ['linearizable', ...CALL_OPTIONS];
const RANGE_FIELDS = [...Object.keys(toRange({ key: '' })), 'prefix'];
const PUT_FIELDS = Object.keys(toPut({ key: '' }));
const DELETE_FIELDS = [...Object.keys(toDeleteRange({ key: '' })), 'prefix'];
const TXN_FIELDS = Object.keys(toTxn({}));

export function kvClient(caller: Caller): KvClient {
  return {
    async range(input, { linearizable, ...options } = {}) {
      warnOfUnknown('a read', options, READ_OPTIONS);
      warnOfUnknown('kv.range', input, RANGE_FIELDS);
      const serializable = linearizable === undefined ? (input.serializable ?? false) : !linearizable;
      const request = toRange({ ...input, serializable });
      // Any replica answers a serializable read, so those stay spread over the members.
      const key = serializable ? undefined : request.key;
      return decodeRangeResponse(await caller.callLeader(key, RANGE, encodeRangeRequest(request), options));
    },
    async put(input, options = {}) {
      warnOfUnknown('kv.put', input, PUT_FIELDS);
      const request = toPut(input);
      return decodePutResponse(await caller.callLeader(request.key, PUT, encodePutRequest(request), options));
    },
    async deleteRange(input, options = {}) {
      warnOfUnknown('kv.deleteRange', input, DELETE_FIELDS);
      const request = toDeleteRange(input);
      return decodeDeleteRangeResponse(
        await caller.callLeader(request.key, DELETE_RANGE, encodeDeleteRangeRequest(request), options),
      );
    },
    async txn(input, options = {}) {
      warnOfUnknown('kv.txn', input, TXN_FIELDS);
      const operation = onlyReads(input) ? TXN_OF_READS : TXN;
      const request = toTxn(input);
      return decodeTxnResponse(await caller.callLeader(firstKeyOf(request), operation, encodeTxnRequest(request), options));
    },
    async compact(revision, { physical = false, ...options } = {}) {
      const request = createCompactionRequest({ revision, physical });
      return decodeCompactionResponse(await caller.call(COMPACT, encodeCompactionRequest(request), options));
    },
  };
}

/** All keys of a transaction share a shard. */
const firstKeyOf = ({ compare, success: [first] }: TxnRequest): Uint8Array | undefined =>
  (compare[0] ?? first?.requestPut ?? first?.requestRange ?? first?.requestDeleteRange)?.key;

const onlyReads = ({ success = [], failure = [] }: TxnInput): boolean =>
  [...success, ...failure].every((operation) => 'range' in operation || ('txn' in operation && onlyReads(operation.txn)));
