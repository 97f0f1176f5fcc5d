// What the driver of Redis says of files that somebody else has written, and which files it keeps before a full copy.
import { appendFileSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { call, PATIENCE, type RedisInstance, startByHand } from '../support/redis-instances.js';
import { extentOf, follow, logOf, noted, pair, promote } from '../support/redis-pairs.js';

const asidesOf = ({ data }: RedisInstance) =>
  readdirSync(data).flatMap((name) => (name.startsWith('reknit-aside-') ? join(data, name) : []));

/** The agent sees the server exit. */
async function stopWatched(instance: RedisInstance): Promise<void> {
  await instance.stop('SIGTERM');
  await instance.observe();
  await instance.driver.scan!(call());
}

async function writeByHand(instance: RedisInstance, appendonly: 'yes' | 'no', ...commands: readonly string[]): Promise<void> {
  await startByHand(instance, '--appendonly', appendonly);
  await instance.send('SET', 'by-hand', '1');
  for (const command of commands) await instance.send(command);
  await expect.poll(() => instance.send('INFO', 'persistence'), PATIENCE).toContain('aof_rewrite_in_progress:0');
  await instance.stop('SIGTERM');
  instance.reopen();
}

test('commands that were appended after its exit add nothing to the position, until the copy is promoted', async () => {
  const { b } = await pair();
  const { position } = await extentOf(b);
  await stopWatched(b);
  await writeByHand(b, 'yes');
  expect(await b.start()).toMatchObject({ hasOutsideWrites: true, extent: { position } });
  await stopWatched(b);
  expect(await b.start()).toMatchObject({ hasOutsideWrites: true, extent: { position } });
  await promote(b, 2);
  await noted(b);
  await stopWatched(b);
  expect((await b.start()).hasOutsideWrites).toBeUndefined();
  expect(await b.send('GET', 'by-hand')).toBe('1');
});

test('an append-only file that somebody else has rewritten has no position', async () => {
  const { b } = await pair();
  await stopWatched(b);
  await writeByHand(b, 'yes', 'BGREWRITEAOF');
  expect(await b.start()).toMatchObject({ hasOutsideWrites: true, extent: undefined });
});

test('a snapshot that somebody else has saved lacks a position, unlike one that was never recorded', async () => {
  const { a, b } = await pair({ appendonly: false });
  await expect.poll(() => a.send('SAVE'), PATIENCE).toBe('OK');
  await noted(a);
  await Promise.all([a, b].map(stopWatched));
  await writeByHand(a, 'no');
  expect(await a.start()).toMatchObject({ isRestored: true, extent: undefined, isUnrecorded: false, hasLog: false });
  rmSync(join(b.data, 'reknit-position.json'));
  expect(await b.start()).toMatchObject({ isRestored: true, extent: undefined, isUnrecorded: true });
});

test('a copy that is proven to be contained in its source leaves no files aside', async () => {
  const { a, b } = await pair();
  await stopWatched(b);
  expect(await b.start()).toMatchObject({ hasOutsideWrites: undefined, hasLog: true });
  await follow(b, a, 1);
  expect(asidesOf(b)).toEqual([]);
});

test('files whose last writer is unknown stay aside through a full copy, for a week', async () => {
  const { a, b } = await pair();
  await b.stop();
  b.reopen();
  appendFileSync(logOf(b), '*3\r\n$3\r\nSET\r\n$7\r\nby-hand\r\n$1\r\n1\r\n');
  const log = logOf(b).slice(b.data.length);
  await a.send('SET', 'longer', 'x'.repeat(200));
  await b.start();
  await follow(b, a, 1);
  await noted(b);
  await b.driver.discardOldData(call());
  await b.driver.inspect!(call());
  expect(await b.send('GET', 'by-hand')).toBeNull();
  const [aside] = asidesOf(b);
  expect(readFileSync(join(aside!, log), 'latin1')).toContain('by-hand');
  renameSync(aside!, join(b.data, `reknit-aside-${Date.now() - 8 * 86_400_000}`));
  await b.driver.inspect!(call());
  expect(asidesOf(b)).toEqual([]);
});

test.each([
  ['damaged', false, 1],
  ['discarded', true, 0],
])('the files of a %s copy stay aside only if nobody has given them up', async (_, isDiscarded, sets) => {
  const { a, b } = await pair();
  await b.stop();
  await b.driver.resync(a.peer, '', 'clone', { ...call(), clearance: { copy: await b.observe(), isDiscarded } });
  await b.driver.discardOldData(call());
  expect(asidesOf(b)).toHaveLength(sets);
});
