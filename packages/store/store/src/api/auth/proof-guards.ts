// The guards that demand the proof of the secret whether or not users are on: for every call to a private store, and for every change
// of `_system`. They stand in front of the gRPC methods, and so of the JSON gateway too. They depend on nothing that is stored, so they
// hold from the member's first moment, and users cannot open them.
import { acceptedSecrets, isDerivedSecret, MalformedBytesError } from '@reknit/base';
import { AlarmAction, decodeAlarmRequest, decodeTxnRequest } from '@reknit/etcd-api';
import type { CallContext, Failure, Method, StreamReply, UnaryReply } from '@reknit/grpc';
import { type ApiMember, KEYSPACE_METADATA } from '../context.js';
import { IGNORED } from '../held-stream.js';
import { isReadOnly } from '../kv.js';
import { admitProof, isProven, PRIVATE, SYSTEM_CHANGE } from './cluster-proof.js';

/** Returns the failure for a call that needs the proof and has none. A bidirectional stream has no request yet. */
type Demand = (context: CallContext, request?: Uint8Array) => Failure | undefined;

/** Returns the method of a private store, which has no clients but Reknit itself. */
export const guardedAsPrivate = (member: ApiMember, path: string, method: Method): Method =>
  behindProof(member, path, method, () => PRIVATE);

/** Returns the method behind the guard of the records that agents act on. */
export function guardedForSystem(member: ApiMember, path: string, method: Method): Method {
  const mayChange = method.kind === 'unary' ? method.undecided !== undefined : path.endsWith('/LeaseKeepAlive');
  if (!mayChange) return method;
  return behindProof(member, path, method, (context, request) => {
    if (context.metadata(KEYSPACE_METADATA) !== '_system') return undefined;
    // Anybody can prove a derived secret, and agents use it until a rotation has replaced it everywhere.
    if (acceptedSecrets(member.options.secret).some(isDerivedSecret)) return undefined;
    return request !== undefined && onlyReads(path, request) ? undefined : SYSTEM_CHANGE;
  });
}

/** Two methods change something or not, depending on their request. */
function onlyReads(path: string, request: Uint8Array): boolean {
  try {
    if (path.endsWith('/Txn')) return isReadOnly(decodeTxnRequest(request));
    return path.endsWith('/Alarm') && decodeAlarmRequest(request).action === AlarmAction.GET;
  } catch (error) {
    if (error instanceof MalformedBytesError) return false;
    throw error;
  }
}

function behindProof(member: ApiMember, path: string, method: Method, demand: Demand): Method {
  const admits = (context: CallContext, reply: Pick<UnaryReply, 'fail'>, request?: Uint8Array): boolean => {
    const unproven = demand(context, request);
    const failure = unproven && (admitProof(member, path, context) ?? (isProven(context) ? undefined : unproven));
    if (failure !== undefined) reply.fail(failure);
    return failure === undefined;
  };
  if (method.kind === 'bidirectional')
    return {
      ...method,
      handle: (context: CallContext, reply: StreamReply) => (admits(context, reply) ? method.handle(context, reply) : IGNORED),
    };
  const guard =
    <Reply extends Pick<UnaryReply, 'fail'>>(handle: (request: Uint8Array, context: CallContext, reply: Reply) => void) =>
    (request: Uint8Array, context: CallContext, reply: Reply): void => {
      if (admits(context, reply, request)) handle(request, context, reply);
    };
  return method.kind === 'unary' ? { ...method, handle: guard(method.handle) } : { ...method, handle: guard(method.handle) };
}
