import { utf8Decode, utf8Encode } from '@reknit/base';
import { encodeAuthRoleAddRequest, encodeAuthUserGrantRoleRequest } from '@reknit/etcd-api';
import { type KeySpace, memoryPagesHome, openKeySpace, SortedMap } from '@reknit/mvcc';
import * as fc from 'fast-check';
import { afterEach, expect, test, vi } from 'vitest';
import { accessOf } from '../../src/auth/access.js';
import { applyAuth } from '../../src/auth/apply-auth.js';
import { CLUSTER, encodeCallerRequest } from '../../src/auth/caller.js';
import { AuthChange } from '../../src/auth/changes.js';
import { AuthErrors } from '../../src/auth/errors.js';
import { NamedList } from '../../src/auth/named-list.js';
import { authLength, authText } from '../../src/auth/record-text.js';
import { groupRecordOf, writeGroupRecord } from '../../src/configuration/group-record.js';
import { requestOf } from '../support/messages.js';

afterEach(() => void vi.restoreAllMocks());

function spaceWith(record: object): KeySpace {
  const space = openKeySpace(memoryPagesHome(), { branch: 'b' });
  space.configure(utf8Encode(JSON.stringify(record)));
  return space;
}

const change = (space: KeySpace, operation: number, request: Uint8Array): void =>
  expect(applyAuth(space, encodeCallerRequest({ operation, caller: CLUSTER, request }), 1)).toEqual({ kind: 'auth' });
const addUser = (space: KeySpace, name: string, noPassword = false): void =>
  change(space, AuthChange.userAdd, requestOf('Auth/UserAdd', { name, options: { noPassword } }));
const changeRole = (space: KeySpace, operation: number, name: string): void =>
  change(space, operation, encodeAuthRoleAddRequest({ name }));

const NO_USERS = { enabled: false, revision: 1, disabledRevision: 0, users: [], roles: [] };

test('a change among thousands of users looks at no other user, and a flush encodes all changes at once', async () => {
  const users = Array.from({ length: 3000 }, (_, at) => ({ name: `u${10_000 + at}`, hash: 'h', passwordRevision: 1, roles: [] }));
  const space = spaceWith({ auth: { ...NO_USERS, users } });
  const before = accessOf(space);
  const [encoded, parsed] = [vi.spyOn(JSON, 'stringify'), vi.spyOn(JSON, 'parse')];
  const [walks, inserts] = [vi.spyOn(SortedMap.prototype, 'cursor'), vi.spyOn(SortedMap.prototype, 'set')];
  const lists = vi.spyOn(NamedList.prototype, 'json');
  addUser(space, 'first');
  addUser(space, 'second');
  changeRole(space, AuthChange.roleAdd, 'r');
  writeGroupRecord(space, { ...groupRecordOf(space), alarms: [] });
  expect([before.users.size, before.users.has('first'), accessOf(space).users.size]).toEqual([3000, false, 3002]);
  expect([parsed, walks, inserts, lists].map(({ mock }) => mock.calls.length)).toEqual([0, 0, 3, 0]);
  expect(encoded.mock.results.reduce((sum, { value }) => sum + value.length, 0)).toBeLessThan(1000);

  for (const index of [1, 2]) {
    space.end({ branch: 'b', epoch: 1, index, round: 1 });
    await new Promise((flushed) => space.flush(flushed));
  }
  expect(lists.mock.contexts.map(({ size }) => size)).toEqual([3002, 1]);
});

test.each([{}, { alarms: [{ member: 'a', kind: 'nospace' }] }])('beside %j the stored bytes are plain JSON', (others) => {
  const space = spaceWith(others);
  addUser(space, 'without a password', true);
  addUser(space, 'quote " and \u00e9');
  changeRole(space, AuthChange.roleAdd, 'r');
  const users = [
    { name: 'quote " and \u00e9', hash: '', passwordRevision: 3, roles: [] },
    { name: 'without a password', passwordRevision: 2, roles: [] },
  ];
  const auth = { ...NO_USERS, revision: 4, users, roles: [{ name: 'r', permissions: [] }] };
  expect(utf8Decode(space.configuration)).toBe(JSON.stringify({ ...others, auth }));
});

test('after any changes the counted length is that of the text', async () => {
  const kinds = fc.constantFrom(
    AuthChange.roleAdd,
    AuthChange.roleDelete,
    AuthChange.userAdd,
    AuthChange.userDelete,
    AuthChange.userGrantRole,
  );
  const names = fc.constantFrom('a', '"', '\u00e9\u{1f511}');
  await fc.assert(
    fc.property(fc.array(fc.tuple(kinds, names, names), { minLength: 15 }), (steps) => {
      const space = spaceWith({});
      for (const [operation, name, role] of steps) {
        const request =
          operation === AuthChange.userGrantRole
            ? encodeAuthUserGrantRoleRequest({ user: name, role })
            : encodeAuthRoleAddRequest({ name });
        applyAuth(space, encodeCallerRequest({ operation, caller: CLUSTER, request }), 1);
        const { record } = accessOf(space);
        expect(authLength(record)).toBe(authText(record).length);
      }
    }),
  );
});

test('a record may have 2 MiB of JSON, and no more', () => {
  const bare = JSON.stringify({ ...NO_USERS, roles: [{ name: '', permissions: [] }] }).length;
  const add = (length: number) => {
    const request = encodeAuthRoleAddRequest({ name: 'r'.repeat(length - bare) });
    return applyAuth(spaceWith({}), encodeCallerRequest({ operation: AuthChange.roleAdd, caller: CLUSTER, request }), 1);
  };
  expect([add(2 ** 21), add(2 ** 21 + 1)]).toEqual([{ kind: 'auth' }, { kind: 'refused', failure: AuthErrors.tooLarge }]);
});
