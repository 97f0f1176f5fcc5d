import { expect } from 'vitest';
import type { Metadata } from '../client.js';
import { type Checks, invalid, outcome, type Probe, precondition, refused } from '../probe.js';

export const PASSWORD = 'conformance';
export const [USER, ROLE] = ['conformance-user', 'conformance-role'];
const BAD_LOGIN = invalid('authentication failed, invalid user ID or password');
const BAD_TOKEN = 'UNAUTHENTICATED etcdserver: invalid auth token';
const BAD_MANAGEMENT = invalid('invalid auth management');

/** If the user exists, this fails and leaves it alone. */
async function addUser(t: Probe, name: string, request: object = { password: PASSWORD }): Promise<void> {
  await t.call('UserAdd', { name, ...request });
  t.afterwards(() => outcome(t.call('UserDelete', { name })));
}

async function addRole(t: Probe, name: string): Promise<void> {
  await t.call('RoleAdd', { name });
  t.afterwards(() => outcome(t.call('RoleDelete', { role: name })));
}

export async function addUserWithRole(t: Probe, user = USER, role = ROLE): Promise<void> {
  await addUser(t, user);
  await addRole(t, role);
  await t.call('UserGrantRole', { user, role });
}

export async function logIn(t: Probe, name = USER, password = PASSWORD): Promise<Metadata> {
  return { token: (await t.call('Authenticate', { name, password }, {})).token };
}

/** Until the check ends, authentication is on, and the probe's calls are root's. */
export async function enableAuth(t: Probe): Promise<void> {
  await addUserWithRole(t, 'root', 'root');
  await t.call('AuthEnable');
  t.afterwards(async () => {
    t.metadata = {};
    if ((await outcome(t.call('UserList'))) !== 'OK') await t.call('AuthDisable', {}, await logIn(t, 'root'));
  });
  t.metadata = await logIn(t, 'root');
}

export function authChecks(checks: Checks): void {
  checks.check('nobody can log in while authentication is off', (t) =>
    refused(logIn(t), precondition('authentication is not enabled')),
  );
  managementChecks(checks.wholeCluster);
  sessionChecks(checks.wholeCluster);
}

function managementChecks({ check, since }: Checks): void {
  const permission = { permType: 'READ', key: 'a', range_end: 'c' };
  const grant = (t: Probe, perm: object) => t.call('RoleGrantPermission', { name: ROLE, perm });

  check('users and roles are listed until they are deleted, and a deleted role leaves its users', async (t) => {
    await addUserWithRole(t);
    await t.call('UserGrantRole', { user: USER, role: ROLE });
    expect((await t.call('UserGet', { name: USER })).roles).toEqual([ROLE]);
    expect((await t.call('UserList')).users).toContain(USER);
    expect((await t.call('RoleList')).roles).toContain(ROLE);
    await t.call('RoleDelete', { role: ROLE });
    expect((await t.call('UserGet', { name: USER })).roles).toEqual([]);
    await t.call('UserDelete', { name: USER });
    expect((await t.call('UserList')).users).not.toContain(USER);
    expect((await t.call('RoleList')).roles).not.toContain(ROLE);
  });
  check('a permission is granted, replaced for the same range, and revoked', async (t) => {
    await addRole(t, ROLE);
    await grant(t, permission);
    await grant(t, { ...permission, permType: 'WRITE' });
    expect((await t.call('RoleGet', { role: ROLE })).perm).toEqual([{ ...permission, permType: 'WRITE' }]);
    await t.call('RoleRevokePermission', { role: ROLE, key: 'a', range_end: 'c' });
    expect((await t.call('RoleGet', { role: ROLE })).perm).toEqual([]);
  });
  const [NO_USER, NO_ROLE] = [precondition('user name not found'), precondition('role name not found')];
  const REFUSALS: [string, string, object, string, string?][] = [
    ['an empty name', 'UserAdd', { password: PASSWORD }, invalid('user name is empty')],
    ['a name in use', 'UserAdd', { name: USER, password: PASSWORD }, precondition('user name already exists')],
    ['an empty name', 'RoleAdd', {}, invalid('role name is empty')],
    ['a name in use', 'RoleAdd', { name: ROLE }, precondition('role name already exists')],
    ['an unknown user', 'UserGet', { name: ROLE }, NO_USER],
    ['an unknown user', 'UserDelete', { name: ROLE }, NO_USER],
    ['an unknown user', 'UserChangePassword', { name: ROLE, password: PASSWORD }, NO_USER],
    ['an unknown user', 'UserGrantRole', { user: ROLE, role: ROLE }, NO_USER],
    ['an unknown role', 'UserGrantRole', { user: USER, role: USER }, NO_ROLE],
    ['an unknown role', 'RoleGet', { role: USER }, NO_ROLE],
    ['an unknown role', 'RoleDelete', { role: USER }, NO_ROLE],
    ['an unknown role', 'RoleGrantPermission', { name: USER, perm: permission }, NO_ROLE],
    ['a role not granted', 'UserRevokeRole', { name: USER, role: USER }, precondition('role is not granted to the user')],
    [
      'a key not granted',
      'RoleRevokePermission',
      { role: ROLE, key: 'a' },
      precondition('permission is not granted to the role'),
    ],
    ['no permission', 'RoleGrantPermission', { name: ROLE }, invalid('permission not given'), '3.5'],
    ['an empty key', 'RoleGrantPermission', { name: ROLE, perm: { range_end: 'a' } }, BAD_MANAGEMENT, '3.6'],
    ['an empty range', 'RoleGrantPermission', { name: ROLE, perm: { key: 'b', range_end: 'a' } }, BAD_MANAGEMENT, '3.6'],
  ];
  for (const [name, method, request, expected, version = '3.4'] of REFUSALS) {
    since(version).check(`${method} refuses ${name}`, async (t) => {
      await addUserWithRole(t);
      await refused(t.call(method, request), expected);
    });
  }
  check('enabling needs the user root with the role root', async (t) => {
    await refused(t.call('UserGet', { name: 'root' }), NO_USER);
    await refused(t.call('AuthEnable'), precondition('root user does not exist'));
    await addUser(t, 'root');
    await refused(t.call('AuthEnable'), precondition('root user does not have root role'));
  });
  check('while authentication is on, root cannot be taken apart, and can enable it again', async (t) => {
    await enableAuth(t);
    await refused(t.call('UserDelete', { name: 'root' }), BAD_MANAGEMENT);
    await refused(t.call('RoleDelete', { role: 'root' }), BAD_MANAGEMENT);
    await refused(t.call('UserRevokeRole', { name: 'root', role: 'root' }), BAD_MANAGEMENT);
    await t.call('AuthEnable');
  });
  since('3.6').check('the role root shows a permission for everything', async (t) => {
    await addRole(t, 'root');
    expect((await t.call('RoleGet', { role: 'root' })).perm).toEqual([{ permType: 'READWRITE', key: '', range_end: '\0' }]);
  });
  since('3.5').check('the auth revision counts changes and disabling, but not refusals or enabling', async (t) => {
    const { enabled, authRevision } = await t.call('AuthStatus');
    expect(enabled).toBe(false);
    await enableAuth(t);
    await outcome(t.call('RoleAdd', { name: 'root' }));
    expect(await t.call('AuthStatus')).toMatchObject({ enabled: true, authRevision: authRevision + 3 });
    await t.call('AuthDisable');
    expect(await t.call('AuthStatus', {}, {})).toMatchObject({ enabled: false, authRevision: authRevision + 4 });
  });
}

