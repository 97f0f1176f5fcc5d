import { utf8Decode, utf8Encode } from '@reknit/base';
import { createAuthUserAddRequest, encodeAuthRoleAddRequest, encodeAuthUserAddRequest } from '@reknit/etcd-api';
import { type KeySpace, memoryPagesHome, openKeySpace } from '@reknit/mvcc';
import { afterEach, expect, test, vi } from 'vitest';
import { accessOf } from '../../src/auth/access.js';
import { applyAuth } from '../../src/auth/apply-auth.js';
import { CLUSTER, encodeCallerRequest } from '../../src/auth/caller.js';
import { AuthChange } from '../../src/auth/changes.js';
import { NO_AUTH } from '../../src/auth/record.js';

afterEach(() => void vi.restoreAllMocks());

function spaceWith(record: object): KeySpace {
  const space = openKeySpace(memoryPagesHome(), { branch: 'b' });
  space.configure(utf8Encode(JSON.stringify(record)));
  return space;
}

const change = (space: KeySpace, operation: number, request: Uint8Array): void =>
  expect(applyAuth(space, encodeCallerRequest({ operation, caller: CLUSTER, request }), 1)).toEqual({ kind: 'auth' });
const addUser = (space: KeySpace, name: string, noPassword = false): void =>
  change(space, AuthChange.userAdd, encodeAuthUserAddRequest(createAuthUserAddRequest({ name, options: { noPassword } })));
const changeRole = (space: KeySpace, operation: number, name: string): void =>
  change(space, operation, encodeAuthRoleAddRequest({ name }));

test('a change among thousands of users encodes only what has changed, and parses nothing', () => {
  const users = Array.from({ length: 3000 }, (_, at) => ({ name: `u${10_000 + at}`, hash: 'h', passwordRevision: 1, roles: [] }));
  const space = spaceWith({ auth: { ...NO_AUTH, users } });
  addUser(space, 'first');
  accessOf(space);
  const [encoded, parsed] = [vi.spyOn(JSON, 'stringify'), vi.spyOn(JSON, 'parse')];
  addUser(space, 'second');
  changeRole(space, AuthChange.roleAdd, 'r');
  changeRole(space, AuthChange.roleDelete, 'r');
  expect(accessOf(space).users.size).toBe(3002);
  expect(parsed.mock.calls.length).toBe(0);
  expect(encoded.mock.results.reduce((sum, { value }) => sum + value.length, 0)).toBeLessThan(1000);
});

test.each([{}, { alarms: [{ member: 'a', kind: 'nospace' }] }])('beside %j the stored bytes are plain JSON', (others) => {
  const space = spaceWith(others);
  addUser(space, 'quote " and \u00e9');
  addUser(space, 'without a password', true);
  changeRole(space, AuthChange.roleAdd, 'r');
  const { record } = accessOf(space);
  expect([record.users.length, record.roles.length]).toEqual([2, 1]);
  expect(utf8Decode(space.configuration)).toBe(JSON.stringify({ ...others, auth: record }));
});
