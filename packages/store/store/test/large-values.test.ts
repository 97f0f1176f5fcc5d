import { createPutRequest, createRequestOp } from '@reknit/etcd-api';
import { describe, expect, it } from 'vitest';
import { checksummedRuns, patternOf, sumOf } from '../../../../tests/support/large-bytes.js';
import { bytes, callsOf } from './support/etcd-calls.js';
import { TestCluster } from './support/test-cluster.js';

const SECTOR_BYTES = 512;
const MEMBERS = 3;
const key = bytes('k');
const value = patternOf(200 * 1024, 1);
const putOp = createRequestOp({ requestPut: createPutRequest({ key, value }) });

describe.each(['raft', 'paxos', 'zab'] as const)('a large value under %s', (protocol) => {
  it.each([
    ['put', 'leader'],
    ['put', 'follower'],
    ['txn', 'leader'],
  ] as const)('is checksummed once by each member, and once for its sectors, after a %s at the %s', (call, role) => {
    const cluster = new TestCluster(MEMBERS, { protocol }).started();
    const client = callsOf(cluster, cluster[role]());
    const runs = checksummedRuns(() => {
      const { failure } = call === 'put' ? client.put({ key, value }) : client.txn({ success: [putOp] });
      expect(failure).toBeUndefined();
      cluster.run(200);
    });
    const passes = (lengths: readonly number[]): number => Math.round(sumOf(lengths) / value.length);
    expect(passes(runs.filter((length) => length === SECTOR_BYTES))).toBe(MEMBERS);
    // A follower that forwards the value checks it again when it comes back.
    expect(passes(runs.filter((length) => length !== SECTOR_BYTES))).toBe(role === 'leader' ? MEMBERS : MEMBERS + 1);
    for (const member of cluster.members)
      expect(Buffer.compare(callsOf(cluster, member).range({ key, serializable: true }).value!.kvs[0]!.value, value)).toBe(0);
  });
});
