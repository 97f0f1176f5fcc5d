// etcdserverpb.Watch: opens streams and keeps count of what all of them hold.

import type { BidirectionalHandler, CallContext, RequestStream, StreamReply } from '@reknit/grpc';
import { Status } from '@reknit/grpc';
import type { ApiMember } from '../context.js';
import { groupFor } from '../context.js';
import { StreamCounts } from '../stream-counts.js';
import { WatchCall, type WatchCallOwner } from './watch-call.js';

export const watchHandler = (member: ApiMember, limits: WatchLimits = WATCH_LIMITS): BidirectionalHandler => {
  const service = new WatchService(member, limits);
  return (context, reply) => service.open(context, reply);
};

class WatchService implements WatchCallOwner {
  readonly member: ApiMember;
  readonly #limits: WatchLimits;
  readonly #streams: StreamCounts;
  #watchers = 0;
  #unreadAnswers = 0;

  constructor(member: ApiMember, limits: WatchLimits) {
    this.member = member;
    this.#limits = limits;
    this.#streams = new StreamCounts(limits);
  }

  open(context: CallContext, reply: StreamReply): RequestStream {
    const group = groupFor(this.member, context, reply);
    if (group === undefined) return NOTHING;
    const refusal = this.#refusal(context.peer);
    if (refusal !== undefined) {
      reply.fail({ code: Status.resourceExhausted, message: refusal });
      return NOTHING;
    }
    this.#streams.opened(context.peer);
    return new WatchCall(this, group, context, reply);
  }

  closed(peer: string): void {
    this.#streams.closed(peer);
  }

  /** Returns the reason why no further watcher is allowed, if any. etcd's clients show it as the reason of a cancellation. */
  watcherRefusal(ofStream: number): string | undefined {
    const { watchersPerStream, watchers } = this.#limits;
    if (ofStream >= watchersPerStream)
      return `reknit: this stream has ${ofStream} watchers, which is the limit; cancel some, or watch a range instead of single keys`;
    if (this.#watchers >= watchers)
      return `reknit: this member has ${watchers} watchers, which is its limit; watch ranges instead of single keys, or ask another member`;
    return undefined;
  }

  watchersChanged(by: number): void {
    this.#watchers += by;
  }

  /** Returns the reason why the stream must end, if any. @param ofStream the stream's unread answers, including this one */
  addUnreadAnswer(ofStream: number): string | undefined {
    const { unreadAnswersPerStream, unreadAnswers } = this.#limits;
    this.#unreadAnswers++;
    const many = this.#unreadAnswers > unreadAnswers && ofStream > FEW_UNREAD_ANSWERS;
    if (!many && ofStream <= unreadAnswersPerStream) return undefined;
    return `reknit: ${ofStream} answers of this watch stream were not read by its client; read them before asking for more`;
  }

  readAnswers(count: number): void {
    this.#unreadAnswers -= count;
  }

  #refusal(peer: string): string | undefined {
    const { streams, streamsPerConnection } = this.#limits;
    const exceeded = this.#streams.exceeded(peer);
    if (exceeded === 'streamsPerConnection')
      return `reknit: this connection has ${streamsPerConnection} watch streams, which is the limit; use one stream for many watchers`;
    if (exceeded === 'streams')
      return `reknit: this member has ${streams} watch streams, which is its limit; use one stream for many watchers, or ask another member`;
    return undefined;
  }
}

const NOTHING: RequestStream = { onMessage: () => undefined, onEnd: () => undefined };

// etcd has no limits on watches and runs out of memory instead. Here a client that asks for too much is refused, and others are
// not affected.

export interface WatchLimits {
  /** One client library uses one stream, or a few: this many on one connection are a defect or an attack. */
  readonly streamsPerConnection: number;
  /** Each stream costs about 5 kB with its share of HTTP/2, so 100 MB in all. */
  readonly streams: number;
  /** Large controllers have some hundreds. */
  readonly watchersPerStream: number;
  /** Each watcher costs about 700 bytes, so 70 MB in all. A change that concerns all of them takes some 50 ms to hand out. */
  readonly watchers: number;
  /**
   * Bounds the answers to requests that a client has left unread, at 300 bytes each. Events do not count: they wait in the
   * history. A client that reads may still create all its watchers before the first answer reaches it.
   */
  readonly unreadAnswersPerStream: number;
  /** Beyond this total, only streams with few unread answers may ask for more. */
  readonly unreadAnswers: number;
}

export const WATCH_LIMITS: WatchLimits = {
  streamsPerConnection: 1000,
  streams: 20_000,
  watchersPerStream: 50_000,
  watchers: 100_000,
  unreadAnswersPerStream: 50_000,
  unreadAnswers: 100_000,
};

/** A stream with no more unread answers than this is never ended for the load of others. */
const FEW_UNREAD_ANSWERS = 100;
