// Lists and changes the users and roles of the store, and turns authentication on.
import { randomUUID } from 'node:crypto';
import { EMPTY_BYTES, equalBytes, utf8Decode, utf8Encode } from '@reknit/base';
import { type Client, prefixEnd } from '@reknit/client';
import * as api from '@reknit/etcd-api';
import { withClient } from '../cluster/store/reconfigure.js';
import { invalidError } from '../common/operation-error.js';
import type { KeyspaceAccess } from '../keyspaces/keyspaces.js';

/** They are in the order of etcd's permission types. */
const USES = ['read', 'write', 'readwrite'] as const;
type Use = (typeof USES)[number];
type Names = readonly string[] | undefined;

/** Without `prefix` it covers `key`, or the keys from there up to `rangeEnd`. */
export type Grant = { readonly use: Use } & Readonly<Partial<Record<'prefix' | 'key' | 'rangeEnd', string>>>;

export interface Users {
  readonly enabled: boolean;
  readonly users: readonly { readonly name: string; readonly roles: readonly string[] }[];
  readonly roles: readonly { readonly name: string; readonly grants: readonly Grant[] }[];
}

export interface UserChange {
  readonly password?: string | undefined;
  readonly grant?: Names;
  readonly revoke?: Names;
  readonly delete?: boolean;
}

/** Each list has prefixes. */
export type RoleChange = Readonly<Partial<Record<Use | 'revoke', Names>>> & { readonly delete?: boolean };

export const listUsers = (access: KeyspaceAccess): Promise<Users> =>
  withClient(access, async (client) => {
    const user = async (name: string) => ({ name, roles: await rolesOf(client, name) });
    const role = async (name: string) => ({ name, grants: (await permissionsOf(client, name)).map(grantOf) });
    return {
      enabled: api.decodeAuthStatusResponse(await read(client, 'AuthStatus')).enabled,
      users: await Promise.all((await userNames(client)).map(user)),
      roles: await Promise.all((await roleNames(client)).map(role)),
    };
  });

/** Adds the user root if it is missing. */
export const enableAuth = (access: KeyspaceAccess, password: string | undefined): Promise<void> =>
  withClient(access, async (client) => {
    await setRole(client, 'root', {});
    await setUser(client, 'root', { password, grant: ['root'] });
    await write(client, 'AuthEnable', EMPTY_BYTES);
  });

export const changeUser = (access: KeyspaceAccess, name: string, change: UserChange): Promise<void> =>
  withClient(access, (client) => setUser(client, name, change));

export const changeRole = (access: KeyspaceAccess, name: string, change: RoleChange): Promise<void> =>
  withClient(access, (client) => setRole(client, name, change));

async function setUser(client: Client, name: string, change: UserChange): Promise<void> {
  const { password, grant = [], revoke = [] } = change;
  const [exists, roles] = [(await userNames(client)).includes(name), ['root', ...(await roleNames(client))]];
  if (!exists && (change.delete === true || revoke.length > 0)) throw missing(`user ${name}`);
  if (change.delete === true) return write(client, 'UserDelete', api.encodeAuthUserDeleteRequest({ name }));
  for (const role of grant) if (!roles.includes(role)) throw missing(`role ${role}`);
  for (const role of revoke) if (!(await rolesOf(client, name)).includes(role)) throw missing(`role ${role} of ${name}`);
  // A user that is added without a password could never get one, so it gets one that nobody knows.
  const login = { name, password: password ?? randomUUID(), hashedPassword: '' };
  if (!exists) await write(client, 'UserAdd', api.encodeAuthUserAddRequest(api.createAuthUserAddRequest(login)));
  else if (password !== undefined) await write(client, 'UserChangePassword', api.encodeAuthUserChangePasswordRequest(login));
  for (const role of grant) await write(client, 'UserGrantRole', api.encodeAuthUserGrantRoleRequest({ user: name, role }));
  for (const role of revoke) await write(client, 'UserRevokeRole', api.encodeAuthUserRevokeRoleRequest({ name, role }));
}

async function setRole(client: Client, role: string, change: RoleChange): Promise<void> {
  const exists = (await roleNames(client)).includes(role);
  if (change.delete === true) {
    if (!exists) throw missing(`role ${role}`);
    return write(client, 'RoleDelete', api.encodeAuthRoleDeleteRequest({ role }));
  }
  const held = exists ? await permissionsOf(client, role) : [];
  const revoked = (change.revoke ?? []).flatMap((text) => {
    const named = held.filter((each) => [grantOf(each).prefix, grantOf(each).key].includes(text));
    if (named.length === 0) throw missing(`permission of ${role} for "${text}"`);
    return named;
  });
  if (!exists) await write(client, 'RoleAdd', api.encodeAuthRoleAddRequest({ name: role }));
  for (const { key, rangeEnd } of revoked)
    await write(client, 'RoleRevokePermission', api.encodeAuthRoleRevokePermissionRequest({ role, key, rangeEnd }));
  for (const perm of USES.flatMap((use, permType) => (change[use] ?? []).map((prefix) => ({ permType, ...rangeOf(prefix) }))))
    await write(client, 'RoleGrantPermission', api.encodeAuthRoleGrantPermissionRequest({ name: role, perm }));
}

/** A mistyped name must not pass for access that was taken away. */
const missing = (what: string): Error =>
  invalidError(`nothing was changed, because there is no ${what}`, 'see  reknit auth list');

/** etcd writes "all keys" as a zero byte at both ends. */
const rangeOf = (prefix: string): Pick<api.Permission, 'key' | 'rangeEnd'> => ({
  key: utf8Encode(prefix || '\0'),
  rangeEnd: prefixEnd(utf8Encode(prefix)),
});

function grantOf({ permType, key, rangeEnd }: api.Permission): Grant {
  const [use, text] = [USES[permType]!, utf8Decode(key)];
  const prefix = text === '\0' ? '' : text;
  if (equalBytes(rangeEnd, rangeOf(prefix).rangeEnd)) return { use, prefix };
  return { use, key: text, ...(rangeEnd.length > 0 && { rangeEnd: utf8Decode(rangeEnd) }) };
}

const read = (client: Client, method: string, message: Uint8Array = EMPTY_BYTES): Promise<Uint8Array> =>
  client.call({ path: `/etcdserverpb.Auth/${method}`, effect: 'read' }, message);

const write = async (client: Client, method: string, message: Uint8Array): Promise<void> =>
  void (await client.call({ path: `/etcdserverpb.Auth/${method}`, effect: 'write' }, message));

const userNames = async (client: Client): Promise<readonly string[]> =>
  api.decodeAuthUserListResponse(await read(client, 'UserList')).users;

const roleNames = async (client: Client): Promise<readonly string[]> =>
  api.decodeAuthRoleListResponse(await read(client, 'RoleList')).roles;

const rolesOf = async (client: Client, name: string): Promise<readonly string[]> =>
  api.decodeAuthUserGetResponse(await read(client, 'UserGet', api.encodeAuthUserGetRequest({ name }))).roles;

const permissionsOf = async (client: Client, role: string): Promise<readonly api.Permission[]> =>
  api.decodeAuthRoleGetResponse(await read(client, 'RoleGet', api.encodeAuthRoleGetRequest({ role }))).perm;
