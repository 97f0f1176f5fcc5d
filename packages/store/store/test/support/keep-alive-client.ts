// A client's keep-alive stream on a member, without a network: ids in, TTLs out, and a client that may stop reading.
import { decodeLeaseKeepAliveResponse } from '@reknit/etcd-api';
import { ClientStream, type StreamOptions } from './client-end.js';
import { requestOf } from './messages.js';
import type { TestMember } from './test-cluster.js';

function decode(bytes: Uint8Array) {
  const { ID: id, TTL: ttl } = decodeLeaseKeepAliveResponse(bytes);
  return { id, ttl };
}

export class KeepAliveClient extends ClientStream<ReturnType<typeof decode>> {
  constructor(member: TestMember, options: StreamOptions = {}) {
    super(member, '/etcdserverpb.Lease/LeaseKeepAlive', decode, options);
  }

  renew(...ids: readonly bigint[]): this {
    for (const ID of ids) this.raw(requestOf('Lease/LeaseKeepAlive', { ID }));
    return this;
  }
}
