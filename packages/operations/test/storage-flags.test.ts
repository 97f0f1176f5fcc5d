import { storageFlagsOf } from '@reknit/config';
import { parseReknitFile } from '@reknit/host/components';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../tests/support/scratch.js';
import { readAgentConfig, writeAgentConfig } from '../src/cluster/layout/agent-config.js';
import { LAYOUT_DEFAULTS, planLayout } from '../src/cluster/layout/layout.js';

function flagsOf(cluster: string): readonly string[] {
  const read = parseReknitFile(`cluster: ${cluster}`, '/nowhere');
  if (!read.ok) throw new Error(JSON.stringify(read.problems));
  return storageFlagsOf(read.file.cluster!);
}

test.each([
  ['{}', ''],
  ['{ autoCompaction: off, quota: off }', ''],
  ['{ autoCompaction: 2d }', '--auto-compaction-mode=periodic --auto-compaction-retention=172800000ms'],
  ['{ autoCompaction: 500 revisions }', '--auto-compaction-mode=revision --auto-compaction-retention=500'],
  ['{ rebuildAfter: 1m, copyRate: 8MiB }', '--rebuild-replicas-after=60000ms --copy-rate-bytes=8388608'],
  ['{ quota: 2GiB }', '--quota-backend-bytes=2147483648'],
])('cluster: %s gives the members "%s"', (cluster, flags) => {
  expect(flagsOf(cluster).join(' ')).toBe(flags);
});

test.each([
  ['{ autoCompaction: 1 }', /such as 1h or 10000 revisions/],
  ['{ autoCompaction: 0 revisions }', /such as 1h or 10000 revisions/],
  ['{ autoCompaction: 5ms }', /at least 1s/],
  ['{ copyRate: 64 }', /at least 1MiB/],
  ['{ quota: 8 }', /at least 1MB/],
])('cluster: %s is refused', (cluster, problem) => {
  expect(() => flagsOf(cluster)).toThrow(problem);
});

test('a start without a file keeps the flags of all members, and a file without them removes them', () => {
  const directory = scratchDirectory();
  const layout = planLayout(LAYOUT_DEFAULTS, 'cluster');
  const membersWithQuota = (storageFlags: readonly string[] | undefined): number | undefined => {
    writeAgentConfig(directory, layout, { storageFlags });
    return readAgentConfig(directory)?.nodes.filter(({ args }) => args.includes('--quota-backend-bytes=1000000')).length;
  };
  expect([flagsOf('{ quota: 1MB }'), undefined, flagsOf('{}')].map(membersWithQuota)).toEqual([3, 3, 0]);
});
