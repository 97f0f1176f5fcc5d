// A watch stream on a keyspace with several shards. Each watcher goes to the shard of its key or tag, through one inner stream for
// each shard. The ids are given out here, so the answers pass unchanged. Their revisions are those of the watcher's shard.
//
// When one inner stream breaks, the client must resume all watchers. The other shards are asked for their progress first, so that
// their quiet watchers do not resume at a compacted revision.
import type { Millis } from '@reknit/base';
import {
  createWatchRequest,
  decodeWatchResponse,
  encodeWatchRequest,
  type ResponseHeader,
  type WatchCreateRequest,
} from '@reknit/etcd-api';
import { type Failure, Status } from '@reknit/grpc';
import type { Clock } from '@reknit/runtime';
import { EtcdErrors } from '../../errors.js';
import type { KeyspaceRecord } from '../../shards/table.js';
import { MALFORMED } from '../context.js';
import { encodeAnswer } from '../watch/answers.js';
import { DUPLICATE_ID, decodeOrNothing, FIRST_KEY, NO_WATCHER } from '../watch/watch-call.js';
import { acrossShards, needsOneShard, shardOfKeys } from './addressing.js';
import type { Sink, Source } from './exchange.js';

/** An answer that creates or cancels a watcher has no events and is shorter than this, so longer ones need not be decoded. */
const NOTICE_BYTES_MAX = 1024;
/** Bounds the requests that wait, where each counts 100 bytes more than its length. */
const WAITING_BYTES_MAX = 8 * 1024 * 1024;
const ALL_WAITING_BYTES_MAX = 64 * 1024 * 1024;
const WAITING_OVERHEAD_BYTES = 100;
/** A shard that has not told its progress after this long is not waited for. */
const PROGRESS_WAIT: Millis = 250;
const PROGRESS_REQUEST = encodeWatchRequest(createWatchRequest({ progressRequest: {} }));

export interface SpreadWatchHost {
  readonly clock: Clock;
  readonly keyspace: KeyspaceRecord;
  /** The header of a refusal, which no shard has seen. */
  readonly header: ResponseHeader;
  /** The requests that wait in all such streams of this member. */
  readonly allWaiting: { bytes: number };
  /** Returns a watch stream on one shard that has not begun yet. */
  streamOn(index: number, sink: Sink): Source & { begin(): void };
}

export class SpreadWatch implements Source {
  readonly #host: SpreadWatchHost;
  readonly #sink: Sink;
  readonly #streams = new Map<number, Source>();
  /** The shard of each watcher. */
  readonly #watchers = new Map<bigint, number>();
  /** Clients match `created` answers to their requests by order, so the requests behind an unanswered one wait. */
  readonly #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  /** The watcher whose creation or cancellation is unanswered. */
  #awaited: bigint | undefined;
  /** The stream ends with this failure once the remaining inner streams have told their progress. */
  #ending: Failure | undefined;
  #nextId = 0n;
  #working = false;
  #full = false;
  #open = true;

  constructor(host: SpreadWatchHost, sink: Sink) {
    this.#host = host;
    this.#sink = sink;
  }

