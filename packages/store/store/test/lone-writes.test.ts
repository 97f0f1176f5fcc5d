import { expect, it } from 'vitest';
import { CommitNotices } from '../src/peers/commit-notices.js';
import { bytes } from './support/etcd-calls.js';
import { requestOf } from './support/messages.js';
import { describeOverProtocols } from './support/over-protocols.js';
import { TestCluster } from './support/test-cluster.js';

const PUT = requestOf('KV/Put', { key: bytes('a'), value: bytes('1') });
const WRITES = 100;

it('sets one timer for several writes of a tight loop, and releases the last commit notice', () => {
  let now = 0;
  const timers: { readonly at: number; readonly fire: () => void }[] = [];
  const after = (delay: number, fire: () => void) => {
    timers.push({ at: now + delay, fire });
    return { cancel: () => undefined };
  };
  const links = { holds: false, hold: () => void (links.holds = true), release: () => void (links.holds = false) };
  const notices = new CommitNotices({ now: () => now, wall: () => now, after, soon: (fire) => fire() }, links);
  for (; now <= WRITES + 4; now++) {
    // The next write has taken the notice along.
    if (now <= WRITES) links.holds = false;
    for (const { at, fire } of timers) if (at === now) fire();
    if (now <= WRITES) notices.defer();
  }
  expect(timers.length).toBeLessThan(WRITES / 2);
  expect(links.holds).toBe(false);
});

describeOverProtocols('a client that writes in a loop', () => {
  it('costs two frames for each follower and write, and the followers apply the last write without a heartbeat', () => {
    const cluster = new TestCluster(3).started();
    cluster.run(2000);
    const leader = cluster.leader();
    const before = cluster.world.traceCounts().frame;
    for (let write = 0; write < WRITES; write++) cluster.settle(leader.call('/etcdserverpb.KV/Put', PUT));
    expect((cluster.world.traceCounts().frame - before) / WRITES).toBeLessThan(4.6);

    cluster.run(5);
    expect(cluster.members.map(({ member }) => member.group('default').space.revision)).toEqual([101, 101, 101]);
  });

  it('costs one sync at each member and write', () => {
    const cluster = new TestCluster(3).started();
    cluster.run(2000);
    const leader = cluster.leader();
    const syncs = (): number => cluster.members.reduce((sum, { member }) => sum + member.wal.statistics().syncs, 0);
    const before = syncs();
    for (let write = 0; write < WRITES; write++) cluster.settle(leader.call('/etcdserverpb.KV/Put', PUT));
    expect((syncs() - before) / WRITES).toBeLessThanOrEqual(3.1);
  });
});
