// The table of snapshots and restores, a row for each system and round.
import type { SnapshotResult, SnapshotSample } from './results.js';
import { fixed, milliseconds, table, whole } from './table.js';

const HEAD = ['system', 'file MB', 'save s', 'member CPU s', 'restore and start s', 'put p99 ms', 'during a snapshot', 'factor'];

export function renderSnapshot({ megabytes, samples }: SnapshotResult): string {
  return `${whole(megabytes)} MB of keys and values.\n\n${table(HEAD, samples.map(row))}`;
}

const row = (sample: SnapshotSample): readonly string[] => [
  `${sample.system}${sample.fault === undefined ? '' : ` (does not count: ${sample.fault})`}`,
  whole(sample.fileBytes / 1e6),
  fixed(sample.saveSeconds, 1),
  fixed(sample.saveCpuSeconds, 1),
  fixed(sample.restoreSeconds, 1),
  milliseconds(sample.quiet.p99),
  milliseconds(sample.duringSnapshot.p99),
  fixed(sample.duringSnapshot.p99 / sample.quiet.p99, 1),
];
