// Stands in front of the etcd services. A call that names a sharded keyspace is checked here and sent to its shard; every other
// call passes. A shard has no users and allows everything, so this is the only place that checks a caller's roles.
import { EMPTY_BYTES, type Millis } from '@reknit/base';
import { ROUTE_METADATA } from '@reknit/etcd-api';
import {
  type CallContext,
  type Failure,
  type Method,
  type RequestStream,
  type Services,
  Status,
  type StreamReply,
  type UnaryReply,
} from '@reknit/grpc';
import type { KeyUse } from '../../auth/access.js';
import { EtcdErrors } from '../../errors.js';
import type { Group } from '../../group/group.js';
import type { Replica } from '../../shards/replicas.js';
import type { ShardTable } from '../../shards/table.js';
import { denial, failWhenEnabled, identify } from '../auth/identify.js';
import { mayHaveMissedEnabling } from '../auth/missed-enabling.js';
import { type ApiMember, headerOf, KEYSPACE_METADATA, leaderRequired, learnersRefusal } from '../context.js';
import { HeldStream } from '../held-stream.js';
import { type Address, addressOf, destinationOf, METHOD_RULES, type MethodRule, WATCH } from './addressing.js';
import { awaitRestore } from './await-restore.js';
import { REPORT, reportMethod } from './descriptions.js';
import { FILL, HOLDINGS, type ShardRequest, type Sink, type Source, streamSink, unarySink } from './exchange.js';
import { FILL_METHOD } from './fill-method.js';
import { withKeyspace } from './listener.js';
import { IncomingCall } from './relayed-call.js';
import { RouteHints } from './route-hints.js';
import { ShardCall, servingReplica } from './shard-call.js';
import { SpreadWatch } from './spread-watch.js';
import { holdingsMethod } from './survey.js';

/** With users on, a member serves shards for this long after a read barrier of `default`. So a revoked role admits no request after it. */
const ROLES_TRUSTED_FOR: Millis = 5000;

type Begun = Source & { abort(failure: Failure): void };

/** A call on its way through the router. */
interface Routing {
  readonly path: string;
  readonly rule: MethodRule;
  readonly context: CallContext;
  readonly sink: Sink;
  readonly request: Uint8Array;
  /** The groups whose barrier it has passed. */
  readonly confirmed: readonly Group[];
  /** Hands the call to `default`. */
  readonly toDefault: () => void;
  /** It is called before the call can be answered. */
  readonly onBegun: (call: Begun, address: Address) => void;
}

export class KeyspaceRouter {
  readonly #member: ApiMember;
  readonly #methods: Services;
  readonly #hints: RouteHints;
  readonly #watchRequests = { bytes: 0 };
  #rolesTrustedUntil: Millis = Number.NEGATIVE_INFINITY;
  /** Calls come in runs with the same metadata. */
  #latest: { readonly table: ShardTable; readonly metadata: string; readonly address: Address | Failure } | undefined;

  /** @param services the methods without any guard, which serve the calls of this member's replicas */
  constructor(member: ApiMember, services: Services) {
    const { relay, replicas } = member.shards;
    const methods = new Map([...services].filter(([path]) => path in METHOD_RULES)).set(REPORT, reportMethod(member));
    methods.set(HOLDINGS, holdingsMethod(member)).set(FILL, FILL_METHOD);
    this.#member = member;
    this.#methods = methods;
    this.#hints = new RouteHints(member);
    const replicaFor = (shard: number, path: string): Replica | undefined =>
      path === HOLDINGS ? replicas.of(shard) : servingReplica(member, shard);
    relay.acceptor = (channel) => new IncomingCall(replicaFor, relay, methods, channel);
  }

