import { utf8Encode } from '@reknit/base';
import { createUser, decodeAuthUserAddRequest, decodeAuthUserChangePasswordRequest } from '@reknit/etcd-api';
import { NO_AUTH } from '@reknit/etcd-snapshot';
import { expect, test } from 'vitest';
import { planUserChanges } from '../src/move/user-changes.js';

test('a new user is added with a random password and then given the hash, which etcd ignores when it adds a user', () => {
  const users = [createUser({ name: utf8Encode('ada'), password: utf8Encode('hash') })];
  const { calls } = planUserChanges({ ...NO_AUTH, users }, { auth: NO_AUTH, takesHashes: true, self: undefined });
  expect(calls.map(({ method }) => method)).toEqual(['UserAdd', 'UserChangePassword']);
  expect(decodeAuthUserAddRequest(calls[0].message).password).toHaveLength(48);
  expect(decodeAuthUserChangePasswordRequest(calls[1].message).hashedPassword).toBe(btoa('hash'));
});
