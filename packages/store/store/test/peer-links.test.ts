import { describe, expect, it } from 'vitest';
import { bytes, callsOf } from './support/etcd-calls.js';
import { TestCluster } from './support/test-cluster.js';

describe('links to peers', () => {
  it('are made anew if a greeting is lost on a connection that stays open', () => {
    const cluster = new TestCluster(3, {}, { network: { loss: 1 } });
    for (const member of cluster.members) member.start();
    // Each member greets each of the others.
    cluster.until(() => cluster.world.traceCounts()['frame-lost'] >= 6, 'all greetings are lost');
    expect(cluster.members.map(({ member }) => member.peersUp)).toEqual([0, 0, 0]);
    cluster.world.networkFaults({ loss: 0 });
    cluster.until(() => cluster.members.every(({ member }) => member.peersUp === 2), 'all links are up');
  });

  it('to a member that lost power are made anew as soon as it is back, not when the dead connection times out', () => {
    for (let seed = 1; seed <= 5; seed++) {
      const cluster = new TestCluster(3, {}, { seed }).started();
      const member = cluster.follower();
      const begun = cluster.world.now;
      member.machine.crash('silent');
      cluster.run(50);
      cluster.bringUp(member);
      expect(callsOf(cluster, member).put({ key: bytes('a') }).failure).toBeUndefined();
      expect(cluster.world.now - begun).toBeLessThan(3000);
    }
  });
});
