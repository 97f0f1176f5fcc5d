// The calls of the Auth service, tokens, and the queue of log-ins.
import { expect, it } from 'vitest';
import type { JwtSigner } from '../../src/index.js';
import { AuthClient, clusterWithUsers, keys, outcomeOf } from '../support/auth-calls.js';
import { TestCluster } from '../support/test-cluster.js';

const WRONG = 'authentication failed, invalid user ID or password';

it('counts changes in the auth revision, and leaves the keys and their revision alone', () => {
  const client = new AuthClient(new TestCluster(1).started());
  const status = (as = client): unknown => as.must('Auth/AuthStatus');
  expect(status()).toMatchObject({ enabled: false, authRevision: 1 });
  expect(client.try('Auth/Authenticate', { name: 'root' })).toBe('authentication is not enabled');
  expect(client.with({ token: 'ignored' }).try('KV/Range', keys('a'))).toBe('ok');
  expect(client.try('Auth/AuthEnable')).toBe('root user does not exist');
  client.must('Auth/UserAdd', { name: 'root', password: "root's password" });
  expect(client.try('Auth/AuthEnable')).toBe('root user does not have root role');
  for (const _ of [1, 2]) client.must('Auth/UserGrantRole', { user: 'root', role: 'root' });
  client.must('Auth/AuthEnable');
  const root = client.logIn('root');
  expect(status(root)).toMatchObject({ enabled: true, authRevision: 3 });
  expect(root.must('KV/Range', keys('\0', '\0'))).toMatchObject({ count: 0, header: { revision: 1 } });
  root.must('Auth/AuthDisable');
  expect(status()).toMatchObject({ enabled: false, authRevision: 4 });
  client.must('Auth/AuthEnable');
  expect(root.try('Auth/AuthStatus')).toBe('invalid auth token');
  expect(status()).toMatchObject({ enabled: true });
});

it('refuses wrong changes with etcd’s texts', () => {
  const { root } = clusterWithUsers();
  const perm = (key: string, end?: string) => ({ permType: 0, ...keys(key, end) });
  const cases: readonly [string, object, string][] = [
    ['UserAdd', {}, 'user name is empty'],
    ['UserAdd', { name: 'alice' }, 'user name already exists'],
    ['UserAdd', { name: 'bob', password: 'é'.repeat(37) }, 'bcrypt: password length exceeds 72 bytes'],
    ['UserGet', { name: '__proto__' }, 'user name not found'],
    ['UserDelete', { name: 'root' }, 'invalid auth management'],
    ['UserChangePassword', { name: 'bob', password: 'x' }, 'user name not found'],
    ['UserGrantRole', { user: 'alice', role: 'none' }, 'role name not found'],
    ['UserRevokeRole', { name: 'root', role: 'root' }, 'invalid auth management'],
    ['UserRevokeRole', { name: 'alice', role: 'root' }, 'role is not granted to the user'],
    ['RoleAdd', {}, 'role name is empty'],
    ['RoleAdd', { name: 'app' }, 'role name already exists'],
    ['RoleDelete', { role: 'root' }, 'invalid auth management'],
    ['RoleGrantPermission', { name: 'app' }, 'permission not given'],
    ['RoleGrantPermission', { name: 'app', perm: perm('b', 'a') }, 'invalid auth management'],
    ['RoleRevokePermission', { role: 'app', ...keys('app/') }, 'permission is not granted to the role'],
  ];
  for (const [method, request, text] of cases) expect(root.try(`Auth/${method}`, request), method).toBe(text);
});

it('shows users their own records only, and removes a deleted role from them', () => {
  const { root, alice } = clusterWithUsers();
  root.permit('app', 'READ', 'app/', 'app0');
  expect(alice.must('Auth/RoleGet', { role: 'app' })).toMatchObject({
    perm: [{ permType: 0 }, { permType: 0 }, { permType: 1 }],
  });
  for (const method of ['UserGet', 'RoleGet', 'UserList', 'RoleList', 'UserChangePassword', 'AuthDisable'])
    expect(alice.try(`Auth/${method}`, { name: 'root', role: 'root' }), method).toBe('permission denied');
  root.must('Auth/RoleDelete', { role: 'app' });
  expect(alice.must('Auth/UserGet', { name: 'alice' })).toMatchObject({ roles: [] });
  expect(root.must('Auth/UserList')).toMatchObject({ users: ['alice', 'root'] });
});

