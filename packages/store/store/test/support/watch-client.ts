// A client's watch stream on a member, without a network: requests in, decoded answers out, and a client that may stop reading.
import {
  createWatchCancelRequest,
  createWatchCreateRequest,
  decodeWatchResponse,
  type WatchCreateRequest,
  type WatchResponse,
} from '@reknit/etcd-api';
import { ClientStream, type StreamOptions } from './client-end.js';
import { text } from './etcd-calls.js';
import { requestOf } from './messages.js';
import type { TestMember } from './test-cluster.js';

export class WatchClient extends ClientStream<WatchResponse> {
  constructor(member: TestMember, options: StreamOptions = {}) {
    super(member, '/etcdserverpb.Watch/Watch', decodeWatchResponse, options);
  }

  protected override onEnd(): void {
    throw new Error('a watch stream is never ended by the server');
  }

  create(request: Partial<WatchCreateRequest>): this {
    return this.raw(requestOf('Watch/Watch', { createRequest: createWatchCreateRequest(request) }));
  }

  cancel(watchId: bigint): this {
    return this.raw(requestOf('Watch/Watch', { cancelRequest: createWatchCancelRequest({ watchId }) }));
  }

  progress(): this {
    return this.raw(requestOf('Watch/Watch', { progressRequest: {} }));
  }

  /** Answers that came since the last time, as short texts: `0 created`, `0 put a=1@2`, `-1 progress@5`. */
  news(): string[] {
    return this.answers.splice(0).flatMap(describeAnswer);
  }
}

function describeAnswer(answer: WatchResponse): string[] {
  const { watchId: id, header, events } = answer;
  const flags = [
    answer.created ? 'created' : '',
    answer.canceled ? 'canceled' : '',
    answer.compactRevision === 0 ? '' : `compacted@${answer.compactRevision}`,
    answer.cancelReason,
  ].filter((flag) => flag !== '');
  if (flags.length > 0) return [`${id} ${flags.join(' ')}`];
  if (events.length === 0) return [`${id} progress@${header!.revision}`];
  return events.map(({ type, kv, prevKv }) => {
    const before = prevKv === undefined ? '' : ` before ${text(prevKv.value)}`;
    return type === 1
      ? `${id} delete ${text(kv!.key)}@${kv!.modRevision}${before}`
      : `${id} put ${text(kv!.key)}=${text(kv!.value)}@${kv!.modRevision}${before}`;
  });
}
