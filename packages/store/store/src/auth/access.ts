// Decides what a caller may do at one auth revision. Each check returns the failure for the client, or undefined if the caller may
// go on. The checks are pure, because the apply step uses them too.
import { EMPTY_BYTES, fromBinaryString } from '@reknit/base';
import { type DeleteRangeRequest, PermissionType, type PutRequest, type RequestOp, type TxnRequest } from '@reknit/etcd-api';
import type { Failure } from '@reknit/grpc';
import type { KeySpace, Lease, Leases } from '@reknit/mvcc';
import { groupRecordOf } from '../configuration/group-record.js';
import type { Caller } from './caller.js';
import { AuthErrors } from './errors.js';
import { KeyRanges } from './key-ranges.js';
import type { NamedList } from './named-list.js';
import { type AuthRecord, NO_AUTH, ROOT, type RoleRecord, type UserRecord } from './record.js';

export type KeyUse = 'read' | 'write';

export interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
}

const built = new WeakMap<AuthRecord, Access>();

/** Returns the rules at the last applied entry. */
export function accessOf(space: KeySpace): Access {
  const record = groupRecordOf(space).auth ?? NO_AUTH;
  let access = built.get(record);
  if (access === undefined) {
    access = new Access(record);
    built.set(record, access);
  }
  return access;
}

export class Access {
  readonly record: AuthRecord;
  readonly enabled: boolean;
  readonly users: NamedList<UserRecord>;
  readonly roles: NamedList<RoleRecord>;
  /** The ranges of a user are merged at their first use. */
  readonly #ranges = new Map<UserRecord, Readonly<Record<KeyUse, KeyRanges>>>();

  constructor(record: AuthRecord) {
    this.record = record;
    this.enabled = record.enabled;
    this.users = record.users;
    this.roles = record.roles;
  }

  /** Tells whether a password that was right at that auth revision still entitles to a token. */
  honoursLogin(name: string, revision: number): boolean {
    const user = this.users.get(name);
    return user !== undefined && user.passwordRevision <= revision && this.record.disabledRevision <= revision;
  }

  /** As in etcd, any name passes, also one from a certificate that no user has. */
  checkUser(caller: Caller): Failure | undefined {
    return this.enabled && caller.kind === 'anonymous' ? AuthErrors.userEmpty : undefined;
  }

  checkRoot(caller: Caller): Failure | undefined {
    if (!this.enabled || caller.kind !== 'user') return this.checkUser(caller);
    const user = this.users.get(caller.name);
    if (user === undefined) return AuthErrors.userNotFound;
    return user.roles.includes(ROOT) ? undefined : AuthErrors.permissionDenied;
  }

