import {
  createCompare,
  createPutRequest,
  createRangeRequest,
  createRequestOp,
  createTxnRequest,
  type RequestOp,
  type TxnRequest,
} from '@reknit/etcd-api';
import { describe, expect, it } from 'vitest';
import { checkPut, checkRange, checkTxn } from '../../src/api/validate.js';
import { EtcdErrors } from '../../src/errors.js';
import { bytes } from '../support/etcd-calls.js';
import { put, remove } from '../support/operations.js';

const nested = (success: RequestOp[], failure: RequestOp[] = []): RequestOp =>
  createRequestOp({ requestTxn: createTxnRequest({ success, failure }) });
const txn = (success: RequestOp[], failure: RequestOp[] = []): TxnRequest => createTxnRequest({ success, failure });

describe('requests are judged before they are proposed', () => {
  it('a transaction may nest more deletions than a call can take arguments', () => {
    const tree = (depth: number): RequestOp[] => Array(22).fill(depth === 0 ? remove('a') : nested(tree(depth - 1)));
    expect(checkTxn(txn([nested(tree(3))]), 128)).toBeUndefined();
  });

  it('nesting does not multiply the ranges that a transaction may scan', () => {
    const deleting = (groups: number): TxnRequest => txn(Array(groups).fill(nested(Array(64).fill(remove('a', 'b')))));
    expect(checkTxn(deleting(16), 128)).toBeUndefined();
    expect(checkTxn(deleting(17), 128)).toBe(EtcdErrors.tooManyOperations);
  });

  it('any number of ranges may be scanned if they do not overlap', () => {
    const deleting = (end: (at: number) => string): TxnRequest => {
      const ranges = Array.from({ length: 64 * 20 }, (_, at) => remove(`${10_000 + at}`, end(at)));
      return txn(Array.from({ length: 20 }, (_, group) => nested(ranges.slice(64 * group, 64 * group + 64))));
    };
    expect(
      checkTxn(
        deleting((at) => `${10_001 + at}`),
        128,
      ),
    ).toBeUndefined();
    expect(
      checkTxn(
        deleting((at) => `${11_024 + at}`),
        128,
      ),
    ).toBeUndefined();
    expect(
      checkTxn(
        deleting((at) => `${11_025 + at}`),
        128,
      ),
    ).toBe(EtcdErrors.tooManyOperations);
    expect(
      checkTxn(
        deleting(() => '\0'),
        128,
      ),
    ).toBe(EtcdErrors.tooManyOperations);
  });

  it('one clash is found among tens of thousands of deletions and puts', () => {
    const many = (make: (name: string) => RequestOp, prefix: string, depth = 2): RequestOp =>
      nested(
        Array.from({ length: 35 }, (_, at) => (depth === 0 ? make(`${prefix}/${at}`) : many(make, `${prefix}/${at}`, depth - 1))),
      );
    expect(checkTxn(txn([many(remove, 'd'), many(put, 'p')]), 128)).toBeUndefined();
    expect(checkTxn(txn([many(remove, 'd'), remove('p/7/8/9'), many(put, 'p')]), 128)).toBe(EtcdErrors.duplicateKey);
  });

  it('a key is needed', () => {
    expect(checkRange(createRangeRequest())).toBe(EtcdErrors.emptyKey);
    expect(checkPut(createPutRequest())).toBe(EtcdErrors.emptyKey);
    expect(checkTxn(createTxnRequest({ compare: [createCompare()] }), 128)).toBe(EtcdErrors.emptyKey);
    expect(checkTxn(txn([put('')]), 128)).toBe(EtcdErrors.emptyKey);
  });

  it('unknown sort orders and targets are refused', () => {
    expect(checkRange(createRangeRequest({ key: bytes('a'), sortOrder: 3 }))).toBe(EtcdErrors.invalidSort);
    expect(checkRange(createRangeRequest({ key: bytes('a'), sortTarget: 5 }))).toBe(EtcdErrors.invalidSort);
    expect(checkRange(createRangeRequest({ key: bytes('a'), sortTarget: 4, sortOrder: 2 }))).toBeUndefined();
  });

  it('ignore_value excludes a value, ignore_lease a lease', () => {
    expect(checkPut(createPutRequest({ key: bytes('a'), value: bytes('v'), ignoreValue: true }))).toBe(EtcdErrors.valueProvided);
    expect(checkPut(createPutRequest({ key: bytes('a'), lease: 1n, ignoreLease: true }))).toBe(EtcdErrors.leaseProvided);
  });

  it('operations are counted per list, nested ones against what is left', () => {
    const many = Array.from({ length: 3 }, (_, at) => put(`k${at}`));
    expect(checkTxn(txn(many), 3)).toBeUndefined();
    expect(checkTxn(txn(many), 2)).toBe(EtcdErrors.tooManyOperations);
    expect(checkTxn(txn([nested(many)]), 3)).toBe(EtcdErrors.tooManyOperations);
    expect(checkTxn(txn([nested(many)]), 4)).toBeUndefined();
  });

  it('an operation that says nothing is refused as etcd does', () => {
    expect(checkTxn(txn([createRequestOp()]), 128)).toBe(EtcdErrors.keyNotFound);
  });

  it('no key may be written twice on one path', () => {
    const duplicates = [
      txn([put('a'), put('a')]),
      txn([put('b'), remove('a', 'c')]),
      txn([remove('a', 'c'), put('b')]),
      txn([put('a'), nested([put('a')])]),
      txn([remove('a', 'c'), nested([], [put('b')])]),
      txn([nested([put('a')]), nested([put('a')])]),
      txn([put('a'), nested([remove('a')])]),
    ];
    for (const request of duplicates) expect(checkTxn(request, 128)).toBe(EtcdErrors.duplicateKey);
  });

  it('branches that exclude each other, and overlapping deletions, may share keys', () => {
    const fine = [
      txn([put('a')], [put('a')]),
      txn([nested([put('a')], [put('a')])]),
      txn([remove('a', 'c'), remove('b', 'd')]),
      txn([remove('a', 'b'), put('b')]),
      txn([remove('\0', '\0'), put('z')]),
      txn([nested([put('a')]), nested([remove('a')])]),
    ];
    for (const request of fine) expect(checkTxn(request, 128)).toBeUndefined();
  });
});
