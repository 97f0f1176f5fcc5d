// One client's watch stream: requests in; answers, events and progress out, all of them in the order in which they are
// handed to the one queue of the transport. Half-closing changes nothing: a stream ends when its client goes away.
//
// Nothing but answers to requests is ever queued for a client that does not read; events it reads from the history later.

import { concatBytes, EMPTY_BYTES, MalformedBytesError } from '@reknit/base';
import {
  decodeWatchRequest,
  type ResponseHeader,
  type WatchCreateRequest,
  type WatchRequest,
  type WatchResponse,
} from '@reknit/etcd-api';
import { type CallContext, type Failure, type RequestStream, STATUS_NAMES, Status, type StreamReply } from '@reknit/grpc';
import { type StreamSink, selectsNothing, type WatchStream } from '@reknit/mvcc';
import type { Timer } from '@reknit/runtime';
import { EtcdErrors } from '../../errors.js';
import type { Group } from '../../group/group.js';
import { denial, failWhenEnabled } from '../auth/identify.js';
import type { ApiMember } from '../context.js';
import { headerOf, MALFORMED } from '../context.js';
import { encodeAnswer } from './answers.js';
import { ClientWatcher, type WatcherOwner } from './client-watcher.js';

/** etcd uses this id for an answer that concerns no watcher, or all of them. */
export const NO_WATCHER: bigint = -1n;
const EMPTY_RANGE = 'mvcc: watcher range is empty';
export const DUPLICATE_ID: string = 'mvcc: duplicate watch ID provided on the WatchStream';
/** This is the smallest possible key. */
export const FIRST_KEY: Uint8Array = new Uint8Array(1);

/** The service that opened a stream. It enforces the limits that all streams share. */
export interface WatchCallOwner {
  readonly member: ApiMember;
  closed(peer: string): void;
  watcherRefusal(ofStream: number): string | undefined;
  watchersChanged(by: number): void;
  addUnreadAnswer(ofStream: number): string | undefined;
  readAnswers(count: number): void;
}

export class WatchCall implements RequestStream, StreamSink, WatcherOwner {
  readonly #service: WatchCallOwner;
  readonly #group: Group;
  readonly #context: CallContext;
  readonly #reply: StreamReply;
  readonly #stream: WatchStream;
  readonly #watchers = new Map<bigint, ClientWatcher>();
  readonly #unmonitor: () => void;
  readonly #unguard: () => void;
  /** The sum of the watchers' weights. */
  #weight = 0;
  #nextId = 0n;
  #unreadAnswers = 0;
  #progressTimer: Timer | undefined;
  /** The watchers whose periodic notification is due. They wait here while the stream is full. */
  #progressDue: Iterator<ClientWatcher> | undefined;
  #open = true;

