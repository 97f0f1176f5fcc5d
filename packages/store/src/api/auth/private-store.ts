// The guard of a private store, which has no clients but Reknit itself. It stands in front of every gRPC method, and so of the JSON
// gateway too. It depends on nothing that is stored, so it holds from the member's first moment, and users cannot open it.
import type { CallContext, Method, StreamReply, UnaryReply } from '@reknit/grpc';
import type { ApiMember } from '../context.js';
import { IGNORED } from '../held-stream.js';
import { admitProof, isProven, PRIVATE } from './cluster-proof.js';

/** Returns the method that only a call with the proof of the secret reaches. */
export function onlyWithProof(member: ApiMember, path: string, method: Method): Method {
  const admits = (context: CallContext, reply: Pick<UnaryReply, 'fail'>): boolean => {
    const failure = admitProof(member, path, context) ?? (isProven(context) ? undefined : PRIVATE);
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
      if (admits(context, reply)) handle(request, context, reply);
    };
  return method.kind === 'unary' ? { ...method, handle: guard(method.handle) } : { ...method, handle: guard(method.handle) };
}