it('ends a simple token with the password, with the user, and after a time without use', () => {
  const { cluster, nobody, root, alice } = clusterWithUsers(1, { tokens: { kind: 'simple', ttl: 2000 } });
  const read = (client: AuthClient): string => client.try('KV/Range', keys('app/a'));
  expect(alice.metadata.token).toMatch(/^[a-zA-Z]{16}\.\d+$/);
  expect(read(nobody.with({ authorization: `Bearer ${alice.metadata.token}` }))).toBe('ok');
  root.must('Auth/UserChangePassword', { name: 'alice', password: 'new' });
  expect(read(alice)).toBe('invalid auth token');
  const again = nobody.logIn('alice', 'new');
  root.must('Auth/UserDelete', { name: 'alice' });
  root.addUser('alice', 'app');
  expect(read(again)).toBe('invalid auth token');
  for (const [wait, outcome] of [
    [1500, 'ok'],
    [1500, 'ok'],
    [2100, 'invalid auth token'],
  ] as const) {
    cluster.run(wait);
    expect(read(root)).toBe(outcome);
  }
});

it('gives no token for a password that was changed while it was checked', () => {
  const { cluster, nobody, root } = clusterWithUsers();
  const login = nobody.begin('Auth/Authenticate', { name: 'alice', password: "alice's password" });
  cluster.run(10);
  root.must('Auth/UserChangePassword', { name: 'alice', hashedPassword: btoa('another hash') });
  expect(login.settled).toBe(false);
  expect(outcomeOf(cluster.settle(login))).toBe(WRONG);
});

it('outdates a JWT for keys by any change, and ends it at its time', () => {
  const signer: JwtSigner = { sign: (claims) => JSON.stringify(claims), verify: (token) => JSON.parse(token) };
  const { cluster, nobody, root, alice } = clusterWithUsers(1, { tokens: { kind: 'jwt', ttl: 5000, signer } });
  expect(alice.try('KV/Put', keys('app/a'))).toBe('ok');
  root.must('Auth/RoleAdd', { name: 'more' });
  for (const method of ['KV/Put', 'KV/Range']) expect(alice.try(method, keys('app/a'))).toBe('revision of auth store is old');
  expect(root.try('Auth/RoleList')).toBe('ok');
  expect(nobody.logIn('alice').try('KV/Put', keys('app/a'))).toBe('ok');
  cluster.run(5000);
  expect(root.try('Auth/RoleList')).toBe('invalid auth token');
});

it('lets others log in during ten thousand failed log-ins, and logs neither passwords nor tokens', () => {
  const { cluster, nobody, alice } = clusterWithUsers();
  const logIn = (name: string, password: string, peer: string) => nobody.begin('Auth/Authenticate', { name, password }, { peer });
  const flood = Array.from({ length: 10_000 }, (_, at) => logIn('root', 'a guess', `10.0.0.1:${1000 + (at % 4)}`));
  cluster.run(10);
  const others = [
    logIn('root', "root's password", '10.0.0.2:1'),
    logIn('alice', "alice's password", '10.0.0.1:1'),
    logIn('root', "root's password", '10.0.0.1:2'),
  ];
  cluster.until(() => others.every(({ settled }) => settled), 'the others are logged in');
  expect(others.map(outcomeOf)).toEqual(['ok', 'ok', 'ok']);
  const outcomes = flood.filter(({ settled }) => settled).map(outcomeOf);
  expect(outcomes.filter((outcome) => outcome === WRONG).length).toBeLessThan(8);
  expect(outcomes.filter((outcome) => outcome === 'too many requests').length).toBeGreaterThan(8900);
  expect(nobody.member.lines.filter(({ message }) => message.startsWith('a log-in failed'))).toHaveLength(1);
  const logged = JSON.stringify(nobody.member.lines);
  for (const secret of ['a guess', "'s password", alice.metadata.token!]) expect(logged).not.toContain(secret);
});
