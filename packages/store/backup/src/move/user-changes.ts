// Plans the calls that give the target the source's users, roles and password hashes.
import { randomBytes } from 'node:crypto';
import { equalBytes, toHex, utf8Decode } from '@reknit/base';
import {
  encodeAuthRoleAddRequest,
  encodeAuthRoleDeleteRequest,
  encodeAuthRoleGrantPermissionRequest,
  encodeAuthRoleRevokePermissionRequest,
  encodeAuthUserAddRequest,
  encodeAuthUserChangePasswordRequest,
  encodeAuthUserDeleteRequest,
  encodeAuthUserGrantRoleRequest,
  encodeAuthUserRevokeRoleRequest,
  type Permission,
  type Role,
  type User,
} from '@reknit/etcd-api';
import type { SnapshotAuth } from '@reknit/etcd-snapshot';

export interface AuthCall {
  readonly method: string;
  readonly message: Uint8Array;
}

export interface UserChanges {
  readonly calls: readonly AuthCall[];
  /** These may lock the move out of the target, so they come after everything else. */
  readonly lastCalls: readonly AuthCall[];
  /** The users whose password the target cannot be given. */
  readonly passwordsLeft: readonly string[];
}

export interface TargetUsers {
  readonly auth: SnapshotAuth;
  /** etcd 3.4 would ignore a hash, and set the empty password. */
  readonly takesHashes: boolean;
  /** The user as whom the move is logged in. */
  readonly self: string | undefined;
}

const call = (method: string, message: Uint8Array = new Uint8Array()): AuthCall => ({ method, message });

const byName = <Item extends User | Role>(items: readonly Item[]): Map<string, Item> =>
  new Map(items.map((item) => [utf8Decode(item.name), item]));

export function planUserChanges(wanted: SnapshotAuth, target: TargetUsers): UserChanges {
  const present = target.auth;
  const [roles, presentRoles] = [byName(wanted.roles), byName(present.roles)];
  const [users, presentUsers] = [byName(wanted.users), byName(present.users)];
  const plans = [...users].map(([name, user]) => planUser(name, user, presentUsers.get(name), target));
  const calls = [
    ...(present.enabled && !wanted.enabled ? [call('AuthDisable')] : []),
    ...[...roles].flatMap(([name, role]) => planRole(name, role, presentRoles.get(name))),
    ...plans.flatMap((plan) => plan.calls),
    ...[...presentUsers.keys()].filter((name) => !users.has(name)).map(deleteUser),
    ...[...presentRoles.keys()].filter((role) => !roles.has(role)).map(deleteRole),
  ];
  const lastCalls = plans.flatMap((plan) => plan.lastCalls);
  const passwordsLeft = plans.flatMap((plan) => plan.passwordsLeft);
  // Users stay off while root has a password that nobody knows.
  const rootIsUnknown = passwordsLeft.includes('root') && !presentUsers.has('root');
  if (wanted.enabled && !present.enabled && !rootIsUnknown) lastCalls.push(call('AuthEnable'));
  return { calls, lastCalls, passwordsLeft };
}

const deleteUser = (name: string): AuthCall => call('UserDelete', encodeAuthUserDeleteRequest({ name }));
const deleteRole = (role: string): AuthCall => call('RoleDelete', encodeAuthRoleDeleteRequest({ role }));
const hasNoPassword = ({ options }: User): boolean => options?.noPassword === true;

function planUser(name: string, user: User, old: User | undefined, { takesHashes, self }: TargetUsers): UserChanges {
  const noPassword = hasNoPassword(user);
  // Whether a user has a password is fixed when the user is added.
  const kept = old !== undefined && hasNoPassword(old) === noPassword ? old : undefined;
  const hasNewPassword = !noPassword && !(kept && equalBytes(kept.password, user.password));
  const hash = { name, password: '', hashedPassword: Buffer.from(user.password).toString('base64') };
  const [calls, lastCalls]: [AuthCall[], AuthCall[]] = [[], []];
  if (kept === undefined) {
    if (old !== undefined) calls.push(deleteUser(name));
    // etcd ignores a hash in this call, and would give the user the empty password. So the hash is set afterwards.
    const password = noPassword ? '' : randomBytes(24).toString('hex');
    calls.push(call('UserAdd', encodeAuthUserAddRequest({ name, password, hashedPassword: '', options: { noPassword } })));
  }
  if (hasNewPassword && takesHashes) {
    (name === self ? lastCalls : calls).push(call('UserChangePassword', encodeAuthUserChangePasswordRequest(hash)));
  }
  calls.push(...planGrants(name, user.roles, kept?.roles ?? []));
  return { calls, lastCalls, passwordsLeft: hasNewPassword && !takesHashes ? [name] : [] };
}

const planGrants = (name: string, wanted: readonly string[], present: readonly string[]): readonly AuthCall[] => [
  ...wanted
    .filter((role) => !present.includes(role))
    .map((role) => call('UserGrantRole', encodeAuthUserGrantRoleRequest({ user: name, role }))),
  ...present
    .filter((role) => !wanted.includes(role))
    .map((role) => call('UserRevokeRole', encodeAuthUserRevokeRoleRequest({ name, role }))),
];

function planRole(name: string, wanted: Role, present: Role | undefined): readonly AuthCall[] {
  const byRange = (role: Role | undefined): Map<string, Permission> =>
    new Map(role?.keyPermission.map((permission) => [`${toHex(permission.key)}-${toHex(permission.rangeEnd)}`, permission]));
  const [permissions, old] = [byRange(wanted), byRange(present)];
  const calls = present === undefined ? [call('RoleAdd', encodeAuthRoleAddRequest({ name }))] : [];
  for (const [range, perm] of permissions) {
    if (old.get(range)?.permType === perm.permType) continue;
    calls.push(call('RoleGrantPermission', encodeAuthRoleGrantPermissionRequest({ name, perm })));
  }
  for (const [range, { key, rangeEnd }] of old) {
    if (permissions.has(range)) continue;
    calls.push(call('RoleRevokePermission', encodeAuthRoleRevokePermissionRequest({ role: name, key, rangeEnd })));
  }
  return calls;
}
