// The users and roles, in the form in which the group record of `default` stores them. The field names are part of the format.
import { NamedList } from './named-list.js';

/** Keys are binary strings with one character for each byte, so that they compare in the order of their bytes. */
export interface PermissionRecord {
  /** One of etcd's `PermissionType`. */
  readonly type: number;
  readonly key: string;
  /** It is empty for a single key, and `\0` for all keys from `key` on. */
  readonly rangeEnd: string;
}

export interface RoleRecord {
  readonly name: string;
  /** The permissions are sorted by key. */
  readonly permissions: readonly PermissionRecord[];
}

export interface UserRecord {
  readonly name: string;
  /** The hash of the password. It is undefined for a user who logs in by certificate only. */
  readonly hash: string | undefined;
  /** The auth revision that created the user or last changed the password. Older tokens are void. */
  readonly passwordRevision: number;
  /** The names are sorted. */
  readonly roles: readonly string[];
}

export interface AuthRecord {
  readonly enabled: boolean;
  /** Every change except enabling raises it by one. */
  readonly revision: number;
  /** The auth revision at which authentication was last disabled. Older tokens are void. */
  readonly disabledRevision: number;
  readonly users: NamedList<UserRecord>;
  readonly roles: NamedList<RoleRecord>;
}

export const NO_AUTH: AuthRecord = {
  enabled: false,
  revision: 1,
  disabledRevision: 0,
  users: new NamedList(),
  roles: new NamedList(),
};

/** The name of the role that may do everything, and of the user who must have it. */
export const ROOT = 'root';

/** As a range end, this means that the range has no end. */
export const OPEN_END = '\0';
