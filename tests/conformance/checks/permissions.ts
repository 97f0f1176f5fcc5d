import { expect } from 'vitest';
import type { Metadata } from '../client.js';
import { type Checks, FAR, invalid, outcome, type Probe, refused } from '../probe.js';
import { addUserWithRole, enableAuth, logIn, ROLE, USER } from './auth.js';

const DENIED = 'PERMISSION_DENIED etcdserver: permission denied';

/** Logs in a user who may read `r`, write `w`, do both with `a` up to `c` through two grants, and read from `x` on. */
async function limitedUser(t: Probe): Promise<Metadata> {
  await addUserWithRole(t);
  for (const [permType, name, range_end] of [
    ['READ', 'r', ''],
    ['WRITE', 'w', ''],
    ['READWRITE', 'a', t.key('b')],
    ['READWRITE', 'b', t.key('c')],
    ['READ', 'x', '\0'],
  ] as const) {
    await t.call('RoleGrantPermission', { name: ROLE, perm: { permType, key: t.key(name), range_end } });
  }
  await enableAuth(t);
  return await logIn(t);
}

/** A method, its request, and whether the limited user may make it. */
type Attempt = readonly [string, object, boolean];

export function permissionChecks({ wholeCluster: { check, since } }: Checks): void {
  const rule = (name: string, version: string, attempts: (t: Probe) => readonly Attempt[] | Promise<readonly Attempt[]>): void =>
    since(version).check(name, async (t) => {
      const user = await limitedUser(t);
      for (const [method, request, isAllowed] of await attempts(t)) {
        const answer = await outcome(t.call(method, request, user));
        expect(answer, `${method} ${JSON.stringify(request)}`).toBe(isAllowed ? 'OK' : DENIED);
      }
    });
  const at = (t: Probe, name: string, more = {}) => ({ key: t.key(name), ...more });
  const leaseOn = async (t: Probe, name: string): Promise<number | string> => {
    const lease = await t.lease();
    await t.put(name, 'v', { lease });
    return lease;
  };

  rule('a read needs READ, and a write needs WRITE', '3.4', (t) => [
    ['Range', at(t, 'r'), true],
    ['Range', at(t, 'w'), false],
    ['Range', at(t, 'r2'), false],
    ...['Put', 'DeleteRange'].flatMap((method): Attempt[] => [
      [method, at(t, 'w'), true],
      [method, at(t, 'r'), false],
    ]),
  ]);
  rule('a range must lie within the grants taken together', '3.4', (t) => [
    ['Range', at(t, 'a', { range_end: t.key('c') }), true],
    ['Range', at(t, 'a', { range_end: t.key('c0') }), false],
    ['Range', at(t, 'c'), false],
    ['DeleteRange', at(t, 'b', { range_end: t.key('d') }), false],
  ]);
  rule('a grant without an end covers every later key', '3.6', (t) => [
    ['Range', at(t, 'y', { range_end: '\0', count_only: true }), true],
    ['Range', at(t, 'a', { range_end: '\0', count_only: true }), false],
  ]);
  rule('the previous value needs READ too', '3.4', (t) =>
    ['Put', 'DeleteRange'].flatMap((method): Attempt[] => [
      [method, at(t, 'a', { prev_kv: true }), true],
      [method, at(t, 'w', { prev_kv: true }), false],
    ]),
  );
  rule('a transaction needs permission for its comparisons and for both branches', '3.4', (t) => [
    ['Txn', { compare: [at(t, 'r')], success: [{ request_put: at(t, 'w') }] }, true],
    ['Txn', { compare: [at(t, 'w')] }, false],
    ['Txn', { failure: [{ request_put: at(t, 'r') }] }, false],
  ]);
  rule('a nested transaction needs permission too', '3.6.14', (t) => [
    ['Txn', { success: [{ request_txn: { success: [{ request_put: at(t, 'w') }] } }] }, true],
    ['Txn', { success: [{ request_txn: { success: [{ request_put: at(t, 'r') }] } }] }, false],
  ]);
  rule('using or revoking a lease needs WRITE for all its keys', '3.4', async (t) => {
    const [own, foreign] = [await leaseOn(t, 'w'), await leaseOn(t, 'r')];
    return [
      ['Put', at(t, 'a', { lease: foreign }), false],
      ['Put', at(t, 'a', { lease: own }), true],
      ['LeaseRevoke', { ID: foreign }, false],
      ['LeaseRevoke', { ID: own }, true],
    ];
  });
  rule('seeing the keys of a lease, or listing it, needs READ for them', '3.6.14', async (t) => {
    const [readable, hidden] = [await leaseOn(t, 'r'), await leaseOn(t, 'w')];
    return [
      ['LeaseTimeToLive', { ID: readable, keys: true }, true],
      ['LeaseTimeToLive', { ID: hidden, keys: true }, false],
      ['LeaseTimeToLive', { ID: hidden }, true],
      ['LeaseLeases', {}, false],
    ];
  });
  rule('users see only themselves and their own roles', '3.4', () => [
    ['UserGet', { name: USER }, true],
    ['RoleGet', { role: ROLE }, true],
    ['UserGet', { name: 'root' }, false],
    ['RoleGet', { role: 'root' }, false],
  ]);
  const rootOnly = (requests: Record<string, object>) => () =>
    Object.entries(requests).map(([method, request]): Attempt => [method, request, false]);
  rule(
    'only root manages users and roles',
    '3.4',
    rootOnly({
      AuthEnable: {},
      AuthDisable: {},
      UserList: {},
      RoleList: {},
      UserAdd: { name: USER, password: 'new' },
      UserDelete: { name: USER },
      UserChangePassword: { name: USER, password: 'new' },
      UserGrantRole: { user: USER, role: 'root' },
      UserRevokeRole: { name: USER, role: ROLE },
      RoleAdd: { name: ROLE },
      RoleDelete: { role: ROLE },
      RoleGrantPermission: { name: ROLE, perm: { key: 'a' } },
      RoleRevokePermission: { role: ROLE, key: 'a' },
    }),
  );
  rule(
    'only root changes the members and maintains the store',
    '3.6.14',
    rootOnly({
      MemberAdd: { peerURLs: ['http://127.0.0.1:1'], isLearner: true },
      MemberRemove: { ID: FAR },
      MemberUpdate: { ID: FAR, peerURLs: ['http://127.0.0.1:1'] },
      MemberPromote: { ID: FAR },
      Compact: { revision: FAR },
      Defragment: {},
      Hash: {},
      HashKV: {},
      MoveLeader: { targetID: FAR },
      Downgrade: { action: 'VALIDATE', version: '3.1' },
      Alarm: { action: 'DEACTIVATE', memberID: FAR, alarm: 'NOSPACE' },
    }),
  );
  since('3.7').check('anyone may ask whether authentication is on', async (t) => {
    await limitedUser(t);
    expect(await t.call('AuthStatus', {}, {})).toMatchObject({ enabled: true });
    expect(await outcome(t.call('AuthStatus', {}, { token: 'wrong.1' }))).toBe('UNAUTHENTICATED etcdserver: invalid auth token');
  });
  since('3.6.14').check('the status, the members, the alarms and new leases need any user', async (t) => {
    const user = await limitedUser(t);
    const ID = Date.now();
    t.revokeAfterwards(ID);
    for (const [method, request] of Object.entries({ Status: {}, MemberList: {}, Alarm: {}, LeaseGrant: { ID, TTL: 60 } })) {
      expect(await outcome(t.call(method, request, {})), method).toBe(invalid('user name is empty'));
      await t.call(method, request, user);
    }
  });
  since('3.6.14').check('a keep-alive needs WRITE for the keys of the lease at each renewal', async (t) => {
    const stream = t.stream('LeaseKeepAlive', await limitedUser(t));
    const ID = await leaseOn(t, 'w');
    expect((await stream.send({ ID }).next()).TTL).toBe(600);
    await t.put('r', 'v', { lease: ID });
    await refused(stream.send({ ID }).next(), DENIED);
  });
  check('a watcher without READ is refused', async (t) => {
    const stream = t.stream('Watch', await limitedUser(t)).send({ create_request: at(t, 'w') });
    const cancel_reason = 'rpc error: code = PermissionDenied desc = etcdserver: permission denied';
    expect(await stream.next()).toMatchObject({ created: true, canceled: true, watch_id: -1, cancel_reason });
  });
  check('a revoked role ends reads at once, but not a watcher that exists', async (t) => {
    const user = await limitedUser(t);
    const stream = await t.watch(at(t, 'r'), user);
    await t.call('UserRevokeRole', { name: USER, role: ROLE });
    await refused(t.call('Range', at(t, 'r'), user), DENIED);
    await t.put('r');
    expect((await stream.next()).events).toHaveLength(1);
  });
  check('any user with the role root may do everything', async (t) => {
    const user = await limitedUser(t);
    await t.call('UserGrantRole', { user: USER, role: 'root' });
    await t.call('DeleteRange', t.all, user);
    await t.call('UserList', {}, user);
  });
}
