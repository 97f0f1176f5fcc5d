// A few seeds with sharded keyspaces. `npm run soak -- sim --shards 2` runs many.
import { describeReport, runSimulation, simulateMovement } from '@reknit/simulator';
import { describe, expect, it } from 'vitest';

describe('a sharded cluster', { timeout: 600_000 }, () => {
  it.each([
    ['raft', 3],
    ['paxos', 4],
    ['zab', 5],
  ] as const)('shards that run %s break no rule while their replicas move under faults', (protocol, seed) => {
    const options = { protocol, shards: 2 };
    const report = runSimulation({ seed, ...options });
    expect(report.violations, describeReport(report, options).join('\n')).toEqual([]);
    expect(report.judgement?.clean).toBe(true);
    expect(report.coverage.moves).toBeGreaterThan(0);
  });

  it.each(['raft', 'paxos', 'zab'] as const)(
    'idle shards that run %s sleep, and wake for requests, leases and faults',
    (protocol) => {
      const faults = ['kill', 'pause', 'isolate-leader', 'one-way-cut', 'loss', 'clock-drift'] as const;
      const options = { protocol, shards: 4, clients: 4, thinkTime: 1500, faults, workloads: [] };
      const report = runSimulation({ seed: 1, ...options });
      expect(report.violations, describeReport(report, options).join('\n')).toEqual([]);
      expect(report.judgement?.clean).toBe(true);
      expect(report.coverage.replicasWoken).toBeGreaterThan(50);
      expect(report.coverage.sleepersLeftBehind).toBeGreaterThan(5);
      expect(report.coverage.leasesSleptThrough).toBeGreaterThan(0);
    },
  );

  it('a run with shards replays to the byte', () => {
    const run = () => runSimulation({ seed: 1, shards: 1, duration: 3000, faults: ['power-loss'], workloads: [] });
    expect(run()).toEqual(run());
  });

  it('among 15 members a join, a loss and a drain move only the replicas of that member, and keep the balance', () => {
    const movements = simulateMovement({ members: 15, shards: 32 });
    expect(movements.map(({ members }) => members)).toEqual([15, 14, 13]);
    for (const { event, moves, necessary, minimum, fullest, emptiest } of movements) {
      expect(moves, event).toBe(necessary);
      expect(Math.abs(moves - minimum), event).toBeLessThan(1);
      expect(fullest - emptiest, event).toBeLessThanOrEqual(2);
    }
  });

  it.each([
    ['figure-eight', 'three voters among five members, which only a shard has', 1, 5000],
    ['state-rot', 'rows to damage although clients write only to shards', 2, 12_000],
  ] as const)('%s finds %s', (fault, _, shards, duration) => {
    const report = runSimulation({ seed: 1, shards, duration, faults: [fault], workloads: [] });
    expect(report.violations).toEqual([]);
    expect(report.fired[fault]).toBeGreaterThan(0);
  });
});
