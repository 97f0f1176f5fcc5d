import { expect, test } from 'vitest';
import { EtcdErrors } from '../src/errors.js';
import { bytes } from './support/etcd-calls.js';
import { TestCluster } from './support/test-cluster.js';

const value = new Uint8Array(1024 * 1024);

test.each([
  { memoryShare: 1, refused: 0 },
  { memoryShare: 1 / 16, refused: 2 },
])(
  'a member with the memory share $memoryShare refuses $refused of 17 large writes that wait together',
  ({ memoryShare, refused }) => {
    const cluster = new TestCluster(1, { memoryShare, segmentBytes: 2 ** 23 }).started();
    const member = cluster.leader();
    const puts = Array.from({ length: 17 }, (_, at) => member.begin('KV/Put', { key: bytes(`${at}`), value }));
    expect(puts.flatMap((put) => cluster.settle(put).failure ?? [])).toEqual(Array(refused).fill(EtcdErrors.tooManyRequests));
  },
);
