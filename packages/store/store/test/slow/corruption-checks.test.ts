// The corruption checks find a member whose data has diverged, and accuse nobody without a majority.
import { AlarmType, createPutRequest } from '@reknit/etcd-api';
import { describe, expect, it } from 'vitest';
import type { MemberOptions } from '../../src/index.js';
import { bytes, callsOf } from '../support/etcd-calls.js';
import { requestOf } from '../support/messages.js';
import { TestCluster, type TestMember } from '../support/test-cluster.js';

const PERIODIC = { corruptionChecks: { interval: 1000 } };
const STRAY = requestOf('KV/Range', { key: bytes('stray'), serializable: true });
const AT_START = { corruptionChecks: { atStart: true } };

function clusterWithData(options: Partial<MemberOptions>): TestCluster {
  const cluster = new TestCluster(3, options).started();
  put(cluster);
  cluster.run(200);
  return cluster;
}

const put = (cluster: TestCluster): number => callsOf(cluster, cluster.leader()).put({ key: bytes('a') }).value!.header!.revision;

/** Writes past the log, as a bug in applying would. All checksums stay valid. */
const diverge = ({ member, name }: TestMember): unknown =>
  member.group('default')!.space.put(createPutRequest({ key: bytes('stray'), value: bytes(name) }));

const alarmsOf = (cluster: TestCluster): unknown => callsOf(cluster, cluster.leader()).alarm({}).value!.alarms;
const corrupt = ({ member }: TestMember): unknown => [{ memberID: member.self.id, alarm: AlarmType.CORRUPT }];
const hasLogged = ({ lines }: TestMember, text: string): boolean => lines.some(({ message }) => message.includes(text));
const followersOf = (cluster: TestCluster): [TestMember, TestMember] =>
  cluster.others(cluster.leader()) as [TestMember, TestMember];

describe('the periodic check', () => {
  it.each(['leader', 'follower'] as const)('raises CORRUPT for a diverged %s only', (role) => {
    const cluster = clusterWithData(PERIODIC);
    const wrong = cluster[role]();
    diverge(wrong);
    put(cluster);
    cluster.run(2000);
    expect(alarmsOf(cluster)).toEqual(corrupt(wrong));
    expect(callsOf(cluster, wrong).put({ key: bytes('a') }).failure?.message).toBe('etcdserver: corrupt cluster');
  });

  it('accuses nobody under writes and compactions, with members that stall, restart or have damaged data', () => {
    const cluster = clusterWithData({ corruptionChecks: { atStart: true, interval: 100, compactHashInterval: 100 } });
    const [first, second] = followersOf(cluster);
    for (let at = 0; at < 120; at++) {
      const revision = put(cluster);
      if (at % 7 === 0) callsOf(cluster, cluster.leader()).compact({ revision });
      if (at === 20) first.machine.pause(600);
      if (at === 50) second.machine.kill();
      if (at === 80) second.start();
      cluster.run(40);
    }
    callsOf(cluster, cluster.leader()).put({ key: bytes('b'), value: bytes('precious') });
    cluster.run(8000);
    first.changeStored('default', 'precious');
    cluster.run(2000);
    expect(first.member.damage).not.toEqual([]);
    expect([alarmsOf(cluster), second.ready]).toEqual([[], true]);
    for (const member of cluster.members) expect([member.failures, hasLogged(member, 'differs')]).toEqual([[], false]);
  });

  it('only logs a difference while no majority agrees', () => {
    const cluster = clusterWithData(PERIODIC);
    const [wrong, absent] = followersOf(cluster);
    absent.machine.kill();
    diverge(wrong);
    put(cluster);
    cluster.until(() => hasLogged(cluster.leader(), 'no majority agrees'), 'the difference is seen');
    expect(alarmsOf(cluster)).toEqual([]);
    absent.start();
    cluster.run(5000);
    expect(alarmsOf(cluster)).toEqual(corrupt(wrong));
  });
});

it('The compact-hash check finds a difference at the next compaction', () => {
  const cluster = clusterWithData({ corruptionChecks: { compactHashInterval: 1000 } });
  const wrong = cluster.follower();
  diverge(wrong);
  const revision = put(cluster);
  cluster.run(3000);
  expect(alarmsOf(cluster)).toEqual([]);
  callsOf(cluster, cluster.leader()).compact({ revision });
  cluster.run(2000);
  expect(alarmsOf(cluster)).toEqual(corrupt(wrong));
});

describe('the initial check', () => {
  function withDiverged(): [cluster: TestCluster, wrong: TestMember, healthy: TestMember] {
    const cluster = clusterWithData(AT_START);
    const [wrong, healthy] = followersOf(cluster);
    diverge(wrong);
    put(cluster);
    cluster.run(8000);
    return [cluster, wrong, healthy];
  }

  it('stops a diverged member before it is ready, and lets a healthy one start beside it', () => {
    const [cluster, wrong, healthy] = withDiverged();
    cluster.bounce(healthy);
    expect(hasLogged(healthy, 'corruption check has passed')).toBe(true);
    wrong.restart();
    const read = callsOf(cluster, wrong).raw('KV/Range', STRAY);
    cluster.run(5000);
    expect(read.settled).toBe(false);
    expect([wrong.ready, wrong.failures]).toEqual([false, [expect.stringContaining('differs from that of the other members')]]);
  });

  it('does not hold reads for ever without a quorum', () => {
    const cluster = clusterWithData(AT_START);
    for (const { machine } of cluster.members) machine.kill();
    const alone = cluster.members[0]!.start();
    expect(cluster.settle(callsOf(cluster, alone).raw('KV/Range', STRAY), 6000).failure).toBeUndefined();
  });

  it('lets a new learner start', () => {
    const cluster = clusterWithData(AT_START);
    callsOf(cluster, cluster.leader()).memberAdd(['http://n4:2380'], true);
    const learner = cluster.newcomer('n4', AT_START).start();
    cluster.until(() => learner.ready, 'the learner is ready', 3000);
    expect(hasLogged(learner, 'corruption check has passed')).toBe(true);
  });

  it('lets a member start whose only reachable peer is wrong', () => {
    const [cluster, , healthy] = withDiverged();
    cluster.leader().machine.kill();
    cluster.bounce(healthy);
    expect([healthy.failures, hasLogged(healthy, 'too few members confirmed')]).toEqual([[], true]);
  });
});
