// Finds out who makes a call, and lets the handlers read and write in that caller's name.

import type { CallContext, Failure } from '@reknit/grpc';
import type { Access } from '../../auth/access.js';
import { ANONYMOUS, type Caller, CLUSTER, encodeCallerRequest } from '../../auth/caller.js';
import { AuthErrors } from '../../auth/errors.js';
import { Operation } from '../../group/envelope.js';
import type { Group } from '../../group/group.js';
import type { WriteWaiter } from '../../group/writes.js';
import type { ApiMember } from '../context.js';
import { isProven } from './cluster-proof.js';

export function tokenOf(context: CallContext): string | undefined {
  const token = context.metadata('token') ?? context.metadata('authorization');
  return token?.startsWith('Bearer ') ? token.slice('Bearer '.length) : token;
}

/**
 * The cluster's proof counts first, then a token, then the name in a certificate. As in etcd, a bad token is an error even beside a
 * good certificate. In a group without authentication everybody is anonymous, and may do everything.
 */
export function identify(member: ApiMember, group: Group, context: CallContext): Caller | Failure {
  const { access, tokens } = group.auth;
  if (!access.enabled) return ANONYMOUS;
  if (isProven(context)) return CLUSTER;
  const token = tokenOf(context);
  if (token !== undefined) return tokens.callerOf(token, access);
  const name = member.options.usersByCertificate === true ? context.commonName : undefined;
  return name === undefined || name === '' ? ANONYMOUS : { kind: 'user', name, tokenRevision: 0 };
}

export type AccessCheck = (access: Access, caller: Caller) => Failure | undefined;

/** Returns the reason why the caller may not go on, judged by this member's state. A linearizable read asks after its barrier. */
export function denial(member: ApiMember, group: Group, context: CallContext, check: AccessCheck): Failure | undefined {
  const { access } = group.auth;
  if (!access.enabled) return undefined;
  const caller = identify(member, group, context);
  return 'code' in caller ? caller : check(access, caller);
}

/**
 * Fails a stream of events when authentication is turned on, because nobody has checked it. Otherwise anybody could open one at a
 * member that is still catching up, and read for ever. Returns a function to call when the stream ends.
 */
export const failWhenEnabled = (member: ApiMember, fail: (failure: Failure) => void): (() => void) =>
  member.group('default')?.auth.onEnabled(() => fail(AuthErrors.justEnabled)) ?? (() => undefined);

/** Proposes a write in the name of whoever makes the call. */
export function writeFor(
  member: ApiMember,
  group: Group,
  context: CallContext,
  operation: Operation,
  request: Uint8Array,
  waiter: WriteWaiter,
): void {
  if (!group.auth.access.enabled) return group.write(operation, request, waiter);
  const caller = identify(member, group, context);
  if ('code' in caller) waiter.failed(caller);
  else writeAs(group, caller, operation, request, waiter);
}

/** The permission is checked when the entry is applied. Only a write without any identity is kept out of the log. */
export function writeAs(group: Group, caller: Caller, operation: Operation, request: Uint8Array, waiter: WriteWaiter): void {
  const { access } = group.auth;
  if (!access.enabled) return group.write(operation, request, waiter);
  const failure = access.checkUser(caller);
  if (failure !== undefined) waiter.failed(failure);
  else group.write(Operation.withCaller, encodeCallerRequest({ operation, caller, request }), waiter);
}
