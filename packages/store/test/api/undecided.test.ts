// What a client hears of a write whose outcome nobody knows. etcd's client sends a write again when the server says
// DeadlineExceeded or Canceled, and a few texts; so none of them may come once a write is under way.
import {
  createCompactionRequest,
  createDeleteRangeRequest,
  createLeaseGrantRequest,
  createLeaseRevokeRequest,
  createPutRequest,
  createRequestOp,
  createTxnRequest,
  encodeCampaignRequest,
  encodeCompactionRequest,
  encodeDeleteRangeRequest,
  encodeLeaseGrantRequest,
  encodeLeaseRevokeRequest,
  encodeLockRequest,
  encodeMemberAddRequest,
  encodePutRequest,
  encodeTxnRequest,
} from '@reknit/etcd-api';
import { type BoundGrpcServer, createFramedServer } from '@reknit/grpc/node';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { prefixed, rawCall } from '../../../grpc/test/support.js';
import { servicesOf } from '../../src/index.js';
import { bytes } from '../support/etcd-calls.js';
import { TestCluster } from '../support/test-cluster.js';

const key = bytes('a');
const WRITES: Readonly<Record<string, Uint8Array>> = {
  'etcdserverpb.KV/Put': encodePutRequest(createPutRequest({ key })),
  'etcdserverpb.KV/DeleteRange': encodeDeleteRangeRequest(createDeleteRangeRequest({ key })),
  'etcdserverpb.KV/Txn': encodeTxnRequest(
    createTxnRequest({ success: [createRequestOp({ requestPut: createPutRequest({ key }) })] }),
  ),
  'etcdserverpb.KV/Compact': encodeCompactionRequest(createCompactionRequest({ revision: 1 })),
  'etcdserverpb.Lease/LeaseGrant': encodeLeaseGrantRequest(createLeaseGrantRequest({ TTL: 10 })),
  'etcdserverpb.Lease/LeaseRevoke': encodeLeaseRevokeRequest(createLeaseRevokeRequest({ ID: 1n })),
  'v3lockpb.Lock/Lock': encodeLockRequest({ name: key, lease: 0n }),
  'v3electionpb.Election/Campaign': encodeCampaignRequest({ name: key, lease: 0n, value: key }),
  'etcdserverpb.Cluster/MemberAdd': encodeMemberAddRequest({ peerURLs: ['http://d:2380'], isLearner: true }),
};

let server: BoundGrpcServer;
beforeEach(async () => {
  // Its time is virtual, and stands still from here on: what it is asked is under way for ever.
  const { member } = new TestCluster(3).started().follower();
  server = createFramedServer({
    addresses: ['127.0.0.1:0'],
    services: servicesOf(member),
    http: (_request, respond) => respond({ status: 404, headers: {}, body: '' }),
    receiveBytesMax: 1024 * 1024,
  });
  await server.listen();
});
afterEach(() => server.close(0));

it.each(Object.entries(WRITES))('%s: at its deadline it is in doubt, not undone', async (path, message) => {
  const request = { path: `/${path}`, chunks: [prefixed(message)], headers: { 'grpc-timeout': '20m' } };
  const { status, message: text } = await rawCall(server.boundAddresses[0]!, request);
  expect([status, decodeURIComponent(text!)]).toEqual(['14', 'etcdserver: request timed out']);
});
