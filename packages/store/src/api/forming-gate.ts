// While a cluster forms, a member has no groups. Calls that arrive then wait, as with etcd, instead of failing. A call that has waited
// for a request timeout goes on to its handler, which refuses it for lack of a leader. Calls also wait for the initial
// corruption check, but are served after that timeout.
import type { Millis } from '@reknit/base';
import type { CallContext, Method, StreamReply } from '@reknit/grpc';
import { type ApiMember, KEYSPACE_METADATA } from './context.js';
import { HeldStream, IGNORED } from './held-stream.js';

const CHECK_EVERY: Millis = 20;
/** Calls beyond these limits do not wait. */
const CALLS_MAX = 10_000;
const BYTES_MAX = 64 * 1024 * 1024;

interface HeldCall {
  readonly context: CallContext;
  readonly deadline: Millis;
  readonly bytes: number;
  proceed(): void;
}

export class FormingGate {
  readonly #member: ApiMember;
  #calls: HeldCall[] = [];
  #bytes = 0;

  constructor(member: ApiMember) {
    this.#member = member;
  }

  /** Returns the method behind this gate. */
  before(method: Method): Method {
    if (method.kind === 'unary') return { ...method, handle: this.#gated(method.handle) };
    if (method.kind === 'server-stream') return { ...method, handle: this.#gated(method.handle) };
    return {
      ...method,
      handle: (context: CallContext, reply: StreamReply) => {
        if (!this.#mustWait(context)) return method.handle(context, reply);
        const held = new HeldStream((failure) => reply.fail(failure));
        this.#hold(context, 0, () => held.release(() => (context.open ? method.handle(context, reply) : IGNORED)));
        return held;
      },
    };
  }

  #gated<Reply>(handle: (request: Uint8Array, context: CallContext, reply: Reply) => void): typeof handle {
    return (request, context, reply) => {
      if (!this.#mustWait(context)) return handle(request, context, reply);
      // The request's bytes belong to the connection.
      const copy = new Uint8Array(request);
      this.#hold(context, copy.length, () => handle(copy, context, reply));
    };
  }

  get #isForming(): boolean {
    const member = this.#member;
    return (member.group('default') === undefined || member.housekeeping.holdsClients) && !member.closed;
  }

  /** Agents, which name a keyspace, and clients that demand a leader want to know at once. */
  #mustWait(context: CallContext): boolean {
    if (!this.#isForming || this.#calls.length >= CALLS_MAX || this.#bytes >= BYTES_MAX) return false;
    return context.metadata('hasleader') !== 'true' && context.metadata(KEYSPACE_METADATA) === undefined;
  }

  #hold(context: CallContext, bytes: number, proceed: () => void): void {
    const { runtime, options } = this.#member;
    if (this.#calls.length === 0) runtime.clock.after(CHECK_EVERY, () => this.#release());
    this.#calls.push({ context, bytes, proceed, deadline: runtime.clock.now() + 5000 + 2 * options.electionTimeout });
    this.#bytes += bytes;
  }

  #release(): void {
    const { clock } = this.#member.runtime;
    const now = this.#isForming ? clock.now() : Number.POSITIVE_INFINITY;
    const open = this.#calls.filter(({ context }) => context.open);
    this.#calls = open.filter(({ deadline }) => deadline > now);
    this.#bytes = this.#calls.reduce((sum, { bytes }) => sum + bytes, 0);
    if (this.#calls.length > 0) clock.after(CHECK_EVERY, () => this.#release());
    for (const call of open) if (call.deadline <= now) call.proceed();
  }
}