function sessionChecks({ check, since, ownServers }: Checks): void {
  const ownRoles = (t: Probe, session: Metadata) => t.call('UserGet', { name: USER }, session);

  check('a wrong password and an unknown user get the same answer', async (t) => {
    await enableAuth(t);
    await refused(logIn(t, 'root', 'wrong'), BAD_LOGIN);
    await refused(logIn(t, USER), BAD_LOGIN);
  });
  check('a call needs a valid token, in `token` or in `authorization`', async (t) => {
    await enableAuth(t);
    await refused(t.call('Range', t.all, {}), invalid('user name is empty'));
    await refused(t.call('Range', t.all, { token: 'unknown.1' }), BAD_TOKEN);
    await t.call('Range', t.all, { authorization: t.metadata.token! });
  });
  check('a new password ends the tokens and the old password', async (t) => {
    await addUserWithRole(t);
    await enableAuth(t);
    const session = await logIn(t);
    await t.call('UserChangePassword', { name: USER, password: 'new' });
    await refused(ownRoles(t, session), BAD_TOKEN);
    await refused(logIn(t), BAD_LOGIN);
    await ownRoles(t, await logIn(t, USER, 'new'));
  });
  check('deleting a user ends the tokens', async (t) => {
    await addUserWithRole(t);
    await enableAuth(t);
    const session = await logIn(t);
    await t.call('UserDelete', { name: USER });
    await refused(t.call('Range', t.all, session), BAD_TOKEN);
  });
  check('disabling opens the store and ends all tokens', async (t) => {
    await enableAuth(t);
    await t.call('AuthDisable');
    await t.call('Range', t.all, {});
    await t.call('AuthEnable', {}, {});
    await refused(t.call('Range', t.all), BAD_TOKEN);
  });
  since('3.5').check('a user without a password cannot log in', async (t) => {
    await addUser(t, USER, { options: { no_password: true } });
    await enableAuth(t);
    await refused(logIn(t), 'UNKNOWN auth: authentication failed, password was given for no password user');
  });
  since('3.5').check('a new password can be given as its bcrypt hash', async (t) => {
    await addUser(t, USER, { password: 'old' });
    await t.call('UserChangePassword', {
      name: USER,
      hashedPassword: btoa('$2b$04$abcdefghijklmnopqrstuuRt90UIwJMAqeuEcmdm1qOUq2BcGjKpe'),
    });
    await enableAuth(t);
    await ownRoles(t, await logIn(t));
  });
  check('the health routes need no token', async (t) => {
    await enableAuth(t);
    for (const path of ['/health', '/version', '/metrics']) expect((await fetch(t.url + path)).status, path).toBe(200);
    await t.call('Health.Check', {}, {});
  });
  ownServers.check('a simple token is 16 letters and a number, and every member accepts it', async (t) => {
    await enableAuth(t);
    expect(t.metadata.token).toMatch(/^[A-Za-z]{16}\.\d+$/);
    for (const { clientUrl } of t.servers.members) await t.connect(clientUrl).call('Range', t.all, t.metadata);
  });
}
