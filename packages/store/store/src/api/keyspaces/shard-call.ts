// Finds a replica for one call: this member's own, or else another's through the relay. It asks the next one only while the call
// has certainly had no effect, so a write is applied at most once.
import { copyOf, type Millis, sharedCopyOf } from '@reknit/base';
import type { MessageCode } from '@reknit/base/codes';
import type { NodeId } from '@reknit/consensus';
import { type Failure, type Method, Status } from '@reknit/grpc';
import { EtcdErrors } from '../../errors.js';
import { isServing, type Replica } from '../../shards/replicas.js';
import { allReplicas, type PlacedShard, type ShardRecord, shardWithId } from '../../shards/table.js';
import type { ApiMember } from '../context.js';
import { HeldStream } from '../held-stream.js';
import { REPORT } from './descriptions.js';
import { FILL, type ShardRequest, type Sink, type Source } from './exchange.js';
import { LocalCall } from './local-call.js';
import { OutgoingCall } from './relayed-call.js';

/** After all replicas were asked in vain, the call waits this long for a newer table or link. */
const RETRY_AFTER: Millis = 25;

/** A replica that did not take a call is asked last for this long. */
const AVOID_FOR: Millis = 1000;
/** The time until which a member avoids each such replica. Every member has its own copy of a shard's record. */
const avoided = new WeakMap<ShardRecord, Map<NodeId, Millis>>();

/** These ask about the replica of the member that is called, so even one that is about to go answers them. */
const ABOUT_THE_REPLICA = /^\/etcdserverpb\.Maintenance\/(?:Status|Hash|HashKV)$/;

const DELETED: Failure = {
  code: Status.notFound,
  message: 'reknit: no keyspace for this call any more; it was deleted, or replaced by a restore',
  detailCode: 'error.keyspace-replaced' satisfies MessageCode,
};

const stillFilling = ({ name, keyspace }: PlacedShard): Failure => ({
  code: Status.failedPrecondition,
  message: `reknit: shard ${name} is being restored; wait for that, or repeat the interrupted  reknit keyspace restore  or  reknit keyspace recover ${keyspace.name} --from backup`,
  detailCode: 'error.shard-restoring' satisfies MessageCode,
});

/** Returns this member's replica, if it may answer clients. That of a lost shard stays open for a moment after its recovery. */
export function servingReplica({ shards }: ApiMember, shard: number): Replica | undefined {
  const replica = shards.replicas.of(shard);
  const isListed = shards.trust.isCurrent && shardWithId(shards.table, shard) !== undefined;
  return replica !== undefined && isListed && isServing(replica) ? replica : undefined;
}

/** The preferred leader comes first, which saves a hop. A replica that is leaving, damaged or avoided comes last. */
export function relayTarget(
  { shards, self, runtime }: ApiMember,
  shard: ShardRecord,
  asked: readonly NodeId[] = [],
  first?: NodeId,
): NodeId | undefined {
  const peers = allReplicas(shard).filter(
    ({ member }) => member !== self.nodeId && !asked.includes(member) && shards.answers(member),
  );
  const named = peers.find(({ member }) => member === first);
  const until = avoided.get(shard);
  const isAvoided = (member: NodeId): boolean => until?.has(member) === true && until.get(member)! > runtime.clock.now();
  const fit = peers.find(({ member, damaged }) => member !== shard.move?.from && damaged !== true && !isAvoided(member));
  return (named ?? fit ?? peers[0])?.member;
}

export class ShardCall implements Source, Sink {
  readonly #member: ApiMember;
  readonly #method: Method;
  readonly #sink: Sink;
  readonly #held: HeldStream | undefined;
  #call: ShardRequest;
  #keyspace: number | undefined;
  #hasConfirmed = false;
  #ownsRequest = false;
  #asked: NodeId[] = [];
  #giveUpAt: Millis | undefined;
  #source: Source | undefined;
  #open = true;

  /** @param call its request is copied if it is needed after `begin` */
  constructor(member: ApiMember, method: Method, call: ShardRequest, sink: Sink) {
    this.#member = member;
    this.#method = method;
    this.#call = call;
    this.#sink = sink;
    this.#held = method.kind === 'bidirectional' ? new HeldStream((failure) => this.abort(failure)) : undefined;
  }

