// The two ends of a call that a member relays to another, which holds its shard. A call takes at most this one hop.
//
// open: `u32 shard | string path | bool requires leader | string peer`, followed by the request unless the call is bidirectional
// end:  `u8 status | string message`
import { ByteReader, ByteWriter, EMPTY_BYTES } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import { type Failure, type Method, type Services, Status, type StatusCode } from '@reknit/grpc';
import { EtcdErrors } from '../../errors.js';
import { type Channel, type ChannelHandlers, Signal } from '../../shards/relay/channel.js';
import type { Relay } from '../../shards/relay/relay.js';
import { isServing, type Replicas } from '../../shards/replicas.js';
import type { ShardRequest, Sink, Source } from './exchange.js';
import { LocalCall } from './local-call.js';

/** A client that sends requests faster than the link carries them loses its stream. */
const QUEUED_REQUEST_BYTES_MAX = 8 * 1024 * 1024;
/** While more than this waits for the links, a large answer is refused. A stream needs no limit, because it waits for its queue. */
const QUEUED_ANSWER_BYTES_MAX = 128 * 1024 * 1024;
const SMALL_ANSWER_BYTES_MAX = 64 * 1024;

export interface RelayOutcomes {
  /** A bidirectional call may send its requests from now on. */
  accepted(): void;
  /** Nothing has happened that would forbid asking another member. */
  retry(): void;
}

export class OutgoingCall implements ChannelHandlers, Source {
  readonly #channel: Channel;
  readonly #sink: Sink;
  readonly #outcomes: RelayOutcomes;
  /** A write is never sent again, because it may have been applied. */
  #repeatable: boolean;

  constructor(relay: Relay, peer: NodeId, method: Method, call: ShardRequest, sink: Sink, outcomes: RelayOutcomes) {
    const isBidirectional = method.kind === 'bidirectional';
    this.#sink = sink;
    this.#outcomes = outcomes;
    this.#repeatable = method.kind !== 'unary' || method.undecided === undefined;
    // A write or a snapshot would be given up for a mere suspicion. Reads, watches and keep-alives lose nothing by starting again.
    this.#channel = relay.open(peer, this, this.#repeatable && method.kind !== 'server-stream' ? 'breaks' : 'waits');
    this.#channel.send(
      Signal.open,
      new ByteWriter().u32(call.shard).string(call.path).bool(call.requiresLeader).string(call.peer).view(),
    );
    if (!isBidirectional) this.#channel.sendMessage([call.request]);
  }

  onSignal(signal: number, payload: Uint8Array): void {
    if (signal === Signal.refused) {
      this.#channel.close();
      return this.#outcomes.retry();
    }
    this.#repeatable = false;
    if (signal === Signal.accepted) this.#outcomes.accepted();
    else if (signal === Signal.end) {
      this.#channel.close();
      this.#sink.end(readEnd(payload));
    } else if (signal === Signal.message && !this.#sink.send(payload, undefined)) this.#channel.pause();
  }

  onDrain(): void {}

  onBroken(): void {
    if (this.#repeatable) this.#outcomes.retry();
    else this.#sink.end(EtcdErrors.timeoutConnectionLost);
  }

  onMessage(request: Uint8Array): void {
    if (this.#channel.queuedBytes <= QUEUED_REQUEST_BYTES_MAX) return this.#channel.sendMessage([new Uint8Array(request)]);
    this.#channel.cancel();
    this.#sink.end(EtcdErrors.tooManyRequests);
  }

  onEnd(): void {
    this.#channel.send(Signal.halfClose);
  }

  drained(): void {
    this.#channel.resume();
  }

  cancel(): void {
    this.#channel.cancel();
  }
}

export class IncomingCall implements ChannelHandlers, Sink {
  readonly #replicas: Pick<Replicas, 'of'>;
  readonly #relay: Pick<Relay, 'queuedBytes'>;
  readonly #methods: Services;
  readonly #channel: () => Channel;
  /** A call that waits for its request. */
  #opened: ShardRequest | undefined;
  #local: LocalCall | undefined;

  constructor(replicas: Pick<Replicas, 'of'>, relay: Pick<Relay, 'queuedBytes'>, methods: Services, channel: () => Channel) {
    this.#replicas = replicas;
    this.#relay = relay;
    this.#methods = methods;
    this.#channel = channel;
  }

  onSignal(signal: number, payload: Uint8Array): void {
    if (signal === Signal.open) this.#onOpen(new ByteReader(payload));
    else if (signal === Signal.halfClose) this.#local?.onEnd();
    else if (this.#local !== undefined) this.#local.onMessage(payload);
    else if (this.#opened !== undefined) this.#begin({ ...this.#opened, request: payload });
  }

  onDrain(): void {
    this.#local?.drained();
  }

  onBroken(): void {
    this.#local?.cancel();
  }

  send(response: Uint8Array, more: readonly Uint8Array[] = []): boolean {
    const channel = this.#channel();
    const parts = [response, ...more];
    const refusal = this.#relay.queuedBytes > QUEUED_ANSWER_BYTES_MAX ? this.#refusalOf(parts) : undefined;
    if (refusal === undefined) channel.sendMessage(parts);
    else this.end(refusal);
    return channel.queuedBytes === 0;
  }

  end(failure: Failure | undefined): void {
    const payload = new ByteWriter().u8(failure?.code ?? Status.ok).string(failure?.message ?? '');
    this.#finish(Signal.end, payload.view());
  }

  /** A write has been applied, so its failure must not invite a retry. */
  #refusalOf(answer: readonly Uint8Array[]): Failure | undefined {
    const method = this.#methods.get(this.#opened?.path ?? '');
    const isLarge = answer.reduce((sum, { length }) => sum + length, 0) > SMALL_ANSWER_BYTES_MAX;
    return method?.kind === 'unary' && isLarge ? (method.undecided ?? EtcdErrors.tooManyRequests) : undefined;
  }

  #onOpen(reader: ByteReader): void {
    const call = { shard: reader.u32(), path: reader.string(), requiresLeader: reader.bool(), peer: reader.string() };
    this.#opened = { ...call, peer: `${this.#channel().peer} ${call.peer}`, request: EMPTY_BYTES };
    if (this.#methods.get(call.path)?.kind === 'bidirectional') this.#begin(this.#opened);
  }

  #begin(call: ShardRequest): void {
    const replica = this.#replicas.of(call.shard);
    const method = this.#methods.get(call.path);
    if (replica === undefined || !isServing(replica) || method === undefined) return this.#finish(Signal.refused, EMPTY_BYTES);
    if (method.kind === 'bidirectional') this.#channel().send(Signal.accepted);
    this.#local = new LocalCall(replica, call, this);
    this.#local.begin(method);
  }

  #finish(signal: number, payload: Uint8Array): void {
    const channel = this.#channel();
    channel.send(signal, payload);
    channel.finish();
  }
}

function readEnd(payload: Uint8Array): Failure | undefined {
  const reader = new ByteReader(payload);
  const code = reader.u8() as StatusCode;
  return code === Status.ok ? undefined : { code, message: reader.string() };
}
