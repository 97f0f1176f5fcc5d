import { createPutRequest, createRequestOp, createTxnRequest } from '@reknit/etcd-api';
import { expect, test, vi } from 'vitest';
import { Access } from '../../src/auth/access.js';
import { AuthErrors } from '../../src/auth/errors.js';
import { bytes } from '../support/etcd-calls.js';

const READ_AND_WRITE = 2;

test('a transaction has each of its leases checked, and only once', () => {
  const permissions = [{ type: READ_AND_WRITE, key: 'a', rangeEnd: 'b' }];
  const access = new Access({ enabled: true, users: [{ name: 'u', roles: ['r'] }], roles: [{ name: 'r', permissions }] });
  const get = vi.fn((id: bigint) => ({ keyCount: 1, attachedKeys: () => [id === 1n ? 'allowed' : 'forbidden'] }));
  const check = (...leases: bigint[]) => {
    const success = leases.map((lease) => createRequestOp({ requestPut: createPutRequest({ key: bytes('a'), lease }) }));
    return access.checkTxn({ kind: 'user', name: 'u', tokenRevision: 0 }, createTxnRequest({ success }), { get });
  };
  expect(check(1n, 1n, 1n)).toBeUndefined();
  expect(get).toHaveBeenCalledOnce();
  expect(check(1n, 1n, 2n)).toBe(AuthErrors.permissionDenied);
});
