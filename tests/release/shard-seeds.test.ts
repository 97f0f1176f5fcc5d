// Long runs of the simulator in which shards reach a rare state.
import { describeReport, runSimulation } from '@reknit/simulator';
import { expect, test } from 'vitest';

test.each([
  ['a replacement waits for a shard that is damaged after the request', { seed: 14, protocol: 'zab', shards: 2 }],
  ['a damaged leader gives way when both followers need its snapshot', { seed: 66, protocol: 'paxos', shards: 1, members: 4 }],
] as const)('%s', (_, run) => {
  const options = { ...run, duration: 60_000 };
  const report = runSimulation(options);
  expect(report.violations, describeReport(report, options).join('\n')).toEqual([]);
  expect(report.judgement?.clean).toBe(true);
});
