// The two ends of a call that a member relays to another, which holds its shard. A call takes at most this one hop.
//
// open: `u32 shard | string path | bool requires leader | string peer | bool may decline`, followed by the request unless the call is
//       bidirectional.
// end:  `u8 status | string message`
import { ByteReader, ByteWriter, copyOf, EMPTY_BYTES, equalBytes, sharedCopyOf, utf8Decode, utf8Encode } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import { type Failure, type Method, type Services, Status, type StatusCode } from '@reknit/grpc';
import { EtcdErrors } from '../../errors.js';
import { type Channel, type ChannelHandlers, Signal } from '../../shards/relay/channel.js';
import type { Relay } from '../../shards/relay/relay.js';
import type { Replica } from '../../shards/replicas.js';
import type { ShardRequest, Sink, Source } from './exchange.js';
import { LocalCall } from './local-call.js';

/** A client that sends requests faster than the link carries them loses its stream. */
const QUEUED_REQUEST_BYTES_MAX = 8 * 1024 * 1024;
/** While more than this waits for the links, a large answer is refused. A stream needs no limit, because it waits for its queue. */
const QUEUED_ANSWER_BYTES_MAX = 128 * 1024 * 1024;
const SMALL_ANSWER_BYTES_MAX = 64 * 1024;

/** These calls wait for events without a time limit, so they would never leave a replica that is cut off. */
const WAITS_FOR_EVENTS = /\/(?:Watch|LeaseKeepAlive|Lock|Campaign|Observe)$/;

/** The status of a call that has succeeded. */
const END_OK = new ByteWriter().u8(Status.ok).string('').copy();

/** Converts a text that is mostly the same as in the call before, because a conversion costs more than a comparison. */
class RepeatedText {
  #text = '';
  #bytes = EMPTY_BYTES;

  encode(text: string): Uint8Array {
    if (text !== this.#text) [this.#text, this.#bytes] = [text, utf8Encode(text)];
    return this.#bytes;
  }

  decode(bytes: Uint8Array): string {
    if (!equalBytes(bytes, this.#bytes)) [this.#text, this.#bytes] = [utf8Decode(bytes), copyOf(bytes)];
    return this.#text;
  }
}

const sent = { head: new ByteWriter(), path: new RepeatedText(), peer: new RepeatedText() };
const received = { path: new RepeatedText(), peer: new RepeatedText() };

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
  readonly #isUnary: boolean;
  /** A write is never sent again, because it may have been applied. */
  #repeatable: boolean;

  constructor(relay: Relay, peer: NodeId, method: Method, call: ShardRequest, sink: Sink, outcomes: RelayOutcomes) {
    const isBidirectional = method.kind === 'bidirectional';
    this.#sink = sink;
    this.#outcomes = outcomes;
    this.#isUnary = method.kind === 'unary';
    this.#repeatable = method.kind !== 'unary' || method.undecided === undefined;
    // A write or a snapshot would be given up for a mere suspicion. Reads, watches and keep-alives lose nothing by starting again.
    this.#channel = relay.open(peer, this, this.#repeatable && method.kind !== 'server-stream' ? 'breaks' : 'waits');
    const head = sent.head.reset().u32(call.shard).bytes(sent.path.encode(call.path)).bool(call.requiresLeader);
    head.bytes(sent.peer.encode(call.peer)).bool(call.mayDecline === true);
    this.#channel.send(Signal.open, sharedCopyOf(head.view()));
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
    } else if (signal === Signal.message) {
      // The answers of a stream may wait long for a slow client.
      if (!this.#sink.send(this.#isUnary ? payload : copyOf(payload), undefined)) this.#channel.pause();
    }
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

type Opened = Omit<ShardRequest, 'request'>;

/** Returns this member's replica of the shard, if it may serve that method. */
type ReplicaFor = (shard: number, path: string) => Replica | undefined;

export class IncomingCall implements ChannelHandlers, Sink {
  readonly #replicaFor: ReplicaFor;
  readonly #relay: Pick<Relay, 'queuedBytes'>;
  readonly #methods: Services;
  readonly #channel: () => Channel;
  /** A call that waits for its request. */
  #opened: Opened | undefined;
  #local: LocalCall | undefined;
  #unmonitor: (() => void) | undefined;

  constructor(replicaFor: ReplicaFor, relay: Pick<Relay, 'queuedBytes'>, methods: Services, channel: () => Channel) {
    this.#replicaFor = replicaFor;
    this.#relay = relay;
    this.#methods = methods;
    this.#channel = channel;
  }

  onSignal(signal: number, payload: Uint8Array): void {
    if (signal === Signal.open) this.#onOpen(new ByteReader(payload));
    else if (signal === Signal.halfClose) this.#local?.onEnd();
    else if (this.#local !== undefined) this.#local.onMessage(copyOf(payload));
    else if (this.#opened !== undefined) this.#begin(this.#opened, payload);
  }

  onDrain(): void {
    this.#local?.drained();
  }

  onBroken(): void {
    this.#unmonitor?.();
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
    this.#finish(Signal.end, failure === undefined ? END_OK : new ByteWriter().u8(failure.code).string(failure.message).view());
  }

  /** A write has been applied, so its failure must not invite a retry. */
  #refusalOf(answer: readonly Uint8Array[]): Failure | undefined {
    const method = this.#methods.get(this.#opened?.path ?? '');
    const isLarge = answer.reduce((sum, { length }) => sum + length, 0) > SMALL_ANSWER_BYTES_MAX;
    return method?.kind === 'unary' && isLarge ? (method.undecided ?? EtcdErrors.tooManyRequests) : undefined;
  }

  #onOpen(reader: ByteReader): void {
    this.#opened = {
      shard: reader.u32(),
      path: received.path.decode(reader.bytesView()),
      requiresLeader: reader.bool(),
      peer: `${this.#channel().peer} ${received.peer.decode(reader.bytesView())}`,
      mayDecline: reader.bool(),
    };
    if (this.#methods.get(this.#opened.path)?.kind === 'bidirectional') this.#begin(this.#opened, EMPTY_BYTES);
  }

  #begin({ shard, path, requiresLeader, peer, mayDecline }: Opened, request: Uint8Array): void {
    const replica = this.#replicaFor(shard, path);
    const method = this.#methods.get(path);
    if (replica === undefined || method === undefined) return this.#finish(Signal.refused, EMPTY_BYTES);
    if (mayDecline && replica.group.lacksLeader) return this.#finish(Signal.refused, EMPTY_BYTES);
    if (WAITS_FOR_EVENTS.test(path)) {
      // A client that has not asked for `noLeader` would give up after it, but resumes after a time-out.
      const failure = requiresLeader ? EtcdErrors.noLeader : EtcdErrors.timeout;
      this.#unmonitor = replica.group.leaderMonitor.add(() => this.#local?.abort(failure));
    }
    if (method.kind === 'bidirectional') this.#channel().send(Signal.accepted);
    this.#local = new LocalCall(replica, { shard, path, requiresLeader, peer, request }, this);
    this.#local.begin(method);
  }

  #finish(signal: number, payload: Uint8Array): void {
    const channel = this.#channel();
    this.#unmonitor?.();
    channel.send(signal, payload);
    channel.finish();
  }
}

function readEnd(payload: Uint8Array): Failure | undefined {
  const reader = new ByteReader(payload);
  const code = reader.u8() as StatusCode;
  return code === Status.ok ? undefined : { code, message: reader.string() };
}
