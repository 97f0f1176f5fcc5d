import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { searchSize, seedsFrom } from '../../../../tests/support/search-size.js';
import { Comparison } from '../../../store/store/src/forks/comparison.js';
import type { ForkOptions, ForkReport } from '../../src/cluster/fork-run.js';
import { simulateForks } from '../../src/index.js';
import { useRecordedTiming } from '../cluster/recorded-timing.js';

const SEEDS = searchSize({ short: 4, long: 60 });

/** `default` votes on in an epoch that a peer has left, as it does until it meets that peer. Some runs fork only then. */
function voteInEndedEpochs(): void {
  const spy = vi.spyOn(Comparison.prototype, 'hasEnded').mockReturnValue(false);
  onTestFinished(() => spy.mockRestore());
}

describe.each(['raft', 'paxos', 'zab'] as const)('after disks went back to different moments under %s', (protocol) => {
  test('the cluster heals, members that serve never differ, and the data of a fork are kept', { timeout: 3_600_000 }, () => {
    const seeds = seedsFrom(1, SEEDS);
    const reports = seeds.map((seed) => simulateForks({ seed, protocol }));
    for (const [at, { violations, events }] of reports.entries()) expect(violations, `seed ${seeds[at]}: ${events}`).toEqual([]);
    expect(reports.some(({ keptForks }) => keptForks > 0)).toBe(true);
  });

  test('that check fails for members that do not compare their histories', () => {
    const spies = [
      vi.spyOn(Comparison.prototype, 'beforeSending').mockReturnValue(),
      vi.spyOn(Comparison.prototype, 'hears').mockReturnValue(true),
    ];
    onTestFinished(() => spies.forEach((spy) => void spy.mockRestore()));
    const differs = (seed: number): boolean => {
      try {
        return simulateForks({ seed, protocol }).violations.some((text) => text.includes('serve different keys'));
      } catch (error) {
        // The protocol's own assertions may come first.
        expect(String(error)).toMatch(/InvariantError/);
        return false;
      }
    };
    expect(Array.from({ length: 30 }, (_, at) => at + 1).some(differs)).toBe(true);
  });
});

/** Repeats a run that has once found a fault. */
function replay(options: ForkOptions): ForkReport {
  useRecordedTiming();
  return simulateForks(options);
}

test('a new leader ignores the late vote of a member that has decided more', () => {
  expect(replay({ seed: 386, protocol: 'zab', events: 1 }).violations).toEqual([]);
});

test('a candidate does not count the promise of a member that has decided more', () => {
  expect(replay({ seed: 193_487_736, protocol: 'zab' }).violations).toEqual([]);
});

test.each([
  ['a quarantined member returns', 200_067, 'paxos', 'but returns'],
  ['a quarantined member keeps the keys that only it has', 200_424, 'raft', 'but returns'],
  ['the table follows a shard', 200_129, 'raft', 'another moment than the table'],
  ['a replica that the table has dropped is still compared', 200_202, 'raft', 'another moment than the table'],
  ['a shard continues from a replica that the table has dropped', 200_311, 'paxos', 'no majority on this history'],
  ['a forked member leaves a shard whose other voters the majority lacks', 400_175, 'zab', 'stays while'],
  ['a leaving member passes on no plan of another history', 300_035, 'zab', 'no longer serves'],
  ['a replica that fetches a later epoch decides nothing in its own', 200_230, 'zab', 'fetching a snapshot'],
  ['a follower that has kept running ends a round that is led again', 400_134, 'raft', 'led for the second time'],
  ['a shard continues without a forked voter that the table does not list', 500_044, 'paxos', 'no majority on this history'],
] as const)('%s, and the cluster heals', (_, seed, protocol, text) => {
  let isReached = false;
  const log = (_level: string, message: string): void => {
    isReached ||= message.includes(text);
  };
  expect(replay({ seed, protocol, log: () => ({ log }) })).toMatchObject({ violations: [], waitsFor: undefined });
  expect(isReached).toBe(true);
});

