// Schedules under crashes, partitions and jumps of the clock. The long run takes 1,000 new seeds.
import type { SchedulerPorts } from '@reknit/rollout';
import { expect, test } from 'vitest';
import { searchSize, seedsFrom } from '../../../../../tests/support/search-size.js';
import { runSchedule } from '../../../src/schedule/run-schedule.js';

const SEEDS = seedsFrom(1, searchSize({ short: 100, long: 1000 }));

test('no due time starts twice, runs never overlap, and each due time ends in a run or a page', async () => {
  const [violations, seen] = [[] as string[], new Set<string>()];
  for (const seed of SEEDS) {
    const result = await runSchedule(seed);
    violations.push(...result.violations.map((text) => `seed ${seed}: ${text}`));
    for (const each of result.seen) seen.add(each);
  }
  expect(violations).toEqual([]);
  const pages = ['failed', 'timed-out', 'missed', 'host-lost', 'exit-unseen', 'clock-behind'].map((code) => `schedule.${code}`);
  expect([...seen]).toEqual(expect.arrayContaining([...pages, 'repeat', 'resolved']));
}, 600_000);

const MUTANTS: readonly (readonly [fault: string, finding: RegExp, adapt: (ports: SchedulerPorts) => SchedulerPorts])[] = [
  [
    'believes a write that the store has refused',
    /twice|overlaps/,
    (ports) => ({
      ...ports,
      store: { ...ports.store, putIf: (...call) => ports.store.putIf(...call).then(() => ({ written: true, modRevision: 0 })) },
    }),
  ],
  ['has no fencing watchdog', /overlaps/, (ports) => ({ ...ports, watchdogOf: () => ({ hold() {}, release() {} }) })],
  ['forgets a problem before it is paged', /without a page|nor a page/, (ports) => ({ ...ports, isPaged: () => true })],
];

test.each(MUTANTS)(
  'the checker finds a scheduler that %s',
  async (_, finding, adapt) => {
    let found: string | undefined;
    for (let seed = 1; seed <= 1000 && found === undefined; seed++)
      found = (await runSchedule(seed, adapt)).violations.find((text) => finding.test(text));
    expect(found).toBeDefined();
  },
  600_000,
);
