import { createPutRequest, createRequestOp, createTxnRequest } from '@reknit/etcd-api';
import { memoryPagesHome, openKeySpace } from '@reknit/mvcc';
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { Access } from '../../src/auth/access.js';
import { AuthErrors } from '../../src/auth/errors.js';
import { authRecordOf } from '../../src/auth/record-text.js';
import { bytes } from '../support/etcd-calls.js';

const READ_AND_WRITE = 2;

test('a transaction has each of its leases checked, and only once', () => {
  const permissions = [{ type: READ_AND_WRITE, key: 'a', rangeEnd: 'b' }];
  const access = new Access(
    authRecordOf({ enabled: true, users: [{ name: 'u', roles: ['r'] }], roles: [{ name: 'r', permissions }] }),
  );
  const get = vi.fn((id: bigint) => ({ keyCount: 1, attachedKeys: () => [id === 1n ? 'allowed' : 'forbidden'] }));
  const check = (...leases: bigint[]) => {
    const success = leases.map((lease) => createRequestOp({ requestPut: createPutRequest({ key: bytes('a'), lease }) }));
    return access.checkTxn({ kind: 'user', name: 'u', tokenRevision: 0 }, createTxnRequest({ success }), { get });
  };
  expect(check(1n, 1n, 1n)).toBeUndefined();
  expect(get).toHaveBeenCalledOnce();
  expect(check(1n, 1n, 2n)).toBe(AuthErrors.permissionDenied);
});

test('a lease may be used if all its keys may, and one permission for all of them spares the look at each', async () => {
  const permissions = [
    ['b', 'd'],
    ['e', 'f'],
  ].map(([key, rangeEnd]) => ({ type: READ_AND_WRITE, key, rangeEnd }));
  const access = new Access(
    authRecordOf({ enabled: true, users: [{ name: 'u', roles: ['r'] }], roles: [{ name: 'r', permissions }] }),
  );
  const puts = fc.array(fc.tuple(fc.constantFrom('a', 'b', 'bb', 'c', 'd', 'e', 'f'), fc.constantFrom(0n, 1n, 1n)));
  await fc.assert(
    fc.property(puts, (steps) => {
      const space = openKeySpace(memoryPagesHome(), { branch: 'b' });
      space.grantLease({ id: 1n, ttl: 10, index: 1 });
      for (const [key, lease] of steps) space.put(createPutRequest({ key: bytes(key), lease }));
      const lease = space.leases.get(1n)!;
      const isAllowed = lease.attachedKeys().every((key) => /^[bce]/.test(key));
      const looks = vi.spyOn(lease, 'attachedKeys');
      expect(access.checkLease({ kind: 'user', name: 'u', tokenRevision: 0 }, 'write', lease) === undefined).toBe(isAllowed);
      if (lease.keyCount > 1 && steps.every(([key]) => /^[bc]/.test(key))) expect(looks).not.toHaveBeenCalled();
    }),
  );
});