  readonly begin = (): void => {
    if (!this.#open) return;
    const { shards, closed } = this.#member;
    const placed = shardWithId(shards.table, this.#call.shard);
    if (closed || placed === undefined) return this.end(closed ? EtcdErrors.stopped : EtcdErrors.noLeader);
    const { shard, keyspace } = placed;
    this.#keyspace = keyspace.id;
    if (shard.opensAt !== undefined && this.#call.path !== FILL && this.#call.path !== REPORT)
      return this.#refuseUnlessOpened(placed);
    this.#choose(shard, servingReplica(this.#member, shard.id));
  };

  #choose(shard: ShardRecord, local: Replica | undefined): void {
    const { self } = this.#member;
    const { first, path } = this.#call;
    // A replica that is about to go would end its calls with an unknown outcome.
    const passesOn = shard.move?.from === self.nodeId && !ABOUT_THE_REPLICA.test(path);
    const prefersLocal = local !== undefined && (first === undefined ? !passesOn : first === self.nodeId);
    const peer = prefersLocal ? undefined : relayTarget(this.#member, shard, this.#asked, first);
    if (peer !== undefined) return this.#relayTo(peer, shard);
    if (local === undefined) return this.#wait();
    const call = new LocalCall(local, this.#call, this);
    this.#source = call;
    call.begin(this.#method);
    this.#held?.release(() => call);
  }

  /** The shard may have been opened a moment ago, through another member. */
  #refuseUnlessOpened(placed: PlacedShard): void {
    if (this.#hasConfirmed) return this.end(stillFilling(placed));
    this.#hasConfirmed = true;
    this.#keepRequest();
    this.#member.group('_system')!.read({ ready: this.begin, failed: (failure) => this.end(failure) });
  }

  onMessage(request: Uint8Array): void {
    if (this.#open) this.#held?.onMessage(request);
  }

  onEnd(): void {
    if (this.#open) this.#held?.onEnd();
  }

  drained(): void {
    if (this.#open) this.#source?.drained();
  }

  cancel(): void {
    if (!this.#open) return;
    this.#open = false;
    this.#source?.cancel();
  }

  abort(failure: Failure): void {
    if (!this.#open) return;
    this.cancel();
    this.#sink.end(failure);
  }

  send(response: Uint8Array, more: readonly Uint8Array[] | undefined): boolean {
    if (!this.#open) return false;
    const room = this.#sink.send(response, more);
    // A relayed answer comes before its status, and a link that is lost between them must not end the call again.
    if (this.#method.kind === 'unary') this.#open = false;
    return room;
  }

  end(failure: Failure | undefined): void {
    if (!this.#open) return;
    this.#open = false;
    const isDeleted =
      failure?.code === Status.unavailable &&
      !this.#member.closed &&
      !this.#member.shards.table.keyspaces.some(({ id }) => id === this.#keyspace);
    this.#sink.end(isDeleted ? DELETED : failure);
  }

  #relayTo(peer: NodeId, shard: ShardRecord): void {
    this.#asked.push(peer);
    this.#keepRequest();
    const call: Source = new OutgoingCall(this.#member.shards.relay, peer, this.#method, this.#call, this, {
      accepted: () => this.#held?.release(() => call),
      retry: () => {
        avoided.set(shard, (avoided.get(shard) ?? new Map()).set(peer, this.#member.runtime.clock.now() + AVOID_FOR));
        this.begin();
      },
    });
    this.#source = call;
  }

  #wait(): void {
    const { runtime, options } = this.#member;
    const now = runtime.clock.now();
    this.#giveUpAt ??= now + (this.#call.requiresLeader ? options.electionTimeout : 5000 + 2 * options.electionTimeout);
    if (now >= this.#giveUpAt) return this.end(EtcdErrors.noLeader);
    this.#asked = [];
    this.#source = undefined;
    this.#keepRequest();
    // No replica has a leader. Each can still serve a serializable read, or wait for the election.
    this.#call = { ...this.#call, mayDecline: false };
    runtime.clock.after(RETRY_AFTER, this.begin);
  }

  /** The request's bytes belong to the connection. */
  #keepRequest(): void {
    if (this.#ownsRequest) return;
    this.#ownsRequest = true;
    const { shard, path, requiresLeader, peer, request, first } = this.#call;
    // A lock or a stream may wait for hours, and would keep a whole slab alive.
    const isBrief = this.#method.kind === 'unary' && path.startsWith('/etcdserverpb.KV/');
    const kept = isBrief ? sharedCopyOf(request) : copyOf(request);
    this.#call = { shard, path, requiresLeader, peer, request: kept, first, mayDecline: first === undefined };
  }
}
