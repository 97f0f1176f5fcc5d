// Runs the usual handler of a method on a replica of this member. When the replica closes, the handler sees a cancelled call, and so
// lets go of the state before that is closed.
import type { CallContext, Failure, Method, RequestStream, StreamReply, UnaryReply } from '@reknit/grpc';
import type { Group } from '../../group/group.js';
import type { Replica, ServedCall } from '../../shards/replicas.js';
import { KEYSPACE_METADATA } from '../context.js';
import { IGNORED } from '../held-stream.js';
import type { ShardRequest, Sink, Source } from './exchange.js';

export class LocalCall implements CallContext, UnaryReply, StreamReply, ServedCall, Source {
  readonly boundGroup: Group;
  readonly authority = '';
  readonly timeout = undefined;
  readonly peer: string;
  readonly #calls: Set<ServedCall>;
  readonly #call: ShardRequest;
  readonly #sink: Sink;
  #requests: RequestStream & { beforeClosing?(): void } = IGNORED;
  #phase: 'open' | 'ended' | 'cancelled' = 'open';
  #onCancel: (() => void) | undefined;
  #onDrain: (() => void) | undefined;

  constructor({ group, calls }: Replica, call: ShardRequest, sink: Sink) {
    this.boundGroup = group;
    this.peer = call.peer;
    this.#calls = calls;
    this.#call = call;
    this.#sink = sink;
    calls.add(this);
  }

  begin(method: Method): void {
    if (method.kind === 'bidirectional') this.#requests = method.handle(this, this);
    else method.handle(this.#call.request, this, this);
  }

  // The handler's side

  get open(): boolean {
    return this.#phase === 'open';
  }

  metadata(name: string): string | undefined {
    if (name === KEYSPACE_METADATA) return this.boundGroup.name;
    return name === 'hasleader' && this.#call.requiresLeader ? 'true' : undefined;
  }

  onCancel(callback: () => void): void {
    if (this.#phase === 'cancelled') callback();
    else this.#onCancel = callback;
  }

  onDrain(callback: () => void): void {
    this.#onDrain = callback;
  }

  ok(response: Uint8Array, more?: readonly Uint8Array[]): void {
    if (!this.#leave('ended')) return;
    this.#sink.send(response, more);
    this.#sink.end(undefined);
  }

  send(response: Uint8Array): boolean {
    return this.open && this.#sink.send(response, undefined);
  }

  sendParts(response: Uint8Array, more: readonly Uint8Array[]): boolean {
    return this.open && this.#sink.send(response, more);
  }

  end(): void {
    if (this.#leave('ended')) this.#sink.end(undefined);
  }

  fail(failure: Failure): void {
    if (this.#leave('ended')) this.#sink.end(failure);
  }

  // The client's side

  onMessage(request: Uint8Array): void {
    if (this.open) this.#requests.onMessage(request);
  }

  onEnd(): void {
    if (this.open) this.#requests.onEnd();
  }

  drained(): void {
    if (this.open) this.#onDrain?.();
  }

  cancel(): void {
    if (this.#leave('cancelled')) this.#onCancel?.();
  }

  abort(failure: Failure): void {
    if (this.open) this.#requests.beforeClosing?.();
    if (!this.open) return;
    this.cancel();
    this.#sink.end(failure);
  }

  #leave(phase: 'ended' | 'cancelled'): boolean {
    if (!this.open) return false;
    this.#phase = phase;
    this.#calls.delete(this);
    return true;
  }
}
