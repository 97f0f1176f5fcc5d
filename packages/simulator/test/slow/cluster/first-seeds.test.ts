// A few swarms under each protocol, for the core of the gate. swarm.ts has enough of them to meet every rare state.
import { describeReport, runSimulation } from '@reknit/simulator';
import { expect, test } from 'vitest';
import { seedsFrom } from '../../../../../tests/support/search-size.js';

test.each(['raft', 'paxos', 'zab'] as const)('eight swarms of faults break no rule under %s', (protocol) => {
  const reports = seedsFrom(601, 8).map((seed) => runSimulation({ seed, protocol }));
  for (const report of reports) expect(report.violations, describeReport(report).join('\n')).toEqual([]);
  expect(reports.reduce((total, { coverage }) => total + coverage.elections, 0)).toBeGreaterThan(3 * reports.length);
});