  constructor(service: WatchCallOwner, group: Group, context: CallContext, reply: StreamReply) {
    this.#service = service;
    this.#group = group;
    this.#context = context;
    this.#reply = reply;
    this.#stream = group.watches.openStream(this);
    const strict = context.metadata('hasleader') === 'true';
    this.#unmonitor = strict ? group.leaderMonitor.add(() => this.#fail(EtcdErrors.noLeader)) : () => undefined;
    this.#unguard = failWhenEnabled(service.member, (failure) => this.#fail(failure));
    reply.onDrain(() => this.#drained());
    context.onCancel(() => this.#close());
  }

  onMessage(bytes: Uint8Array): void {
    if (!this.#open) return;
    const request = decodeOrNothing(bytes);
    if (request === undefined) this.#fail(MALFORMED);
    else if (request.createRequest !== undefined) this.#create(request.createRequest);
    else if (request.cancelRequest !== undefined) this.#cancel(request.cancelRequest.watchId);
    else if (request.progressRequest !== undefined) this.#stream.requestProgress();
  }

  onEnd(): void {}

  /**
   * The replica is about to close. A quiet watcher would resume after its last event, which may be compacted long since, so each
   * gets a progress notification, even if it has not asked for any.
   */
  beforeClosing(): void {
    const { revision } = this.#group.watches;
    for (const watcher of this.#watchers.values())
      if (watcher.isAt(revision)) this.#reply.send(encodeAnswer({ header: this.header(revision), watchId: watcher.id }));
  }

  // The watch hub calls these methods.

  progress(revision: number): void {
    this.answer({ header: this.header(revision), watchId: NO_WATCHER });
  }

  ended(cause: 'closed' | 'damaged'): void {
    if (cause === 'damaged') {
      const { log } = this.#service.member.runtime;
      log.log('error', 'a stored record is damaged; its watchers are sent to another member', { keyspace: this.#group.name });
      this.#group.damage.note(`keyspace ${this.#group.name}: a watch met a damaged record`);
    }
    this.#fail(cause === 'closed' ? EtcdErrors.stopped : EtcdErrors.damagedHere);
  }

  // The watchers call these methods.

  get fragmentBytesMax(): number {
    return this.#service.member.options.requestBytesMax;
  }

  header(revision: number): ResponseHeader {
    return headerOf(this.#service.member, this.#group, revision);
  }

  /** Returns false if no more events may be sent until the stream has drained. */
  send(answer: Uint8Array, more?: readonly Uint8Array[]): boolean {
    if (more === undefined) return this.#reply.send(answer);
    return this.#reply.sendParts?.(answer, more) ?? this.#reply.send(concatBytes([answer, ...more]));
  }

  /** Queues the answer to a request. A client that keeps asking without reading loses its stream. */
  answer(answer: Partial<WatchResponse>): void {
    if (!this.#open) return;
    if (this.#stream.blocked) {
      const tooMany = this.#service.addUnreadAnswer(++this.#unreadAnswers);
      if (tooMany !== undefined) return this.#fail({ code: Status.resourceExhausted, message: tooMany });
    }
    if (!this.#reply.send(encodeAnswer(answer))) this.#stream.block();
  }

  drop(watcher: ClientWatcher): void {
    if (this.#watchers.delete(watcher.id)) this.#addWeight(-watcher.weight);
  }

  #addWeight(weight: number): void {
    this.#weight += weight;
    this.#service.watchersChanged(weight);
  }

  #create(request: WatchCreateRequest): void {
    const key = request.key.length === 0 ? FIRST_KEY : request.key;
    const { watchId, startRevision, rangeEnd, prevKv, filters } = request;
    const reason = this.#objection(request, key);
    if (reason !== undefined) {
      const refused = { watchId: NO_WATCHER, created: true, canceled: true, cancelReason: reason };
      return this.answer({ header: this.header(this.#group.space.revision), ...refused });
    }
    const id = watchId === 0n ? this.#freeId() : watchId;
    this.answer({ header: this.header(this.#group.space.revision), watchId: id, created: true });
    if (!this.#open) return;
    const watcher = new ClientWatcher(this, id, request);
    watcher.begin(this.#stream, {
      // The request's bytes belong to the connection.
      key: new Uint8Array(key),
      rangeEnd: rangeEnd.length === 0 ? EMPTY_BYTES : new Uint8Array(rangeEnd),
      startRevision,
      previous: prevKv ? 'with-previous' : 'without-previous',
      filters: { noPut: filters.includes(0), noDelete: filters.includes(1) },
    });
    this.#watchers.set(id, watcher);
    this.#addWeight(watcher.weight);
    if (request.progressNotify) this.#planProgress();
  }

  #objection({ startRevision, rangeEnd, watchId }: WatchCreateRequest, key: Uint8Array): string | undefined {
    if (startRevision < 0) return EtcdErrors.compacted.message;
    // As in etcd, the permission is checked only now. A later revocation does not end the watcher.
    const denied = denial(this.#service.member, this.#group, this.#context, (access, caller) =>
      access.checkKeys(caller, 'read', { key, rangeEnd }),
    );
    if (denied !== undefined) return `rpc error: code = ${STATUS_NAMES[denied.code]} desc = ${denied.message}`;
    if (selectsNothing(key, rangeEnd)) return EMPTY_RANGE;
    if (watchId !== 0n && this.#watchers.has(watchId)) return DUPLICATE_ID;
    return this.#service.watcherRefusal(this.#weight);
  }

  #freeId(): bigint {
    while (this.#watchers.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  #cancel(id: bigint): void {
    const watcher = this.#watchers.get(id);
    if (watcher === undefined) return;
    watcher.cancel();
    this.drop(watcher);
    this.answer({ header: this.header(this.#group.space.revision), watchId: id, canceled: true });
  }

  /** Up to a tenth of the interval is added at random, so that the streams do not all send at once. */
  #planProgress(): void {
    if (this.#progressTimer !== undefined) return;
    const { clock, random } = this.#service.member.runtime;
    const interval = this.#service.member.options.watchProgressInterval;
    this.#progressTimer = clock.after(interval * (1 + random.next() / 10), () => {
      this.#progressTimer = undefined;
      this.#progressDue ??= this.#watchers.values();
      this.#notifyProgress();
      if (this.#open && this.#watchers.size > 0) this.#planProgress();
    });
  }

  #notifyProgress(): void {
    while (this.#progressDue !== undefined && !this.#stream.blocked) {
      const next = this.#progressDue.next();
      if (next.done === true) this.#progressDue = undefined;
      else next.value.notifyProgress(this.#group.watches.revision);
    }
  }

  #drained(): void {
    this.#service.readAnswers(this.#unreadAnswers);
    this.#unreadAnswers = 0;
    this.#stream.resume();
    this.#notifyProgress();
  }

  #fail(failure: Failure): void {
    if (!this.#open) return;
    this.#close();
    this.#reply.fail(failure);
  }

  #close(): void {
    if (!this.#open) return;
    this.#open = false;
    this.#progressTimer?.cancel();
    this.#unmonitor();
    this.#unguard();
    this.#stream.close();
    this.#addWeight(-this.#weight);
    this.#service.readAnswers(this.#unreadAnswers);
    this.#service.closed(this.#context.peer);
    this.#watchers.clear();
  }
}

export function decodeOrNothing(bytes: Uint8Array): WatchRequest | undefined {
  try {
    return decodeWatchRequest(bytes);
  } catch (error) {
    if (!(error instanceof MalformedBytesError)) throw error;
    return undefined;
  }
}