  checkKeys(caller: Caller, use: KeyUse, { key, rangeEnd = EMPTY_BYTES }: KeyRange): Failure | undefined {
    if (!this.enabled || caller.kind !== 'user') return this.checkUser(caller);
    if (caller.tokenRevision !== 0 && caller.tokenRevision < this.record.revision) return AuthErrors.oldRevision;
    const user = this.users.get(caller.name);
    const allowed = user !== undefined && (user.roles.includes(ROOT) || this.#rangesOf(user)[use].covers(key, rangeEnd));
    return allowed ? undefined : AuthErrors.permissionDenied;
  }

  /** The roles `keyspace:NAME:read` and `keyspace:NAME:write` cover a whole sharded keyspace. The second includes the first. */
  checkKeyspace(caller: Caller, use: KeyUse, keyspace: string): Failure | undefined {
    if (!this.enabled || caller.kind !== 'user') return this.checkUser(caller);
    if (caller.tokenRevision !== 0 && caller.tokenRevision < this.record.revision) return AuthErrors.oldRevision;
    const granting = [ROOT, `keyspace:${keyspace}:write`, `keyspace:${keyspace}:${use}`];
    const allowed = this.users.get(caller.name)?.roles.some((role) => granting.includes(role)) === true;
    return allowed ? undefined : AuthErrors.permissionDenied;
  }

  /** Whoever ends or prolongs a lease changes all its keys. @param lease undefined if it does not exist */
  checkLease(caller: Caller, use: KeyUse, lease: Lease | undefined): Failure | undefined {
    if (lease === undefined || lease.keyCount === 0 || this.checkRoot(caller) === undefined) return this.checkUser(caller);
    // One permission usually covers them all, and a look at each would make filling a lease quadratic.
    const all = lease.span && { key: fromBinaryString(lease.span.lowest), rangeEnd: fromBinaryString(`${lease.span.highest}\0`) };
    if (all !== undefined && this.checkKeys(caller, use, all) === undefined) return undefined;
    return firstFailure(lease.attachedKeys(), (key) => this.checkKeys(caller, use, { key: fromBinaryString(key) }));
  }

  checkAllLeases(caller: Caller, leases: Leases): Failure | undefined {
    if (this.checkRoot(caller) === undefined) return undefined;
    return this.checkUser(caller) ?? firstFailure(leases, (lease) => this.checkLease(caller, 'read', lease));
  }

  /** @param leases returns undefined for a lease that does not exist or needs no check */
  checkPut(caller: Caller, { key, lease, prevKv }: PutRequest, leases: Pick<Leases, 'get'>): Failure | undefined {
    return (
      this.checkKeys(caller, 'write', { key }) ??
      (lease === 0n ? undefined : this.checkLease(caller, 'write', leases.get(lease))) ??
      (prevKv ? this.checkKeys(caller, 'read', { key }) : undefined)
    );
  }

  checkDelete(caller: Caller, request: DeleteRangeRequest): Failure | undefined {
    return this.checkKeys(caller, 'write', request) ?? (request.prevKv ? this.checkKeys(caller, 'read', request) : undefined);
  }

  /** Both branches are checked, so that a refusal reveals nothing about the comparisons. */
  checkTxn(caller: Caller, request: TxnRequest, leases: Leases): Failure | undefined {
    // Each check of a lease looks at all its keys, and many puts often share one.
    const checked = new Set<bigint>();
    const get = (id: bigint): Lease | undefined => {
      if (checked.has(id)) return undefined;
      checked.add(id);
      return leases.get(id);
    };
    return this.#checkTxn(caller, request, { get });
  }

  #checkTxn(caller: Caller, { compare, success, failure }: TxnRequest, leases: Pick<Leases, 'get'>): Failure | undefined {
    const check = (operation: RequestOp): Failure | undefined => this.#checkOperation(caller, operation, leases);
    return (
      this.checkUser(caller) ??
      firstFailure(compare, (range) => this.checkKeys(caller, 'read', range)) ??
      firstFailure(success, check) ??
      firstFailure(failure, check)
    );
  }

  #checkOperation(caller: Caller, operation: RequestOp, leases: Pick<Leases, 'get'>): Failure | undefined {
    const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation;
    return (
      (requestRange && this.checkKeys(caller, 'read', requestRange)) ??
      (requestPut && this.checkPut(caller, requestPut, leases)) ??
      (requestDeleteRange && this.checkDelete(caller, requestDeleteRange)) ??
      (requestTxn && this.#checkTxn(caller, requestTxn, leases))
    );
  }

  #rangesOf(user: UserRecord): Readonly<Record<KeyUse, KeyRanges>> {
    const known = this.#ranges.get(user);
    if (known !== undefined) return known;
    const permissions = user.roles.flatMap((name) => this.roles.get(name)?.permissions ?? []);
    const granting = (only: number): KeyRanges =>
      new KeyRanges(permissions.filter(({ type }) => type === only || type === PermissionType.READWRITE));
    const ranges = { read: granting(PermissionType.READ), write: granting(PermissionType.WRITE) };
    this.#ranges.set(user, ranges);
    return ranges;
  }
}

function firstFailure<T>(items: Iterable<T>, check: (item: T) => Failure | undefined): Failure | undefined {
  for (const item of items) {
    const failure = check(item);
    if (failure !== undefined) return failure;
  }
  return undefined;
}
