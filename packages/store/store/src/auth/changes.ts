// Plans the changes of users and roles by etcd's rules. A plan is the next record, the same record if nothing changes, or a failure.
import { MalformedBytesError, toBinaryString } from '@reknit/base';
import {
  type AuthRoleGrantPermissionRequest,
  type AuthRoleRevokePermissionRequest,
  type AuthUserAddRequest,
  type AuthUserChangePasswordRequest,
  type AuthUserGrantRoleRequest,
  type AuthUserRevokeRoleRequest,
  decodeAuthRoleAddRequest,
  decodeAuthRoleDeleteRequest,
  decodeAuthRoleGrantPermissionRequest,
  decodeAuthRoleRevokePermissionRequest,
  decodeAuthUserAddRequest,
  decodeAuthUserChangePasswordRequest,
  decodeAuthUserDeleteRequest,
  decodeAuthUserGrantRoleRequest,
  decodeAuthUserRevokeRoleRequest,
} from '@reknit/etcd-api';
import type { Failure } from '@reknit/grpc';
import type { Access } from './access.js';
import { AuthErrors } from './errors.js';
import { type AuthRecord, OPEN_END, ROOT } from './record.js';

/**
 * The numbers are part of the log's format. Each change carries etcd's request of the same name, in which `password` is empty and
 * `hashedPassword` is the hash itself, not its base64.
 */
export const AuthChange = {
  enable: 1,
  disable: 2,
  userAdd: 3,
  userDelete: 4,
  userChangePassword: 5,
  userGrantRole: 6,
  userRevokeRole: 7,
  roleAdd: 8,
  roleDelete: 9,
  roleGrantPermission: 10,
  roleRevokePermission: 11,
  /** Makes a simple token known to all members, and leaves the record as it is. */
  login: 12,
} as const;
export type AuthChange = (typeof AuthChange)[keyof typeof AuthChange];

type Plan = AuthRecord | Failure;

/** Throws MalformedBytesError. */
export function planChange(now: Access, change: number, request: Uint8Array): Plan {
  switch (change) {
    case AuthChange.enable:
      return enable(now);
    case AuthChange.disable:
      return now.enabled ? revised(now, { enabled: false, disabledRevision: now.record.revision + 1 }) : now.record;
    case AuthChange.userAdd:
      return addUser(now, decodeAuthUserAddRequest(request));
    case AuthChange.userDelete:
      return deleteUser(now, decodeAuthUserDeleteRequest(request).name);
    case AuthChange.userChangePassword:
      return changePassword(now, decodeAuthUserChangePasswordRequest(request));
    case AuthChange.userGrantRole:
      return grantRole(now, decodeAuthUserGrantRoleRequest(request));
    case AuthChange.userRevokeRole:
      return revokeRole(now, decodeAuthUserRevokeRoleRequest(request));
    case AuthChange.roleAdd:
      return addRole(now, decodeAuthRoleAddRequest(request).name);
    case AuthChange.roleDelete:
      return deleteRole(now, decodeAuthRoleDeleteRequest(request).role);
    case AuthChange.roleGrantPermission:
      return grantPermission(now, decodeAuthRoleGrantPermissionRequest(request));
    case AuthChange.roleRevokePermission:
      return revokePermission(now, decodeAuthRoleRevokePermissionRequest(request));
    default:
      throw new MalformedBytesError(`a change of users and roles of kind ${change}`);
  }
}

function enable(now: Access): Plan {
  if (now.enabled) return now.record;
  const root = now.users.get(ROOT);
  if (root === undefined) return AuthErrors.noRootUser;
  return root.roles.includes(ROOT) ? { ...now.record, enabled: true } : AuthErrors.noRootRole;
}

function addUser(now: Access, { name, options, hashedPassword }: AuthUserAddRequest): Plan {
  if (name === '') return AuthErrors.userEmpty;
  if (now.users.has(name)) return AuthErrors.userExists;
  const hash = options?.noPassword === true ? undefined : hashedPassword;
  return revised(now, { users: now.users.with([{ name, hash, passwordRevision: now.record.revision + 1, roles: [] }]) });
}

