// A few seeds with sharded keyspaces. `npm run soak:sim -- --shards 2` runs many.
import { describeReport, runSimulation } from '@reknit/simulator';
import { expect, it } from 'vitest';

const LIMIT_MS = 600_000;

it.each([
  ['raft', 3],
  ['paxos', 4],
  ['zab', 5],
] as const)(
  'shards that run %s break no rule while their replicas move under faults',
  (protocol, seed) => {
    const options = { protocol, shards: 2 };
    const report = runSimulation({ seed, ...options });
    expect(report.violations, describeReport(report, options).join('\n')).toEqual([]);
    expect(report.judgement?.clean).toBe(true);
    expect(report.coverage.moves).toBeGreaterThan(0);
  },
  LIMIT_MS,
);

it(
  'a run with shards replays to the byte',
  () => {
    const run = () => runSimulation({ seed: 1, shards: 1, duration: 3000, faults: ['power-loss'], workloads: [] });
    expect(run()).toEqual(run());
  },
  LIMIT_MS,
);
