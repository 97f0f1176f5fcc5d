// A state that cannot be read is made anew from the log while that begins at the first entry; otherwise the member says what helps, and never
// to give up the only copy.
import { expect, it } from 'vitest';
import { bytes, callsOf } from './support/etcd-calls.js';
import { describeOverProtocols } from './support/over-protocols.js';
import { TestCluster, type TestMember } from './support/test-cluster.js';

const SHORT_LOG = { snapshotCount: 10, catchupEntries: 5 };

const isFlushed = ({ member }: TestMember): boolean =>
  ['_system', 'default'].every((name) => {
    const { flushed, applied } = member.group(name)!.space;
    return flushed.index === applied.index;
  });

/** Its state is flushed, and then spoilt while it is down. */
function spoilt(size: number, options = {}): { cluster: TestCluster; victim: TestMember } {
  const cluster = new TestCluster(size, options).started();
  for (let at = 0; at < 40; at++) callsOf(cluster, cluster.leader()).put({ key: bytes(`k${at}`), value: bytes(`${at}`) });
  const victim = size === 1 ? cluster.leader() : cluster.follower();
  cluster.until(() => isFlushed(victim), 'it is flushed');
  victim.machine.kill();
  victim.spoilState('default');
  victim.start();
  return { cluster, victim };
}

describeOverProtocols('a member whose state cannot be read', () => {
  it.each([1, 3])('makes it anew from a log that holds all of it, as one of %i', (size) => {
    const { cluster, victim } = spoilt(size);
    cluster.until(() => victim.ready, 'it is back');
    expect(victim.failures).toEqual([]);
    expect(victim.lines.map(({ message }) => message)).toContainEqual(expect.stringContaining('rebuilt from the log'));
    const { kvs } = callsOf(cluster, victim).range({ key: bytes('k'), rangeEnd: bytes('l') }).value!;
    expect(kvs).toHaveLength(40);
  });
});

it('A state that the log does not reach back for is refused, and the only copy is never given up', () => {
  const { cluster, victim } = spoilt(1, SHORT_LOG);
  cluster.until(() => victim.failures.length > 0, 'it is refused');
  expect(victim.failures.join()).toMatch(
    /state of keyspace default in \/data cannot be read: .*if it is the only member, restore the whole directory/,
  );
});

it('A state that the log does not reach back for is had from others by replacing the member', () => {
  const { cluster, victim } = spoilt(3, SHORT_LOG);
  cluster.until(() => victim.failures.length > 0, 'it is refused');
  expect(victim.failures.join()).toMatch(
    /state of keyspace default in \/data cannot be read: .*let the member join as a new one/,
  );
});
