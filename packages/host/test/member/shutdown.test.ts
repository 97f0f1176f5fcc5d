import type { GrpcServer } from '@reknit/grpc';
import { expect, test } from 'vitest';
import { ShardedCluster } from '../../../store/store/test/shards/sharded-cluster.js';
import { stopMember } from '../../src/member/shutdown.js';

const SERVER: Pick<GrpcServer, 'close'> = { close: () => Promise.resolve() };

test('a member hands over the shards that it leads before it closes', async () => {
  const cluster = new ShardedCluster(3).create(6);
  cluster.untilQuiet();
  const { member } = cluster.members[0]!;
  const led = [...member.replicas].filter(({ status }) => status.role === 'leader');
  expect(led).toHaveLength(2);
  const stopped = stopMember(member, SERVER as GrpcServer);
  // No real timer fires while virtual time runs, so the member is still open.
  cluster.until(() => led.every((group) => group.hasLeader && group.status.role !== 'leader'), 'others lead its shards');
  expect(member.closed).toBe(false);
  await stopped;
  expect(member.closed).toBe(true);
});