/** The run heals, and its log has these lines in this order. */
function expectHealingAfter(options: ForkOptions, steps: readonly RegExp[]): void {
  const left = [...steps];
  const log = (member: string) => ({
    log(_level: string, message: string, fields?: object): void {
      if (left[0]?.test(`${member} ${message} ${JSON.stringify(fields)}`)) left.shift();
    },
  });
  expect(replay({ ...options, log })).toMatchObject({ violations: [], waitsFor: undefined });
  expect(left).toEqual([]);
}

test.each([
  ['a shard whose voters all leave continues from a learner', 200_096, 'raft', /no majority on this history/],
  ['members that have forked in `_system` and in `default` lose their votes together', 400_456, 'paxos', /their votes end/],
] as const)('%s, and the cluster heals', (_, seed, protocol, step) => {
  voteInEndedEpochs();
  expectHealingAfter({ seed, protocol }, [step]);
});

test('a member that leaves because of a shard does not take `default` into the epoch of another history', () => {
  // n4 has forked in a shard and is still needed when n2 comes back, which only another history of `_system` has admitted.
  const steps = [
    /^n4 .*no longer serves.*orders/,
    /^n4 .*stays while/,
    /^n4 .*"n2:0".*unknown-member/,
    /^n2 .*no longer serves.*_system/,
  ];
  expectHealingAfter({ seed: 720_444, protocol: 'raft', events: 1 }, steps);
});

test('an outvoted member links with a peer that only its own history has removed', () => {
  const steps = [/^n4 refused.*"n5:0".*"removed"/, /^n4 .*no longer serves.*_system/, /^n4 a peer has another history.*"7f61/];
  voteInEndedEpochs();
  expectHealingAfter({ seed: 830_168, protocol: 'raft' }, steps);
});

test('a candidate with the later history, which has decided less, lets the others elect a leader', () => {
  expect(replay({ seed: 200_165, protocol: 'zab', events: 1 }).violations).toEqual([]);
});

test('a stranded shard continues from its resigned leader, although a learner holds as much', () => {
  const steps = [
    /^n1 leadership changed.*orders\/0","role":"learner","leader":"f82e/,
    /^n4 gave up leadership.*orders\/0/,
    /^n3 .*orders\/0 has no majority without/,
    /^n4 a shard has no majority on this history/,
  ];
  expectHealingAfter({ seed: 940_117, protocol: 'raft' }, steps);
});

test('an outvoted replica makes no majority for a member that comes back later with its history', () => {
  const steps = [
    /^n3 .*no longer serves.*orders\/0/,
    /^n5 a peer has another history.*orders\/0/,
    /^n5 .*no longer serves.*orders\/0/,
  ];
  expectHealingAfter({ seed: 1_050_060, protocol: 'raft' }, steps);
});

test('`default` does not fork in its old epoch while `_system` follows a peer that has removed a voter', () => {
  // n2, n3 and n5 are a majority of epoch 2. n1 is in epoch 4, in which another member has the place of n3.
  const steps = [
    /^n5 .*no longer votes in its own.*"default".*"epoch":2/,
    /^n5 snapshot installed.*"_system".*"epoch":4/,
    /^n5 refused.*"n3:0".*"removed"/,
    /^n5 snapshot installed.*"default".*"epoch":4/,
    /^n3 admitted as a new member/,
  ];
  expectHealingAfter({ seed: 818_468_639, protocol: 'zab' }, steps);
});

test('a member that has forked in `_system` and one that has forked in the shards lose their votes together', () => {
  const steps = [
    /^n3 .*stays while.*orders\/0/,
    /^n1 .*stays while.*_system/,
    /^n2 .*their votes end/,
    /^n1 set the old data aside/,
  ];
  expectHealingAfter({ seed: 660_582_117, protocol: 'raft', events: 1 }, steps);
});

test('of two forked members that each hold a shard which nobody can take, one stops, and its shard continues', () => {
  const steps = [
    /^n3 .*stays while.*orders\/0/,
    /^n1 .*stays while.*orders\/1/,
    /^n3 no member can take over the shards/,
    /^n2 a shard has no majority on this history.*orders\/0/,
  ];
  expectHealingAfter({ seed: 660_582_117, protocol: 'paxos', events: 1 }, steps);
});
