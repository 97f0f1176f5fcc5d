// While a cluster forms, a member has no groups. Calls that arrive then wait, as with etcd, instead of failing. A call that has waited
// for a request timeout goes on to its handler, which refuses it for lack of a leader. Calls also wait for the initial
// corruption check, but are served after that timeout.
//
// A member that was added as a voter is a learner until it has caught up. etcd's clients do not expect a learner's refusal from a
// voter, so their calls wait then too, and fail for lack of a leader after that timeout.
import { type Millis, PROOF_HEADER } from '@reknit/base';
import type { CallContext, Method, RequestStream, StreamReply, UnaryReply } from '@reknit/grpc';
import { EtcdErrors } from '../errors.js';
import { type ApiMember, KEYSPACE_METADATA } from './context.js';
import { HeldStream, IGNORED } from './held-stream.js';

const CHECK_EVERY: Millis = 20;
/** Calls beyond these limits do not wait. */
const CALLS_MAX = 10_000;
const BYTES_MAX = 64 * 1024 * 1024;

/** These report on the member itself, so they do not wait for the cluster to form. */
const ANSWERED_WHILE_FORMING = /^\/(reknit\.|etcdserverpb\.Maintenance\/Status$)/;
/** This shows what a joining member waits for. */
const ANSWERED_WHILE_JOINING = '/reknit.v1.Configuration/Show';
/** Reknit's client sends this if it has other endpoints, which it tries at once after a learner's refusal. */
const FAILOVER_METADATA = 'reknit-failover';

interface HeldCall {
  readonly path: string;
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
  before(path: string, method: Method): Method {
    if (method.kind === 'unary') return { ...method, handle: this.#gated(path, method.handle) };
    if (method.kind === 'server-stream') return { ...method, handle: this.#gated(path, method.handle) };
    return {
      ...method,
      handle: (context: CallContext, reply: StreamReply) => {
        if (!this.#isEarly(path, context)) return method.handle(context, reply);
        const open = (): RequestStream =>
          context.open && this.#admits(path, context, reply) ? method.handle(context, reply) : IGNORED;
        const held = new HeldStream((failure) => reply.fail(failure));
        this.#hold({ path, context, bytes: 0, proceed: () => held.release(open) });
        return held;
      },
    };
  }

  #gated<Reply extends Pick<UnaryReply, 'fail'>>(
    path: string,
    handle: (request: Uint8Array, context: CallContext, reply: Reply) => void,
  ): typeof handle {
    return (request, context, reply) => {
      if (!this.#isEarly(path, context)) return handle(request, context, reply);
      // The request's bytes belong to the connection.
      const copy = new Uint8Array(request);
      this.#hold({
        path,
        context,
        bytes: copy.length,
        proceed: () => this.#admits(path, context, reply) && handle(copy, context, reply),
      });
    };
  }

  /** Agents, which name a keyspace, want to know at once. */
  #isEarly(path: string, context: CallContext): boolean {
    const member = this.#member;
    if (this.#awaitsVote(path, context)) return true;
    const isForming = (member.group('default') === undefined || member.housekeeping.holdsClients) && !member.closed;
    return isForming && context.metadata(KEYSPACE_METADATA) === undefined && !ANSWERED_WHILE_FORMING.test(path);
  }

  /** Agents and the reknit command follow the progress of a joining member, so they get a learner's answers. */
  #awaitsVote(path: string, context: CallContext): boolean {
    if (!this.#member.isJoining || this.#member.closed || path === ANSWERED_WHILE_JOINING) return false;
    const keyspace = context.metadata(KEYSPACE_METADATA);
    const isAgent = keyspace === '_system' || keyspace === 'default' || context.metadata(PROOF_HEADER) !== undefined;
    return !isAgent && context.metadata(FAILOVER_METADATA) === undefined;
  }

  /** Fails the call unless it may go on to its handler. */
  #admits(path: string, context: CallContext, reply: Pick<UnaryReply, 'fail'>): boolean {
    if (!this.#awaitsVote(path, context)) return true;
    reply.fail(EtcdErrors.noLeader);
    return false;
  }

  /** A client that demands a leader wants to know at once. */
  #hold(call: Omit<HeldCall, 'deadline'>): void {
    const { runtime, options } = this.#member;
    if (this.#calls.length >= CALLS_MAX || this.#bytes >= BYTES_MAX || call.context.metadata('hasleader') === 'true')
      return call.proceed();
    if (this.#calls.length === 0) runtime.clock.after(CHECK_EVERY, () => this.#release());
    this.#calls.push({ ...call, deadline: runtime.clock.now() + 5000 + 2 * options.electionTimeout });
    this.#bytes += call.bytes;
  }

  #release(): void {
    const { clock } = this.#member.runtime;
    const now = clock.now();
    const waits = ({ path, context, deadline }: HeldCall): boolean => deadline > now && this.#isEarly(path, context);
    const open = this.#calls.filter(({ context }) => context.open);
    const due = open.filter((call) => !waits(call));
    this.#calls = open.filter(waits);
    this.#bytes = this.#calls.reduce((sum, { bytes }) => sum + bytes, 0);
    if (this.#calls.length > 0) clock.after(CHECK_EVERY, () => this.#release());
    for (const call of due) call.proceed();
  }
}
