// KV.RangeStream sends a range as a series of messages that all show one revision. Only the last has the header and the count.
//
// While the client's buffer is full, the call holds neither records nor a read view. It goes on behind the last key that it has
// sent, so a compaction past its revision ends it, as in etcd.
import { concatBytes } from '@reknit/base';
import { decodeRangeRequest, encodeRangeStreamResponse, type RangeRequest, type ResponseHeader } from '@reknit/etcd-api';
import { type CallContext, type Failure, type ServerStreamHandler, Status, type StreamReply } from '@reknit/grpc';
import type { Job, KeyValue, Outcome, RangeResult } from '@reknit/mvcc';
import { mvccFailure } from '../errors.js';
import type { Group } from '../group/group.js';
import { denial } from './auth/identify.js';
import { type ApiMember, decoded, groupFor, headerOf } from './context.js';
import { PIECE_BYTES, sizeOf } from './range-answer.js';
import { serving, servingInSlices } from './serving.js';
import { checkRange } from './validate.js';

const ORDER_NONE = 0;
const ORDER_ASCENDING = 1;
const BY_KEY = 0;

const CUSTOM_ORDER: Failure = { code: Status.unimplemented, message: 'RangeStream does not support custom sort orders' };
const FILTERS: Failure = { code: Status.unimplemented, message: 'RangeStream does not support revision filters' };

export function rangeStreamHandler(member: ApiMember): ServerStreamHandler {
  return (bytes, context, reply) => {
    const group = groupFor(member, context, reply);
    // The request's bytes belong to the connection.
    const request = group && decoded(decodeRangeRequest, new Uint8Array(bytes), reply);
    if (group === undefined || request === undefined) return;
    const failure = checkRange(request) ?? refusalOf(request);
    if (failure !== undefined) return reply.fail(failure);
    const ready = (): void =>
      serving(member, reply, () => {
        const denied = denial(member, group, context, (access, caller) => access.checkKeys(caller, 'read', request));
        if (denied !== undefined) reply.fail(denied);
        else new RangeStreamCall(member, group, request, context, reply).readOn();
      });
    if (request.serializable) ready();
    else group.read({ ready, failed: (refusal) => reply.fail(refusal) });
  };
}

function refusalOf(request: RangeRequest): Failure | undefined {
  const { sortOrder, sortTarget, minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  if (sortOrder !== ORDER_NONE && (sortOrder !== ORDER_ASCENDING || sortTarget !== BY_KEY)) return CUSTOM_ORDER;
  return [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision].some((limit) => limit !== 0)
    ? FILTERS
    : undefined;
}

class RangeStreamCall {
  readonly #member: ApiMember;
  readonly #group: Group;
  readonly #context: CallContext;
  readonly #reply: StreamReply;
  readonly #header: ResponseHeader;
  /** The part of the range that the current or the next job reads. */
  #rest: RangeRequest;
  /** The number of keys that earlier jobs have sent. */
  #sentBefore = 0;
  /** The number of keys that the current job has found, and the last of them. */
  #found = 0;
  #lastKey: Uint8Array | undefined;
  #gathered: KeyValue[] = [];
  #gatheredBytes = 0;
  /** It is `full` from a refused send until the job has been given up, and then `paused` until there is room. */
  #buffer: 'open' | 'full' | 'paused' = 'open';

  constructor(member: ApiMember, group: Group, request: RangeRequest, context: CallContext, reply: StreamReply) {
    this.#member = member;
    this.#group = group;
    this.#context = context;
    this.#reply = reply;
    this.#header = headerOf(member, group);
    this.#rest = { ...request, sortTarget: BY_KEY, revision: request.revision > 0 ? request.revision : group.space.revision };
    reply.onDrain(() => {
      const wasPaused = this.#buffer === 'paused';
      this.#buffer = 'open';
      if (wasPaused) serving(member, reply, () => this.readOn());
    });
  }

  readOn(): void {
    const job = this.#group.space.rangeJob(this.#rest, (kvs) => this.#add(kvs));
    const reply = { ok: () => undefined, fail: (failure: Failure) => this.#reply.fail(failure), boundGroup: this.#group };
    servingInSlices(this.#member, { step: () => this.#step(job), cancel: () => job.cancel() }, this.#context, reply);
  }

  #step(job: Job<Outcome<RangeResult>>): 'later' | undefined {
    const outcome = job.step();
    if (outcome === undefined) return this.#pauseIfFull(job);
    if (!outcome.ok) this.#reply.fail(mvccFailure(outcome.error));
    else {
      this.#send({ header: this.#header, more: outcome.value.more, count: this.#sentBefore + outcome.value.count });
      this.#reply.end();
    }
    return 'later';
  }

  /** Once the limit is reached the job only counts, which needs no room. */
  #pauseIfFull(job: Job<unknown>): 'later' | undefined {
    const { limit } = this.#rest;
    if (this.#buffer !== 'full' || this.#lastKey === undefined || this.#found === limit) return undefined;
    this.#buffer = 'paused';
    this.#rest = {
      ...this.#rest,
      key: concatBytes([this.#lastKey, Uint8Array.of(0)]),
      limit: limit > 0 ? limit - this.#found : 0,
    };
    this.#sentBefore += this.#found;
    this.#found = 0;
    if (this.#gathered.length > 0) this.#send();
    job.cancel();
    return 'later';
  }

  #add(kvs: readonly KeyValue[]): void {
    for (const kv of kvs) {
      const bytes = sizeOf(kv);
      if (this.#gathered.length > 0 && this.#gatheredBytes + bytes > PIECE_BYTES && !this.#send()) this.#buffer = 'full';
      this.#gathered.push(kv);
      this.#gatheredBytes += bytes;
      this.#lastKey = kv.key;
      this.#found++;
    }
  }

  #send(end?: { readonly header: ResponseHeader; readonly more: boolean; readonly count: number }): boolean {
    const rangeResponse = { header: undefined, more: false, count: 0, ...end, kvs: this.#gathered };
    this.#gathered = [];
    this.#gatheredBytes = 0;
    return this.#reply.send(encodeRangeStreamResponse({ rangeResponse }));
  }
}
