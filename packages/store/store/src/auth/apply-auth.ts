// The part of the apply step that concerns users: it changes users and roles, and checks the permission of a write.
import { ByteReader, ByteWriter, MalformedBytesError } from '@reknit/base';
import { decodeDeleteRangeRequest, decodeLeaseRevokeRequest, decodePutRequest, decodeTxnRequest } from '@reknit/etcd-api';
import type { Failure } from '@reknit/grpc';
import type { KeySpace } from '@reknit/mvcc';
import { groupRecordOf, writeGroupRecord } from '../configuration/group-record.js';
import { Operation } from '../group/envelope.js';
import { type Access, accessOf } from './access.js';
import { type CallerRequest, decodeCallerRequest } from './caller.js';
import { AuthChange, planChange } from './changes.js';
import { AuthErrors } from './errors.js';
import type { AuthRecord } from './record.js';
import { authLength } from './record-text.js';

/** The record is stored at each flush, so it is bounded. This is enough for about ten thousand users. */
const RECORD_LENGTH_MAX = 2 * 1024 * 1024;

/** The entry changed nothing, and its client gets this failure. */
export interface Refused {
  readonly kind: 'refused';
  readonly failure: Failure;
}

/** A password was found right. The log holds only a digest of the token. */
export interface Login {
  readonly name: string;
  /** The auth revision at which the password was checked. */
  readonly revision: number;
  readonly digest: string;
}

export type AuthResult = { readonly kind: 'auth' } | { readonly kind: 'login'; readonly login: Login; readonly index: number };

export const refused = (failure: Failure): Refused => ({ kind: 'refused', failure });

export const encodeLogin = ({ name, revision, digest }: Login): Uint8Array =>
  new ByteWriter().string(name).u64(revision).string(digest).view();

/** Throws MalformedBytesError. */
export function applyAuth(space: KeySpace, bytes: Uint8Array, index: number): AuthResult | Refused {
  const { operation: change, caller, request } = decodeCallerRequest(bytes);
  const now = accessOf(space);
  if (change === AuthChange.login) return applyLogin(now, new ByteReader(request), index);
  const next = now.checkRoot(caller) ?? planChange(now, change, request);
  if ('code' in next) return refused(next);
  if (mayGrow(change) && isTooLarge(next)) return refused(AuthErrors.tooLarge);
  if (next !== now.record) writeGroupRecord(space, { ...groupRecordOf(space), auth: next });
  return { kind: 'auth' };
}

const mayGrow = (change: number): boolean =>
  change === AuthChange.userAdd ||
  change === AuthChange.userGrantRole ||
  change === AuthChange.roleAdd ||
  change === AuthChange.roleGrantPermission;

const isTooLarge = (record: AuthRecord): boolean => authLength(record) > RECORD_LENGTH_MAX;

function applyLogin(now: Access, from: ByteReader, index: number): AuthResult | Refused {
  const login: Login = { name: from.string(), revision: from.u64(), digest: from.string() };
  if (!now.enabled) return refused(AuthErrors.notEnabled);
  return now.honoursLogin(login.name, login.revision) ? { kind: 'login', login, index } : refused(AuthErrors.wrongPassword);
}

/**
 * Tells whether an entry must name its caller while authentication is on. One that does not was accepted by a member that had not
 * yet applied the enabling. Members also compact by themselves, so a compaction needs no caller.
 */
export const needsCaller = (operation: Operation): boolean =>
  operation === Operation.put ||
  operation === Operation.deleteRange ||
  operation === Operation.txn ||
  operation === Operation.leaseGrant ||
  operation === Operation.leaseRevoke;

/** Throws MalformedBytesError, also for an operation that no client can ask for. */
export function checkWrite(space: KeySpace, { operation, caller, request }: CallerRequest): Failure | undefined {
  const access = accessOf(space);
  switch (operation) {
    case Operation.put:
      return access.checkPut(caller, decodePutRequest(request), space.leases);
    case Operation.deleteRange:
      return access.checkDelete(caller, decodeDeleteRangeRequest(request));
    case Operation.txn:
      return access.checkTxn(caller, decodeTxnRequest(request), space.leases);
    case Operation.compact:
      return access.checkRoot(caller);
    case Operation.leaseGrant:
      return access.checkUser(caller);
    case Operation.leaseRevoke:
      return access.checkLease(caller, 'write', space.leases.get(decodeLeaseRevokeRequest(request).ID));
    default:
      throw new MalformedBytesError(`operation ${operation} in the name of a user`);
  }
}
