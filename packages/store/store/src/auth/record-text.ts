// The record of users and roles as JSON, in which the two lists are arrays.
import { NamedList } from './named-list.js';
import type { AuthRecord, RoleRecord, UserRecord } from './record.js';

export interface StoredAuth extends Omit<AuthRecord, 'users' | 'roles'> {
  readonly users: readonly UserRecord[];
  readonly roles: readonly RoleRecord[];
}

export const authRecordOf = (stored: StoredAuth): AuthRecord => ({
  ...stored,
  users: new NamedList(stored.users),
  roles: new NamedList(stored.roles),
});

const around = ({ enabled, revision, disabledRevision }: AuthRecord, users: string, roles: string): string =>
  `${JSON.stringify({ enabled, revision, disabledRevision }).slice(0, -1)},"users":${users},"roles":${roles}}`;

export const authText = (record: AuthRecord): string => around(record, record.users.json(), record.roles.json());

/** Equals the length of `authText`. It decides whether a change is refused, and all versions must agree on that. */
export const authLength = (record: AuthRecord): number =>
  around(record, '', '').length + record.users.jsonLength + record.roles.jsonLength;
