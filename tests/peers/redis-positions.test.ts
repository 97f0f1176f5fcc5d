// What the driver says that a real Redis holds, across restarts and mishaps to its files.
import {
  appendFileSync,
  cpSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { reaches } from '@reknit/failover';
import { expect, test } from 'vitest';
import { call, PATIENCE, type RedisInstance } from '../support/redis-instances.js';
import { extentOf, follow, logOf, noted, pair, promote } from '../support/redis-pairs.js';

async function restart(instance: RedisInstance, meanwhile = () => undefined, signal: NodeJS.Signals = 'SIGKILL') {
  await instance.stop(signal);
  await instance.driver.prepareStart(call());
  meanwhile();
  instance.reopen();
  return (await instance.start()).extent!;
}

test('an append-only file keeps its position through a kill, and claims less once it is cut short', async () => {
  const { a, b } = await pair();
  const [before, { size }] = [await extentOf(a), statSync(logOf(a))];
  await a.send('SET', 'second', 'x'.repeat(100));
  await expect.poll(() => b.send('EXISTS', 'second'), PATIENCE).toBe(1);
  const { position } = await extentOf(b);
  expect((await restart(a)).position).toEqual(position);
  expect((await restart(b)).position).toEqual(position);
  const cut = await restart(a, () => truncateSync(logOf(a), size + 60));
  expect(await a.send('KEYS', '*')).toEqual(['first']);
  expect(cut.position).toEqual(before.position);
  expect(reaches(cut, position)).toBe(false);
});

test('the ancestry goes on through a restart of all instances, a rewrite and a failover', async () => {
  const { a, b } = await pair();
  const [old] = await Promise.all([restart(a), restart(b)]);
  await promote(a, 2);
  await a.send('SET', 'alone', '1');
  await follow(b, a, 2);
  await a.send('BGREWRITEAOF');
  await a.send('SET', 'later', '1');
  await b.catchUpWith(a);
  await expect.poll(() => a.send('INFO', 'persistence'), PATIENCE).toContain('aof_rewrite_in_progress:0');
  await noted(a);
  const second = await restart(a);
  expect(second.position).toEqual((await extentOf(b)).position);
  await b.driver.detach(call());
  await promote(b, 3);
  await noted(b);
  const third = await restart(b);
  expect([old, second].map(({ position }) => reaches(third, position))).toEqual([true, true]);
  expect(reaches(old, second.position)).toBe(false);
});

test('a snapshot has the position at which it was written', async () => {
  const { a, b } = await pair({ appendonly: false });
  await expect.poll(() => a.send('SAVE'), PATIENCE).toBe('OK');
  await noted(a);
  const saved = await extentOf(a);
  await a.send('SET', 'second', '2');
  await b.catchUpWith(a);
  const { position } = await extentOf(b);
  expect((await restart(a)).position).toEqual(saved.position);
  expect((await restart(b, undefined, 'SIGTERM')).position).toEqual(position);
});

test('a replica does not reconnect by itself to the same instance in a later epoch', async () => {
  const { a, b } = await pair();
  await restart(a, () => truncateSync(logOf(a), 0));
  await promote(a, 2);
  await a.send('CONFIG', 'RESETSTAT');
  await expect.poll(() => a.send('INFO', 'errorstats'), PATIENCE).toContain('WRONGPASS');
  expect(await b.send('GET', 'first')).toBe('1');
});

test.each(['mounted over', 'copied into'])(
  'a server that started empty gets no credit for data that are %s its directory',
  async (how) => {
    const { a } = await pair();
    await restart(a, () => renameSync(a.data, `${a.data}.volume`));
    if (how === 'mounted over') renameSync(a.data, `${a.data}.below`);
    cpSync(`${a.data}.volume`, a.data, { recursive: true });
    expect(await a.observe()).toMatchObject({ data: 'empty', isDisplaced: true });
    a.reopen();
    expect(await a.observe()).toMatchObject({ data: 'empty', isDisplaced: true });
    await expect(a.driver.promote(call())).rejects.toThrow('has no copy of the dataset');
  },
);

test('damaged files are proven so, and stay until the new copy streams', async () => {
  const { a, b } = await pair();
  await b.stop();
  appendFileSync(logOf(b), `${'\0'.repeat(512)}*2\r\n$3\r\nDEL\r\n$5\r\nfirst\r\n\0`);
  const damaged = readFileSync(logOf(b));
  await b.driver.prepareStart(call());
  expect(readFileSync(logOf(b))).toEqual(damaged);
  expect(await b.driver.scan!(call())).toMatchObject({ isDamaged: true, extent: { position: (await extentOf(a)).position } });
  await b.driver.resync(a.peer, '', 'clone', call());
  await b.start();
  await follow(b, a, 1);
  expect(readdirSync(b.data).join()).toContain('reknit-old-');
  await b.driver.discardOldData(call());
  expect(readdirSync(b.data).join()).not.toContain('reknit-old-');
});

test.each([
  ['zeros', '\0'.repeat(1024)],
  ['zeros inside a value', `*3\r\n$3\r\nSET\r\n$5\r\nfirst\r\n$9\r\ntorn${'\0'.repeat(7)}`],
])('%s at the end of an append-only file are saved and trimmed, and the copy keeps its position', async (_, torn) => {
  const { a } = await pair();
  // Redis's own checker takes a file with this key for a manifest.
  await a.send('SET', 'file', '1');
  await noted(a);
  const { position } = await extentOf(a);
  await a.stop();
  appendFileSync(logOf(a), torn);
  expect(await a.driver.scan!(call())).toMatchObject({ isDamaged: false, extent: { position } });
  a.reopen();
  expect((await a.start()).extent?.position).toEqual(position);
  expect(await a.send('MGET', 'first', 'file')).toEqual(['1', '1']);
  const saved = join(a.data, 'reknit-torn-end');
  expect(readFileSync(saved, 'latin1')).toBe(torn);
  utimesSync(saved, 0, 0);
  await a.driver.inspect!(call());
  expect(readdirSync(a.data)).not.toContain('reknit-torn-end');
});

test('a torn end stays if the settings forbid loading a truncated file', async () => {
  const { a } = await pair({ 'aof-load-truncated': false });
  await a.stop();
  appendFileSync(logOf(a), '\0');
  await a.driver.prepareStart(call());
  expect(await a.driver.scan!(call())).toMatchObject({ isDamaged: true });
});

test('a snapshot with a function is sound, a cut one is damaged, and one of a later version is neither', async () => {
  const { a } = await pair({ appendonly: false });
  await a.send('FUNCTION', 'LOAD', "#!lua name=shop\nredis.register_function('one', function() return 1 end)");
  await a.stop('SIGTERM');
  const [file, scan] = [join(a.data, 'dump.rdb'), () => a.driver.scan!(call())];
  const sound = readFileSync(file);
  expect(await scan()).toMatchObject({ isDamaged: false });
  writeFileSync(file, sound.subarray(0, -12));
  expect(await scan()).toEqual({ isDamaged: true });
  writeFileSync(file, Buffer.concat([Buffer.from('REDIS0999'), sound.subarray(9)]));
  await expect(scan()).rejects.toThrow('cannot tell');
});

test.each([{}, { appendonly: false }])(
  'a detached copy with %j is saved as the manual says, and keeps its position',
  async (settings) => {
    const { a, b } = await pair(settings);
    await b.driver.detach(call());
    const { position } = await extentOf(b);
    await expect.poll(() => b.send('SAVE'), PATIENCE).toBe('OK');
    expect(readFileSync(join(b.data, 'dump.rdb'), 'latin1')).toContain('first');
    await a.stop();
    expect((await restart(b)).position).toEqual(position);
  },
);

test('the tail that an old primary gives up is saved for a week', async () => {
  const { a, b } = await pair();
  await b.driver.detach(call());
  const { position: tailFrom } = await extentOf(b);
  await a.send('SET', 'lost', '1');
  await restart(a);
  await promote(b, 2);
  await follow(a, b, 2, { tailFrom });
  const tail = join(a.data, 'reknit-tail.resp');
  await a.driver.inspect!(call());
  expect(readFileSync(tail, 'utf8')).toBe('*3\r\n$3\r\nSET\r\n$4\r\nlost\r\n$1\r\n1\r\n');
  utimesSync(tail, 0, 0);
  await a.driver.inspect!(call());
  expect(readdirSync(a.data)).not.toContain('reknit-tail.resp');
});

test('nothing is noted for a server without persistence', async () => {
  const { a } = await pair({ appendonly: false, save: '' });
  expect(readdirSync(a.data).sort()).toEqual(['reknit-dataset.json', 'reknit.conf']);
});
