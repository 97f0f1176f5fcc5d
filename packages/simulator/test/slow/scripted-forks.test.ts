// Rare situations after disks have gone back. Those that hang on the order of single messages are in the store's fork-races.test.ts.
import type { ProtocolName } from '@reknit/consensus';
import { expect, test } from 'vitest';
import type { ForkReport } from '../../src/cluster/fork-run.js';
import { SHARDED } from '../../src/cluster/self-healing-cluster.js';
import { ForkScript, type Script } from '../cluster/fork-script.js';

const SHARD = `${SHARDED}/0`;
/** A script leaves some elections to chance, so it gets a few seeds to reach its situation. */
const SEEDS = [1, 2, 3, 4];

interface Situation {
  readonly size: 3 | 5;
  readonly protocol: ProtocolName;
  /** The log has such lines in this order. */
  readonly reaches: readonly RegExp[];
}

/** Every run must heal without a violation. Returns the report of the first that has reached the situation. */
function expectHealing({ size, protocol, reaches }: Situation, script: Script): ForkReport {
  let missing: readonly RegExp[] = [];
  for (const seed of SEEDS) {
    const run = new ForkScript({ seed, size, protocol });
    const report = run.play(script);
    expect(report, `seed ${seed}`).toMatchObject({ violations: [], waitsFor: undefined });
    missing = run.lines.reduce((left, line) => (left[0]?.test(line) ? left.slice(1) : left), reaches);
    if (missing.length === 0) return report;
  }
  throw new Error(`no run has logged ${missing[0]}`);
}

const outvotedIn = (group: string): RegExp => new RegExp(`no longer serves.*"${group}"`);
const CONTINUES = /a shard has no majority on this history/;

test('quarantined members return, and the last one keeps the keys that only it has', () => {
  const { keptForks } = expectHealing(
    { size: 5, protocol: 'raft', reaches: [/but returns/, /set the old data aside/] },
    (run) => {
      run.addKeyspace(SHARDED, 1);
      const leader = run.members.find(({ leads }) => leads)!;
      if (leader.group(SHARD) !== undefined) run.moveShardsOff(leader);
      const others = run.members.filter((member) => member !== leader);
      for (const member of others) {
        run.takeSnapshots(member);
        run.cluster.pass(1200);
      }
      run.goBack('keep running');
      run.start(others);
    },
  );
  expect(keptForks).toBe(1);
});

test('the table follows a shard that has gone on with a dropped replica, and an outvoted one backs no latecomer', () => {
  const reaches = [/another moment than the table/, outvotedIn(SHARD), /a peer has another history/, outvotedIn(SHARD)];
  expectHealing({ size: 5, protocol: 'raft', reaches }, (run, members) => {
    run.addKeyspace(SHARDED, 1);
    const [[newer, older, dropped], others] = run.holdersOf(SHARD);
    run.rest();
    run.takeSnapshots(older, dropped);
    run.moveShardsOff(dropped);
    const latecomer = others.find((member) => member.group(SHARD) !== undefined)!;
    run.writeTo(SHARD, latecomer);
    run.cluster.pass(1000);
    run.goBack();
    run.start(
      members.filter((member) => member !== newer && member !== latecomer),
      3000,
    );
    run.start([newer]);
    run.untilLogged(outvotedIn(SHARD));
    run.start([latecomer]);
  });
});

test('a shard continues from a replica that the table has dropped, once its other holders are their predecessors again', () => {
  expectHealing({ size: 5, protocol: 'paxos', reaches: [/refused.*"removed"/, CONTINUES] }, (run, members) => {
    run.addKeyspace(SHARDED, 1);
    const [[first, second, dropped], others] = run.holdersOf(SHARD);
    const goBack = new Map(members.map((member) => [member, member.takeSnapshot()]));
    run.moveShardsOff(dropped);
    const added = others.find((member) => member.group(SHARD) !== undefined)!;
    for (const member of [first, second]) run.replace(member);
    run.goBack();
    for (const member of [first, second, dropped, added]) goBack.get(member)!();
    run.start(members);
  });
});