  onMessage(request: Uint8Array): void {
    if (!this.#open) return;
    this.#count(request.length + WAITING_OVERHEAD_BYTES);
    if (this.#waitingBytes > WAITING_BYTES_MAX || this.#host.allWaiting.bytes > ALL_WAITING_BYTES_MAX)
      return this.abort(EtcdErrors.tooManyRequests);
    this.#waiting.push(new Uint8Array(request));
    this.#work();
  }

  onEnd(): void {}

  drained(): void {
    this.#full = false;
    for (const stream of this.#streams.values()) stream.drained();
    this.#work();
  }

  cancel(): void {
    this.#open = false;
    this.#waiting.length = 0;
    this.#count(-this.#waitingBytes);
    for (const stream of this.#streams.values()) stream.cancel();
  }

  abort(failure: Failure | undefined): void {
    if (!this.#open) return;
    this.cancel();
    this.#sink.end(failure);
  }

  #count(bytes: number): void {
    this.#waitingBytes += bytes;
    this.#host.allWaiting.bytes += bytes;
  }

  #work(): void {
    if (this.#working) return;
    this.#working = true;
    while (this.#open && this.#ending === undefined && !this.#full && this.#awaited === undefined && this.#waiting.length > 0) {
      const bytes = this.#waiting.shift()!;
      this.#count(-bytes.length - WAITING_OVERHEAD_BYTES);
      this.#handle(bytes);
    }
    this.#working = false;
  }

  #handle(bytes: Uint8Array): void {
    const request = decodeOrNothing(bytes);
    if (request === undefined) this.abort(MALFORMED);
    else if (request.createRequest !== undefined) this.#create(request.createRequest);
    else if (request.progressRequest !== undefined) this.abort(needsOneShard(this.#host.keyspace, 'a progress request'));
    else if (request.cancelRequest !== undefined) {
      const index = this.#watchers.get(request.cancelRequest.watchId);
      if (index === undefined) return;
      this.#awaited = request.cancelRequest.watchId;
      this.#streamOn(index).onMessage(bytes);
    }
  }

  #create(request: WatchCreateRequest): void {
    const { keyspace } = this.#host;
    const index = shardOfKeys(keyspace, { key: request.key.length === 0 ? FIRST_KEY : request.key, rangeEnd: request.rangeEnd });
    if (index === undefined) return this.#refuse(acrossShards(keyspace).message);
    // The fragments of two shards could interleave, which clients do not expect.
    if (request.fragment) return this.#refuse(needsOneShard(keyspace, 'a watch with fragments').message);
    if (request.watchId !== 0n && this.#watchers.has(request.watchId)) return this.#refuse(DUPLICATE_ID);
    // Id 0 is given out once. The shard takes it for a request to choose, and its first choice is 0 too.
    const watchId = request.watchId === 0n ? this.#freeId() : request.watchId;
    this.#awaited = watchId;
    this.#watchers.set(watchId, index);
    this.#streamOn(index).onMessage(encodeWatchRequest(createWatchRequest({ createRequest: { ...request, watchId } })));
  }

  #freeId(): bigint {
    while (this.#watchers.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  #refuse(cancelReason: string): void {
    const { header } = this.#host;
    this.#pass(encodeAnswer({ header, watchId: NO_WATCHER, created: true, canceled: true, cancelReason }), undefined);
  }

  #streamOn(index: number): Source {
    const known = this.#streams.get(index);
    if (known !== undefined) return known;
    const stream = this.#host.streamOn(index, {
      send: (response, more) => this.#onAnswer(index, response, more),
      end: (failure) => this.#onStreamEnded(index, failure),
    });
    this.#streams.set(index, stream);
    stream.begin();
    return stream;
  }

  #onStreamEnded(index: number, failure: Failure | undefined): void {
    this.#streams.delete(index);
    if (failure?.code !== Status.unavailable || this.#streams.size === 0) return this.abort(failure);
    if (this.#ending !== undefined) return;
    this.#ending = failure;
    this.#host.clock.after(PROGRESS_WAIT, () => this.abort(failure));
    for (const stream of this.#streams.values()) stream.onMessage(PROGRESS_REQUEST);
  }

  /** The shard's answer would count for the watchers of all shards, so each of its own gets one instead. */
  #onProgress(shard: number, header: ResponseHeader): void {
    for (const [watchId, index] of this.#watchers) if (index === shard) this.#pass(encodeAnswer({ header, watchId }), undefined);
    this.#streams.get(shard)?.cancel();
    this.#onStreamEnded(shard, this.#ending);
  }

  #onAnswer(index: number, response: Uint8Array, more: readonly Uint8Array[] | undefined): boolean {
    if (more !== undefined || response.length > NOTICE_BYTES_MAX) return this.#pass(response, more);
    const { created, canceled, watchId, header, events } = decodeWatchResponse(response);
    if (this.#ending !== undefined && watchId === NO_WATCHER && !created && !canceled && events.length === 0) {
      this.#onProgress(index, header!);
      return true;
    }
    const room = this.#pass(response, more);
    if (canceled) this.#watchers.delete(created ? (this.#awaited ?? watchId) : watchId);
    if (created || (canceled && watchId === this.#awaited)) {
      this.#awaited = undefined;
      this.#work();
    }
    return room;
  }

  #pass(response: Uint8Array, more: readonly Uint8Array[] | undefined): boolean {
    this.#full = !(this.#open && this.#sink.send(response, more));
    return !this.#full;
  }
}
