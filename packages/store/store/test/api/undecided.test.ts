// What a client hears of a write whose outcome nobody knows. etcd's client sends a write again when the server says
// DeadlineExceeded or Canceled, and a few texts; so none of them may come once a write is under way.
import { createPutRequest, createRequestOp } from '@reknit/etcd-api';
import { type BoundGrpcServer, createFramedServer } from '@reknit/grpc/node';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { prefixed, rawCall } from '../../../grpc/test/support.js';
import { servicesOf } from '../../src/index.js';
import { bytes } from '../support/etcd-calls.js';
import { pathOf, requestOf } from '../support/messages.js';
import { TestCluster } from '../support/test-cluster.js';

const key = bytes('a');
const WRITES: Readonly<Record<string, object>> = {
  'KV/Put': { key },
  'KV/DeleteRange': { key },
  'KV/Txn': { success: [createRequestOp({ requestPut: createPutRequest({ key }) })] },
  'KV/Compact': { revision: 1 },
  'Lease/LeaseGrant': { TTL: 10 },
  'Lease/LeaseRevoke': { ID: 1n },
  'Lock/Lock': { name: key, lease: 0n },
  'Election/Campaign': { name: key, lease: 0n, value: key },
  'Cluster/MemberAdd': { peerURLs: ['http://d:2380'], isLearner: true },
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

it.each(Object.entries(WRITES))('%s: at its deadline it is in doubt, not undone', async (method, fields) => {
  const request = { path: pathOf(method), chunks: [prefixed(requestOf(method, fields))], headers: { 'grpc-timeout': '20m' } };
  const { status, message: text } = await rawCall(server.boundAddresses[0]!, request);
  expect([status, decodeURIComponent(text!)]).toEqual(['14', 'etcdserver: request timed out']);
});
