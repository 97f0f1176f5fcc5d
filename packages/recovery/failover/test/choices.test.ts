// What is offered for a database that has lost data, and in which order.
import { expect, test } from 'vitest';
import { describeChoices } from '../../model/src/advice.js';
import { choicesFor, type Reach, reachOf, shortfallOf } from '../src/backup/choices.js';
import type { BackupMemory } from '../src/backup/report.js';
import type { RoleReport } from '../src/replication/contract.js';

const HOUR = 3_600_000;
const at = (offset: number): object => ({ history: 'h', offset });
const present = (offset: number, writtenAt?: number): object => ({
  ...{ data: 'present', dataset: 'ours' },
  extent: { position: at(offset), ancestors: [], writtenAt },
});
const reportOf = (observation: object, more: object = {}): RoleReport =>
  ({ component: 'db', declared: ['db'], watermark: { dataset: 'ours', position: at(100) }, observation, ...more }) as RoleReport;

function offered(observation: object, reach: Reach): readonly string[] {
  const report = reportOf(observation);
  return choicesFor(shortfallOf(report)!, report, reach).map(({ text }) => text.split(',')[0]!);
}

const VERIFIED = { until: 2 * HOUR, verifiedUntil: 2 * HOUR };

test.each([
  ['gone', { data: 'absent' }, ['restore its verified backup', 'start empty and lose all data']],
  ['damaged', { data: 'present', isDamaged: true }, ['restore its verified backup', 'repair its files by hand']],
  ['older than the backup', present(50, HOUR), ['restore its verified backup', 'go on with the present data']],
  ['newer than the backup', present(50, 3 * HOUR), ['go on with the present data', 'restore its verified backup']],
  ['of an unknown age', present(50), ['restore its verified backup', 'go on with the present data']],
])('what loses least comes first for data that are %s', (_, observation, choices) => {
  expect(offered(observation, VERIFIED)).toEqual(choices);
});

test.each([
  ['reach the watermark', reportOf(present(100))],
  ['belong to another database', reportOf({ ...present(50), dataset: 'theirs' })],
  ['lie on a volume that is not mounted', reportOf({ data: 'absent' }, { kept: { missingMount: '/data' } })],
  ['have other copies', reportOf(present(50), { declared: ['db-1', 'db-2'] })],
])('no backup is offered for data that %s', (_, report) => {
  expect(shortfallOf(report)).toBeUndefined();
});

test('a backup that cannot be read still comes before an empty start, and an empty one is not offered', () => {
  expect(offered({ data: 'empty' }, { unknown: 'is away' })).toEqual(['look at its backup', 'start empty and lose all data']);
  expect(offered({ data: 'empty' }, {})).toEqual([]);
});

test('only what a test restore has covered is called verified', () => {
  const backups = [HOUR, 2 * HOUR].map((time) => ({ id: `${time}`, kind: 'full', time, bytes: 1 }) as const);
  const memory = { verified: { backup: `${HOUR}` } } as BackupMemory;
  const snapshots = { backups, ranges: backups.map(({ time }) => ({ from: time, to: time })) };
  const log = { backups, ranges: [{ from: HOUR, to: 3 * HOUR }] };
  expect(reachOf(log, memory, { isContinuous: true })).toEqual({ until: 3 * HOUR, verifiedUntil: 3 * HOUR });
  expect(reachOf(log, { ...memory, doubt: { backup: '' } }, { isContinuous: true })).toEqual({ until: 3 * HOUR });
  const choices = choicesFor('gone', reportOf({ data: 'empty' }), reachOf(snapshots, memory, { isContinuous: false }));
  expect(describeChoices(choices, 5 * HOUR).split('; or ')).toEqual([
    expect.stringMatching(/has not passed a test restore \(data of .*, 3 h old\): {2}reknit restore --component db $/),
    expect.stringMatching(/verified backup \(data of .*, 4 h old\): {2}reknit restore --component db --to 1970-01-01T01:00:00/),
    expect.stringMatching(/^start empty/),
  ]);
});
