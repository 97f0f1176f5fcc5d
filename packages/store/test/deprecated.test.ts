import { expect, it } from 'vitest';
import { TestCluster } from './support/test-cluster.js';

it('the released names of what a member exposes still work', () => {
  const cluster = new TestCluster(3).started();
  cluster.run(2000);
  const follower = cluster.follower();
  const { member } = follower;
  const group = member.group('default');
  expect(member.slices.room).toBe(member.slices.budget);
  expect([group.leases.waiting, group.leases.restless]).toEqual([false, false]);
  expect(group.tick(member.runtime.clock.now(), 0)).toBe('at rest');

  member.directory.entomb({ reason: 'retired by a test' });
  follower.machine.crash();
  follower.start();
  cluster.run(100);
  expect(follower.failures.join()).toContain('retired by a test');
});
