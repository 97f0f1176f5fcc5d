// Election.Observe streams each leader of a name and the values that it proclaims. As in etcd, the current leader comes first,
// nothing is sent between two leaders, and leaders that follow each other quickly may be skipped.

import { encodeLeaderResponse } from '@reknit/etcd-api';
import type { CallContext, Failure, StreamReply } from '@reknit/grpc';
import type { KeyValue, StreamSink, WatchBatch, Watcher, WatcherSink, WatchStream } from '@reknit/mvcc';
import { EtcdErrors } from '../../errors.js';
import type { Group } from '../../group/group.js';
import { failWhenEnabled } from '../auth/identify.js';
import type { ApiMember } from '../context.js';
import { headerOf } from '../context.js';
import { oldest, search } from './candidate-search.js';
import { candidatesOf, confirmed } from './inner-calls.js';
import type { OpenCalls } from './open-calls.js';

const PUT = 0;
const ALL = { noPut: false, noDelete: false };
const ONLY_PUTS = { noPut: false, noDelete: true };
const ONE_KEY = new Uint8Array(0);

export class ObserveCall implements StreamSink, WatcherSink {
  readonly #member: ApiMember;
  readonly #group: Group;
  readonly #name: Uint8Array;
  readonly #reply: StreamReply;
  readonly #stream: WatchStream;
  /** Watches the leader's key, or all candidates while there is no leader. */
  #watched: Watcher | undefined;
  #awaited: 'first-candidate' | 'news-of-the-leader' = 'first-candidate';
  #room = true;
  #ended = false;
  #release: () => void = () => undefined;

  constructor(member: ApiMember, group: Group, name: Uint8Array, reply: StreamReply) {
    this.#member = member;
    this.#group = group;
    this.#name = name;
    this.#reply = reply;
    this.#stream = group.watches.openStream(this);
  }

  begin(open: OpenCalls, context: CallContext): void {
    if (!open.begin(this.#reply)) return this.#stream.close();
    const strict = context.metadata('hasleader') === 'true';
    const unmonitor = strict ? this.#group.leaderMonitor.add(() => this.#fail(EtcdErrors.noLeader)) : () => undefined;
    const unguard = failWhenEnabled(this.#member, (failure) => this.#fail(failure));
    this.#release = () => {
      this.#release = () => undefined;
      this.#ended = true;
      open.end();
      unmonitor();
      unguard();
      this.#stream.close();
    };
    this.#reply.onDrain(() => {
      this.#room = true;
      this.#stream.resume();
    });
    context.onCancel(() => this.#release());
    const look = (): void => {
      if (context.open && !this.#ended) this.#look();
    };
    confirmed(this.#group, look, (failure) => this.#fail(failure));
  }

  events({ events, revision }: WatchBatch): boolean {
    for (const { type, kv } of events) {
      if (this.#awaited === 'first-candidate') {
        this.#follow(kv, kv.modRevision);
        break;
      }
      if (type === PUT) this.#send(kv, revision);
      else {
        this.#look();
        break;
      }
    }
    return this.#room;
  }

  compacted(): void {
    this.#look();
  }

  progress(): void {}

  ended(cause: 'closed' | 'damaged'): void {
    this.#fail(cause === 'closed' ? EtcdErrors.stopped : EtcdErrors.damagedHere);
  }

  #look(): void {
    this.#watched?.cancel();
    search(this.#member, this.#group, oldest(this.#name), {
      wanted: () => !this.#ended,
      found: ({ kv, revision }) => (kv === undefined ? this.#awaitFirst(revision) : this.#follow(kv, revision)),
      failed: (failure) => this.#fail(failure),
    });
  }

  #awaitFirst(revision: number): void {
    this.#awaited = 'first-candidate';
    const { key, rangeEnd } = candidatesOf(this.#name);
    this.#watch({ key, rangeEnd, startRevision: revision + 1, filters: ONLY_PUTS });
  }

  #follow(kv: KeyValue, revision: number): void {
    this.#awaited = 'news-of-the-leader';
    this.#send(kv, revision);
    this.#watch({ key: kv.key, rangeEnd: ONE_KEY, startRevision: revision + 1, filters: ALL });
  }

  #watch(request: { key: Uint8Array; rangeEnd: Uint8Array; startRevision: number; filters: typeof ALL }): void {
    // Sending may have ended the call.
    if (this.#ended) return;
    this.#watched?.cancel();
    this.#watched = this.#stream.watch({ ...request, previous: 'without-previous' }, this);
  }

  #send(kv: KeyValue, revision: number): void {
    this.#room = this.#reply.send(encodeLeaderResponse({ header: headerOf(this.#member, this.#group, revision), kv }));
    if (!this.#room) this.#stream.block();
  }

  #fail(failure: Failure): void {
    if (this.#ended) return;
    this.#release();
    this.#reply.fail(failure);
  }
}
