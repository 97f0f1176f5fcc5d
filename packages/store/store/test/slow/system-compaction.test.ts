import { expect, it } from 'vitest';
import { SYSTEM_REVISIONS_KEPT } from '../../src/housekeeping/housekeeping.js';
import { bytes } from '../support/etcd-calls.js';
import { requestOf } from '../support/messages.js';
import { writingTo } from '../support/proofs.js';
import { TestCluster } from '../support/test-cluster.js';

const PUT = requestOf('KV/Put', { key: bytes('reknit/canary/n1'), value: bytes('v') });

it('every member compacts _system without being asked to, and keeps the history of the clients', () => {
  const cluster = new TestCluster(3).started();
  for (const keyspace of ['_system', 'default'])
    for (let batch = 0; batch < SYSTEM_REVISIONS_KEPT / 100 + 2; batch++) {
      const metadata = writingTo(keyspace);
      const answers = Array.from({ length: 100 }, () => cluster.leader().call('/etcdserverpb.KV/Put', PUT, { metadata }));
      for (const answer of answers) expect(cluster.settle(answer).failure).toBeUndefined();
    }
  cluster.run(305_000);
  for (const { member } of cluster.members) {
    const { revision, compactRevision } = member.group('_system')!.space;
    expect(compactRevision).toBe(revision - SYSTEM_REVISIONS_KEPT);
    expect(member.group('default')!.space.compactRevision).toBeLessThanOrEqual(0);
  }
});
