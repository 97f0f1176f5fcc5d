// What refuses a restore before anything is changed.
import { FLOOR_LEVEL } from '@reknit/base';
import { createWorld } from '@reknit/runtime/simulated';
import { expect, test } from 'vitest';
import { Calls } from '../src/backup/ports.js';
import { restoreDatabase } from '../src/backup/restore.js';
import { decodeRoleRecord, formatOf } from '../src/replication/record.js';

const RANGES = [
  { from: 1000, to: 2000 },
  { from: 5000, to: 6000 },
];

function plan(
  to: number | undefined,
  {
    dataset = 'ours',
    ranges = RANGES,
    neverPromote = ['b'],
    stored = {},
    fault = undefined,
    flushes = false,
    data = 'present',
    request = {},
  } = {},
) {
  const { clock } = createWorld({ seed: 1 }).machine('a').boot();
  const role = {
    record: { dataset: 'ours' },
    report: () => ({ name: 'a', subject: 'db-1', observation: { data, dataset, fault } }),
  };
  const host = {
    level: async () => FLOOR_LEVEL,
    others: () => [],
    isParked: () => false,
    replication: () => ({ neverPromote, peers: [{ name: 'a' }] }),
  };
  const driver = {
    settings: { to: '/mnt/db' },
    isContinuous: true,
    restore: () => Promise.reject(new Error('it has begun')),
    survey: async () => ({ origin: 'ours', ranges, ...stored }),
  };
  const context = {
    ports: { clock, component: 'db', name: 'a', role, ...host, driver: () => driver, database: () => ({}) },
    calls: new Calls(clock),
    call: { onProgress: () => undefined },
    flush: () => (flushes ? Promise.resolve() : Promise.reject(new Error('there is no primary'))),
  };
  return restoreDatabase({ by: 'operator', to, ...request }, context as never);
}

test.each([
  ['a moment in a gap', 3000, {}, /gap .* up to 1970-01-01T00:00:02.000Z, or from 1970-01-01T00:00:05.000Z/],
  ['a moment before the backup', 999, {}, /choose 1970-01-01T00:00:01.000Z or a later/],
  ['a moment after the backup', 6001, { flushes: true }, /Z: choose 1970-01-01T00:00:06.000Z or earlier/],
  ['a moment whose writes could not be stored', 6001, {}, /there is no primary. Mend that and try again, or choose 1970/],
  ['a moment whose writes are on a full disk', 6001, { fault: 'the disk is full' }, /the disk is full. Mend that/],
  ['an empty place', 1500, { ranges: [] }, /holds no backup/],
  ['an instance with foreign data', 1500, { dataset: 'theirs' }, /db-1 holds the data of another database/],
  ['an instance that is never promoted', 1500, { neverPromote: ['a'] }, /use another host/],
])('%s is refused with its cure', async (_, to, situation, cure) => {
  await expect(plan(to, situation)).rejects.toThrow(cure);
});

test.each([2000, undefined])('a restore to %s begins only if the newest writes are stored, gone or given up', async (to) => {
  const request = { isApproved: true };
  await expect(plan(to, { request })).rejects.toThrow(/nothing was changed.*there is no primary.*--accept-loss/);
  for (const situation of [{ flushes: true }, { data: 'absent' }, { request: { ...request, acceptLoss: true } }])
    await expect(plan(to, { request, ...situation })).rejects.toThrow('it has begun');
});

test('a plan tells of writes that could not be stored', async () => {
  expect(await plan(2000, { flushes: true })).toMatchObject({ time: 2000, warnings: [], losesUnstored: false });
  expect(await plan(2000)).toMatchObject({ time: 2000, losesUnstored: true });
  expect(await plan(undefined)).toMatchObject({ time: 6000, warnings: [expect.stringContaining('there is no primary')] });
});

test.each([{ generation: 5 }, { failures: [{ fault: 'competing' }] }])(
  'a history that a copy has written to counts as that of another database (%j)',
  async (stored) => {
    expect(await plan(undefined, { stored })).toMatchObject({
      isOtherDatabase: true,
      warnings: [expect.stringContaining('has also written')],
    });
  },
);

test('only the record of a restored database has the format that older agents refuse', () => {
  const plain = { version: 1, epoch: 1, leaseMs: 1, primary: 'a', instances: [], synchronous: [], failovers: [] };
  const changes = [{}, { restoring: { on: 'a', dataset: 'ours+1', time: 0, by: 'operator' } }, { superseded: ['ours'] }];
  const records = changes.map((change) => decodeRoleRecord(JSON.stringify({ ...plain, ...change, format: formatOf(change) })));
  expect(records.map(({ format }) => format)).toEqual([1, 2, 2]);
});
