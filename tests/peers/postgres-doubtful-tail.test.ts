// A former primary returns with a tail of which nobody can tell whether it was acknowledged.
import { readdirSync, readlinkSync, renameSync, rmSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { call, eventually, type Instance, useServers } from '../support/postgres-servers.js';

const [a, b, reader] = (await useServers()).instances;
const pages: string[] = [];

/** Returns the call with which the old primary is repaired. */
async function failOver(old: Instance, next: Instance, writeTail: () => Promise<unknown>) {
  await next.catchUp(old);
  await next.driver.detach(call);
  const tailFrom = (await next.observe()).extent!.position;
  await writeTail();
  await old.stop();
  await next.promote();
  await old.start();
  const copy = await old.reaches({ role: 'replica' });
  await old.stop();
  return { ...call, clearance: { copy, tailFrom, isInDoubt: true }, page: ({ text }: { text: string }) => pages.push(text) };
}

test('a tail with only a write check and a checkpoint is rewound without a page', async () => {
  await a.driver.initialize(call);
  await a.start();
  await a.promote();
  await a.sql('create table t as select 1 as n');
  await b.resync(a, 'clone');
  const volume = b.makeDirectory('wal');
  renameSync(join(b.data, 'pg_wal'), volume);
  symlinkSync(volume, join(b.data, 'pg_wal'));
  const doubting = await failOver(a, b, () => a.driver.verifyWrite(a.self, call));
  expect(await a.driver.resync(b.self, await b.dataset(), 'rewind', doubting)).toBe('done');
  expect(pages).toEqual([]);
});

test('a copy with a commit of a client is set aside with its WAL, paged, and can be read as the manual says', async () => {
  const doubting = await failOver(b, a, () => b.sql('insert into t values (2)'));
  expect(await b.driver.resync(a.self, await a.dataset(), 'rewind', doubting)).toBe('needs-clone');
  await b.driver.resync(a.self, await a.dataset(), 'clone', doubting);
  await b.catchUp(a);
  await b.driver.discardOldData(call);
  expect(await b.sql('table t')).toEqual([1]);
  expect(pages).toHaveLength(1);

  const [, kept] = /kept in ([^\s;]+)/.exec(pages[0])!;
  const postgres = readlinkSync(`/proc/${b.pid}/exe`);
  reader.spawn([
    postgres,
    '-D',
    kept,
    '-p',
    `${reader.self.port}`,
    '-k',
    '/tmp',
    '-c',
    'primary_conninfo=',
    '-c',
    'archive_mode=off',
  ]);
  await eventually(() => reader.sql('table t')).toEqual([1, 2]);
});

test('without room for a second copy it is kept in place, and makes way once it is discarded', async () => {
  await reader.stop();
  await a.stop();
  await b.promote();
  const doubting = await failOver(b, a, () => b.sql('insert into t values (3)'));
  // The size of a database counts this sparse file, and no copy takes it along.
  const ballast = join(a.data, 'base/1/pgsql_tmp_ballast');
  writeFileSync(ballast, '');
  truncateSync(ballast, 2 ** 43);
  const clone = async (each: typeof doubting) => b.driver.resync(a.self, await a.dataset(), 'clone', each);
  expect(await clone(doubting)).toBe('keep');
  expect([(await b.observe()).data, pages.length]).toEqual(['present', 1]);

  const discarding = { ...call, clearance: { copy: doubting.clearance.copy, isDiscarded: true } };
  await expect(clone(discarding)).rejects.toThrow('free some space');
  expect((await b.observe()).data).toBe('absent');
  rmSync(ballast);
  expect(await clone(discarding)).toBe('done');
  await b.catchUp(a);
  await b.driver.discardOldData(call);
  expect(await b.sql('table t')).toEqual([1]);
  // Only the WAL of the copy that was set aside before is left on the volume.
  expect(readdirSync(join(b.data, 'pg_wal')).filter((name) => name.startsWith('reknit-'))).toHaveLength(1);
});