  /** Returns a call that has not begun yet. */
  callOf(call: ShardRequest, sink: Sink): ShardCall {
    return new ShardCall(this.#member, this.#methods.get(call.path)!, call, sink);
  }

  /** Returns the method behind this router. */
  before(path: string, method: Method): Method {
    const rule = METHOD_RULES[path];
    if (rule === undefined) return method;
    const common = { path, rule, confirmed: [], toDefault: () => undefined };
    if (method.kind === 'unary') {
      return {
        ...method,
        handle: (request: Uint8Array, context: CallContext, reply: UnaryReply) => {
          if (isForCoreGroup(context)) return method.handle(request, context, reply);
          const kept = rule.unaddressed === 'default' ? new Uint8Array(request) : request;
          const toDefault = (): void => method.handle(kept, withKeyspace(context, 'default'), reply);
          const onBegun = (call: Begun): void => context.onCancel(() => call.cancel());
          // Spreading `common` here would cost more than the routing itself.
          this.#route({ path, rule, confirmed: common.confirmed, toDefault, context, request, sink: unarySink(reply), onBegun });
        },
      };
    }
    if (method.kind === 'server-stream') {
      return {
        ...method,
        handle: (request: Uint8Array, context: CallContext, reply: StreamReply) => {
          if (isForCoreGroup(context)) return method.handle(request, context, reply);
          this.#route({ ...common, context, request, ...this.#streamEnds(context, reply, undefined) });
        },
      };
    }
    return {
      ...method,
      handle: (context: CallContext, reply: StreamReply): RequestStream => {
        if (isForCoreGroup(context)) return method.handle(context, reply);
        const held: HeldStream = new HeldStream((failure) => reply.fail(failure));
        this.#route({ ...common, context, request: EMPTY_BYTES, ...this.#streamEnds(context, reply, held, rule.use) });
        return held;
      },
    };
  }

  /** A stream that began while users were off ends when they are turned on, because nobody has checked it. */
  #streamEnds(
    context: CallContext,
    reply: StreamReply,
    held: HeldStream | undefined,
    use: KeyUse = 'read',
  ): Pick<Routing, 'sink' | 'onBegun'> {
    const client = streamSink(reply);
    let unguard = (): void => undefined;
    const end = (failure: Failure | undefined): void => {
      unguard();
      client.end(failure);
    };
    const onBegun: Routing['onBegun'] = (call, address) => {
      unguard = failWhenEnabled(this.#member, (failure) => call.abort(failure));
      reply.onDrain(() => call.drained());
      context.onCancel(() => {
        unguard();
        call.cancel();
      });
      held?.release(() => checked(call, this.#roleCheck(context, address, use)));
    };
    return { sink: { send: client.send, end }, onBegun };
  }

  #route(routing: Routing): void {
    const member = this.#member;
    const { context, sink, rule } = routing;
    const [system, users] = [member.group('_system'), member.group('default')];
    if (member.closed) return sink.end(EtcdErrors.stopped);
    if (system === undefined || users === undefined) return sink.end(EtcdErrors.noLeader);
    if (member.shards.isRestoring) return this.#afterRestore(routing);
    const address = this.#addressOf(context.metadata(KEYSPACE_METADATA) ?? '');
    if ('code' in address) {
      // The keyspace may have been created a moment ago, through another member.
      const mayBeNew = address.code === Status.notFound && !routing.confirmed.includes(system) && !member.isLearner;
      return mayBeNew ? this.#confirm(system, routing) : sink.end(address);
    }
    if (address.index === undefined && rule.unaddressed === 'default') return routing.toDefault();
    const isSpread = address.index === undefined && routing.path === WATCH;
    const destination = isSpread ? { index: 0, use: rule.use } : destinationOf(address, rule, routing.request);
    if ('code' in destination) return sink.end(destination);
    const refusal = learnersRefusal(member) ?? this.#checkRoles(users, routing, address, destination.use);
    if (refusal === 'unsure') this.#confirm(users, routing);
    else if (refusal !== undefined) sink.end(refusal);
    else if (isSpread) routing.onBegun(this.#spreadWatch(routing, address, users), address);
    else this.#begin(routing, address, destination.index);
  }

  #begin(routing: Routing, address: Address, index: number): void {
    const { context, path, sink } = routing;
    const wantsHint = context.metadata(ROUTE_METADATA) !== undefined && this.#methods.get(path)?.kind === 'unary';
    const call = this.#callOn(routing, address, index, wantsHint ? this.#hints.appendTo(sink, address, index) : sink);
    routing.onBegun(call, address);
    call.begin();
  }

  #addressOf(metadata: string): Address | Failure {
    const { table } = this.#member.shards;
    if (this.#latest?.table !== table || this.#latest.metadata !== metadata)
      this.#latest = { table, metadata, address: addressOf(table, metadata) };
    return this.#latest.address;
  }

  /** A refusal is final only after a barrier, because the role may have been granted a moment ago. */
  #checkRoles(users: Group, routing: Routing, { keyspace }: Address, use: KeyUse | undefined): Failure | 'unsure' | undefined {
    const member = this.#member;
    const isConfirmed = routing.confirmed.includes(users);
    if (!isConfirmed && !member.authEnabled && mayHaveMissedEnabling(member)) return 'unsure';
    // The guard has checked such a call, unless it has let it pass before this member learnt that users are on.
    if (use === undefined)
      return isConfirmed ? denial(member, users, routing.context, (access, caller) => access.checkRoot(caller)) : undefined;
    const denied = denial(member, users, routing.context, (access, caller) => access.checkKeyspace(caller, use, keyspace.name));
    if (isConfirmed) return denied;
    const isCurrent = users.caughtUpOnce && (!member.authEnabled || member.runtime.clock.now() < this.#rolesTrustedUntil);
    return isCurrent && denied === undefined ? undefined : 'unsure';
  }

  /** A stream outlives its token. Each of its requests needs the role, but watchers that exist go on, as in etcd. */
  #roleCheck(context: CallContext, { keyspace }: Address, use: KeyUse): () => Failure | undefined {
    const users = this.#member.group('default')!;
    const caller = identify(this.#member, users, context);
    if ('code' in caller) return () => caller;
    const known = caller.kind === 'user' ? { ...caller, tokenRevision: 0 } : caller;
    return () => users.auth.access.checkKeyspace(known, use, keyspace.name);
  }

  #afterRestore(routing: Routing): void {
    // The request's bytes belong to the connection.
    const again = { ...routing, request: new Uint8Array(routing.request) };
    awaitRestore(this.#member, again.context, (failure) =>
      failure === undefined ? this.#route(again) : again.sink.end(failure),
    );
  }

  /** Routes the call again after a read barrier. */
  #confirm(group: Group, routing: Routing): void {
    const { context, sink } = routing;
    const noLeader = leaderRequired(group, context);
    if (noLeader !== undefined) return sink.end(noLeader);
    const askedAt = this.#member.runtime.clock.now();
    // The request's bytes belong to the connection.
    const again = { ...routing, request: new Uint8Array(routing.request), confirmed: [...routing.confirmed, group] };
    group.read({
      ready: () => {
        if (group.name === 'default') this.#rolesTrustedUntil = Math.max(this.#rolesTrustedUntil, askedAt + ROLES_TRUSTED_FOR);
        if (context.open) this.#route(again);
      },
      failed: (failure) => sink.end(failure),
    });
  }

