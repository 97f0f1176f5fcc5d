// Converts the users, roles and alarms of a group's record to the form that a snapshot file has, and back.
import { fromBinaryString, toBinaryString, utf8Decode, utf8Encode } from '@reknit/base';
import type { Role, User } from '@reknit/etcd-api';
import type { SnapshotState } from '@reknit/etcd-snapshot';
import { type AuthRecord, NO_AUTH, type RoleRecord, type UserRecord } from '../auth/record.js';
import { authRecordOf } from '../auth/record-text.js';
import { nodeIdOf } from '../cluster/identity.js';
import type { GroupRecord } from '../configuration/group-record.js';
import { alarmKindOf, alarmTypeOf } from '../group/alarms.js';

type InFile = Pick<SnapshotState, 'auth' | 'alarms'>;

export function exportedRecord({ auth = NO_AUTH, alarms }: GroupRecord): InFile {
  const { enabled, revision, users, roles } = auth;
  return {
    auth: { enabled, revision, users: Array.from(users, exportedUser), roles: Array.from(roles, exportedRole) },
    alarms: alarms.map(({ member, kind }) => ({ memberID: BigInt(`0x${member}`), alarm: alarmTypeOf(kind) })),
  };
}

export function importedRecord({ auth, alarms }: InFile): GroupRecord {
  const raised = alarms.flatMap(({ memberID, alarm }) => {
    const kind = alarmKindOf(alarm);
    return kind === undefined ? [] : [{ member: nodeIdOf(memberID), kind }];
  });
  return { stage: undefined, configuration: undefined, alarms: raised, auth: importedAuth(auth) };
}

/** A file does not say when a password last changed, so every token from before its auth revision is void. */
function importedAuth({ enabled, revision, users, roles }: InFile['auth']): AuthRecord | undefined {
  if (!enabled && users.length === 0 && roles.length === 0 && revision <= NO_AUTH.revision) return undefined;
  return authRecordOf({
    enabled,
    revision,
    disabledRevision: 0,
    users: users.map((user) => importedUser(user, revision)),
    roles: roles.map(importedRole),
  });
}

const exportedUser = ({ name, hash, roles }: UserRecord): User => ({
  name: utf8Encode(name),
  password: utf8Encode(hash ?? ''),
  roles,
  options: { noPassword: hash === undefined },
});

const importedUser = ({ name, password, roles, options }: User, passwordRevision: number): UserRecord => ({
  name: utf8Decode(name),
  hash: options?.noPassword === true ? undefined : utf8Decode(password),
  passwordRevision,
  roles: roles.toSorted(),
});

const exportedRole = ({ name, permissions }: RoleRecord): Role => ({
  name: utf8Encode(name),
  keyPermission: permissions.map(({ type, key, rangeEnd }) => ({
    permType: type,
    key: fromBinaryString(key),
    rangeEnd: fromBinaryString(rangeEnd),
  })),
});

const importedRole = ({ name, keyPermission }: Role): RoleRecord => ({
  name: utf8Decode(name),
  permissions: keyPermission.map(({ permType, key, rangeEnd }) => ({
    type: permType,
    key: toBinaryString(key),
    rangeEnd: toBinaryString(rangeEnd),
  })),
});