function deleteUser(now: Access, name: string): Plan {
  if (now.enabled && name === ROOT) return AuthErrors.invalidManagement;
  return now.users.has(name) ? revised(now, { users: now.users.without(name) }) : AuthErrors.userNotFound;
}

/** As in etcd, a user who was added without a password gets none. */
function changePassword(now: Access, { name, hashedPassword }: AuthUserChangePasswordRequest): Plan {
  const user = now.users.get(name);
  if (user === undefined) return AuthErrors.userNotFound;
  const hash = user.hash === undefined ? undefined : hashedPassword;
  return revised(now, { users: now.users.with([{ ...user, hash, passwordRevision: now.record.revision + 1 }]) });
}

function grantRole(now: Access, { user: name, role }: AuthUserGrantRoleRequest): Plan {
  const user = now.users.get(name);
  if (user === undefined) return AuthErrors.userNotFound;
  if (role !== ROOT && !now.roles.has(role)) return AuthErrors.roleNotFound;
  if (user.roles.includes(role)) return now.record;
  return revised(now, { users: now.users.with([{ ...user, roles: [...user.roles, role].sort() }]) });
}

function revokeRole(now: Access, { name, role }: AuthUserRevokeRoleRequest): Plan {
  if (now.enabled && name === ROOT && role === ROOT) return AuthErrors.invalidManagement;
  const user = now.users.get(name);
  if (user === undefined) return AuthErrors.userNotFound;
  if (!user.roles.includes(role)) return AuthErrors.roleNotGranted;
  return revised(now, { users: now.users.with([{ ...user, roles: user.roles.filter((each) => each !== role) }]) });
}

function addRole(now: Access, name: string): Plan {
  if (name === '') return AuthErrors.roleEmpty;
  return now.roles.has(name) ? AuthErrors.roleExists : revised(now, { roles: now.roles.with([{ name, permissions: [] }]) });
}

function deleteRole(now: Access, name: string): Plan {
  if (now.enabled && name === ROOT) return AuthErrors.invalidManagement;
  if (!now.roles.has(name)) return AuthErrors.roleNotFound;
  const holders = [...now.users].filter(({ roles }) => roles.includes(name));
  const users = now.users.with(holders.map((user) => ({ ...user, roles: user.roles.filter((each) => each !== name) })));
  return revised(now, { users, roles: now.roles.without(name) });
}

function grantPermission(now: Access, { name, perm }: AuthRoleGrantPermissionRequest): Plan {
  if (perm === undefined) return AuthErrors.permissionNotGiven;
  const [key, rangeEnd] = [toBinaryString(perm.key), toBinaryString(perm.rangeEnd)];
  if (key === '' || !(rangeEnd === '' || rangeEnd === OPEN_END || rangeEnd > key)) return AuthErrors.invalidManagement;
  const role = now.roles.get(name);
  if (role === undefined) return AuthErrors.roleNotFound;
  const others = role.permissions.filter((each) => each.key !== key || each.rangeEnd !== rangeEnd);
  const permissions = [...others, { type: perm.permType, key, rangeEnd }].sort((left, right) => order(left.key, right.key));
  return revised(now, { roles: now.roles.with([{ name, permissions }]) });
}

function revokePermission(now: Access, request: AuthRoleRevokePermissionRequest): Plan {
  const role = now.roles.get(request.role);
  if (role === undefined) return AuthErrors.roleNotFound;
  const [key, rangeEnd] = [toBinaryString(request.key), toBinaryString(request.rangeEnd)];
  const permissions = role.permissions.filter((each) => each.key !== key || each.rangeEnd !== rangeEnd);
  if (permissions.length === role.permissions.length) return AuthErrors.permissionNotGranted;
  return revised(now, { roles: now.roles.with([{ ...role, permissions }]) });
}

const revised = ({ record }: Access, changed: Partial<AuthRecord>): AuthRecord => ({
  ...record,
  ...changed,
  revision: record.revision + 1,
});

const order = (left: string, right: string): number => (left < right ? -1 : left > right ? 1 : 0);