  #spreadWatch(routing: Routing, address: Address, users: Group): SpreadWatch {
    const streamOn = (index: number, sink: Sink): ShardCall => this.#callOn(routing, address, index, sink);
    return new SpreadWatch(
      {
        keyspace: address.keyspace,
        header: headerOf(this.#member, users, 0),
        streamOn,
        allWaiting: this.#watchRequests,
        clock: this.#member.runtime.clock,
      },
      routing.sink,
    );
  }

  #callOn({ path, context, request }: Routing, { keyspace }: Address, index: number, sink: Sink): ShardCall {
    const requiresLeader = context.metadata('hasleader') === 'true';
    // A stream over all shards may outlive the recovery of one.
    const { shards } = this.#member.shards.table.keyspaces.find(({ id }) => id === keyspace.id) ?? keyspace;
    return this.callOf({ shard: shards[index]!.id, path, requiresLeader, peer: context.peer, request }, sink);
  }
}

const checked = (call: Begun, check: () => Failure | undefined): RequestStream => ({
  onMessage: (request) => {
    const denied = check();
    if (denied === undefined) call.onMessage(request);
    else call.abort(denied);
  },
  onEnd: () => call.onEnd(),
});

function isForCoreGroup(context: CallContext): boolean {
  const name = context.metadata(KEYSPACE_METADATA);
  return name === undefined || name === '_system' || name === 'default';
}