test('a shard whose later voters all leave continues from the replica that they had replaced', () => {
  const reaches = [outvotedIn('_system'), outvotedIn('_system'), CONTINUES];
  expectHealing({ size: 5, protocol: 'raft', reaches }, (run, members) => {
    run.addKeyspace(SHARDED, 1);
    const [[, , replaced], others] = run.holdersOf(SHARD);
    run.rest();
    run.takeSnapshots(replaced, ...others);
    run.replace(replaced);
    run.cluster.pass(3000);
    run.goBack();
    run.start([replaced, ...others]);
    run.writeTo('_system', others[0]);
    run.start(members);
  });
});

test('a follower that has kept running ends a round that is led again', () => {
  expectHealing({ size: 3, protocol: 'raft', reaches: [/led for the second time/] }, (run, members) => {
    run.rest();
    const former = members.find(({ leads }) => leads)!;
    const goBack = new Map(members.map((member) => [member, member.takeSnapshot()]));
    run.restartLeader();
    run.cluster.until(() => (members.some(({ leads }) => leads) ? undefined : 'nobody leads'));
    run.rest();
    const follower = members.find((member) => member !== former && !member.leads)!;
    run.goBack('keep running');
    for (const member of members) if (member !== follower) goBack.get(member)!();
    run.whileCutOff(
      (member) => member === follower,
      () => {
        run.start(members);
        run.writeTo('default', former);
      },
    );
  });
});

test('an outvoted member links with a peer that only its own history has removed', () => {
  const reaches = [/^n4 refused.*"n5:0".*"removed"/, /^n4 .*no longer serves.*_system/, /^n4 a peer has another history/];
  expectHealing({ size: 5, protocol: 'raft', reaches }, (run, [n1, n2, n3, n4, n5]) => {
    run.takeSnapshots(n1, n3, n5);
    run.replace(n5);
    run.cluster.pass(500);
    run.goBack();
    run.start([n1, n3, n5], 2500);
    run.start([n4], 3000);
    run.start([n2]);
  });
});

test('`default` does not fork in its old epoch while `_system` follows a peer that has removed a voter', () => {
  // n2, n3 and n5 are a majority of the old epoch. In that of n1, another member has the place of n3.
  const reaches = [/^n5 .*no longer votes in its own.*"default"/, /^n5 snapshot installed.*"default"/, /^n3 admitted as a new/];
  const { keptForks } = expectHealing({ size: 5, protocol: 'zab', reaches }, (run, [n1, n2, n3, n4, n5]) => {
    run.rest();
    run.takeSnapshots(n2, n3, n5);
    run.replace(n3);
    run.goBack();
    run.start([n3, n5], 2000);
    run.start([n2, n1], 500);
    run.start([n4]);
  });
  expect(keptForks).toBe(0);
});

test('members that have forked in `_system` and in `default` lose their votes together', () => {
  expectHealing({ size: 3, protocol: 'paxos', reaches: [/stays while/, /stays while/, /^n1 .*their votes end/] }, (run) =>
    run.crossForks(['_system'], ['default']),
  );
});

test('members that have forked in `_system` and in a shard lose their votes together', () => {
  expectHealing({ size: 3, protocol: 'raft', reaches: [/^n2 .*stays while.*orders/, /^n1 .*their votes end/] }, (run) => {
    run.addKeyspace(SHARDED, 1);
    run.crossForks(['_system'], [SHARD]);
  });
});

test('of two forked members that each hold a shard which nobody can take, one stops, and its shard continues', () => {
  const reaches = [/stays while.*orders/, /stays while.*orders/, /no member can take over the shards/, CONTINUES];
  expectHealing({ size: 3, protocol: 'paxos', reaches }, (run) => {
    run.addKeyspace(SHARDED, 2);
    run.crossForks([`${SHARDED}/1`], [SHARD]);
  });
});
