// The services of a listener that belongs to one keyspace, for clients that cannot send metadata.
import { type CallContext, type Failure, type Method, type Services, Status, type StreamReply } from '@reknit/grpc';
import { KEYSPACE_METADATA } from '../context.js';
import { IGNORED } from '../held-stream.js';

/** Calls may name a shard of that keyspace, but no other keyspace. */
export function keyspaceServices(services: Services, keyspace: string): Services {
  const enter = (context: CallContext): CallContext | Failure => {
    const named = context.metadata(KEYSPACE_METADATA) ?? keyspace;
    if (named.split(/[#/]/)[0] === keyspace) return new Renamed(context, named, keyspace);
    const message = `reknit: this address serves only keyspace ${keyspace}; use one of the member's client URLs for ${named}`;
    return { code: Status.invalidArgument, message };
  };
  return new Map([...services].map(([path, method]) => [path, entering(method, enter)]));
}

function entering(method: Method, enter: (context: CallContext) => CallContext | Failure): Method {
  const wrap =
    <Reply extends { fail(failure: Failure): void }>(handle: (request: Uint8Array, context: CallContext, reply: Reply) => void) =>
    (request: Uint8Array, context: CallContext, reply: Reply): void => {
      const entered = enter(context);
      if ('code' in entered) reply.fail(entered);
      else handle(request, entered, reply);
    };
  if (method.kind === 'unary') return { ...method, handle: wrap(method.handle) };
  if (method.kind === 'server-stream') return { ...method, handle: wrap(method.handle) };
  return {
    ...method,
    handle: (context: CallContext, reply: StreamReply) => {
      const entered = enter(context);
      if (!('code' in entered)) return method.handle(entered, reply);
      reply.fail(entered);
      return IGNORED;
    },
  };
}

/** Returns the keyspace whose listener has received the call, if any. */
export const listenerOf = (context: CallContext): string | undefined =>
  context instanceof Renamed ? context.listener : undefined;

/** Returns the same call with another keyspace in its metadata. */
export const withKeyspace = (context: CallContext, keyspace: string): CallContext => new Renamed(context, keyspace, undefined);

class Renamed implements CallContext {
  readonly listener: string | undefined;
  readonly authority: string;
  readonly timeout: number | undefined;
  readonly peer: string;
  readonly commonName: string | undefined;
  readonly #context: CallContext;
  readonly #keyspace: string;

  constructor(context: CallContext, keyspace: string, listener: string | undefined) {
    this.listener = listener;
    this.authority = context.authority;
    this.timeout = context.timeout;
    this.peer = context.peer;
    this.commonName = context.commonName;
    this.#context = context;
    this.#keyspace = keyspace;
  }

  get open(): boolean {
    return this.#context.open;
  }

  metadata(name: string): string | undefined {
    return name === KEYSPACE_METADATA ? this.#keyspace : this.#context.metadata(name);
  }

  onCancel(callback: () => void): void {
    this.#context.onCancel(callback);
  }
}
