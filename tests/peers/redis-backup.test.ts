// The backup driver of Redis on real servers.
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { loadAndFind } from '../../packages/drivers/redis/src/backup/scratch-server.js';
import { S3Mock } from '../../packages/store/backup/test/support/s3-mock.js';
import { freePorts } from '../support/ports.js';
import { call, PATIENCE, type RedisInstance, redisInstances, replicated } from '../support/redis-instances.js';

const beside = ({ data }: RedisInstance, name: string): string => join(dirname(dirname(data)), name);
const FROM_PRIMARY = { isFull: true, replicas: [] };
const refusal = (fault: string, text: RegExp) => ({ fault, message: expect.stringMatching(text) });

function keyFile(instance: RedisInstance, name: string): string {
  if (!existsSync(beside(instance, name))) writeFileSync(beside(instance, name), randomBytes(32).toString('hex'));
  return beside(instance, name);
}

function backupOf(instance: RedisInstance, settings: object = {}) {
  const schedule = { everyMs: 1000, keepMs: 1000, verifyEveryMs: 1000 };
  instance.backup = { to: beside(instance, 'place'), keyFile: keyFile(instance, 'key'), ...schedule, ...settings };
  instance.reopen();
  return instance.driver.backup!;
}

test('a snapshot from a replica is verified elsewhere, and takes the place of newer files', async () => {
  const { a, b, c } = await replicated();
  const [backup, progress] = [backupOf(a), [] as string[]];
  await b.send('SAVE');
  await a.send('SET', 'kept', 'newer than dump.rdb');
  await backup.prepare(call());
  await backup.backUp({ isFull: true, replicas: [b.peer] }, { ...call(), onProgress: (text) => progress.push(text) });
  expect(progress[0]).toMatch(/^stored .* from db-2$/);
  await expect.poll(() => a.send('KEYS', '*'), PATIENCE).toEqual(['kept']);
  expect(readdirSync(backup.settings.to)).toContain(await backupOf(c).trial(await backup.mark(call()), call()));

  await a.send('SET', 'kept', 'a mistake');
  const { dataset } = await backup.restore({ target: { generation: 7 } }, call());
  await expect(a.driver.installRestored!(dataset, call())).rejects.toThrow('another server uses');
  await Promise.all([a.stop('SIGTERM'), b.stop()]);
  writeFileSync(join(a.data, 'mine.rdb'), 'a copy that somebody has made');
  await expect(a.driver.installRestored!(`${dataset}0`, call())).rejects.toThrow('is gone');
  for (const _ of ['once', 'again']) await a.driver.installRestored!(dataset, call());
  await b.driver.setAside!(call());
  expect(await Promise.all([a.start(), b.start()])).toMatchObject([{ dataset }, { data: 'empty' }]);
  await a.promote();
  await b.follow(a);
  expect(await b.send('GET', 'kept')).toBe('newer than dump.rdb');
  await expect(c.driver.follow(a.peer, dataset, call())).rejects.toThrow('another dataset');
  expect((await a.driver.inspect!(call())).problems).toEqual([]);
  expect(await backup.survey(call())).toMatchObject({ needsBackup: true, storedUntil: undefined });

  await backup.backUp(FROM_PRIMARY, call());
  await expect(backupOf(c).prepare(call())).rejects.toMatchObject(refusal('competing', /restored copy/));
  const leftovers = () => readdirSync(a.data).flatMap((name) => /^(reknit-scratch|reknit-replaced|mine)/.exec(name)?.[0] ?? []);
  await backup.discard('scratch', call());
  expect(leftovers()).toEqual(['mine', 'reknit-replaced']);
  await backup.discard('replaced', call());
  expect(leftovers()).toEqual(['mine']);
});

test('a server without persistence loads the restored data again if it is killed before its promotion', async () => {
  const [a] = await redisInstances({ appendonly: false, save: '' });
  await a.found();
  await a.send('SET', 'kept', 'backed up');
  const backup = backupOf(a);
  await backup.prepare(call());
  await backup.backUp(FROM_PRIMARY, call());
  const { dataset } = await backup.restore({ target: { generation: 7 } }, call());
  await a.stop();
  await a.driver.installRestored!(dataset, call());
  await a.start();
  await a.stop();
  expect(await a.start()).toMatchObject({ dataset, isVolatile: true });
  await a.promote();
  expect(await a.send('GET', 'kept')).toBe('backed up');
});

test('a snapshot from a replica takes the path of the tunnel, and not the address of the replica', async () => {
  const { a, b } = await replicated();
  const [unused] = await freePorts(1);
  a.paths = { open: () => b.peer, entranceOf: () => b.peer, isEncrypted: () => true, notes: () => [] };
  const [backup, progress] = [backupOf(a), [] as string[]];
  await backup.prepare(call());
  const replicas = [{ ...b.peer, port: unused! }];
  await backup.backUp({ isFull: true, replicas }, { ...call(), onProgress: (text) => progress.push(text) });
  expect(progress[0]).toMatch(/^stored .* from db-2$/);
});

test('a server at maxmemory is backed up to S3, and only what precedes the verified snapshot expires', async () => {
  const [[a], s3] = await Promise.all([redisInstances({ 'repl-diskless-sync': false, databases: 32 }), S3Mock.start()]);
  await a.found();
  await a.client().pipeline().select(20).set('big', randomBytes(3e6)).config('SET', 'maxmemory', '1').exec();
  const envFile = beside(a, 's3.env');
  writeFileSync(envFile, 'AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=secret\n');
  const backup = backupOf(a, { to: 's3://bucket/db', endpoint: s3.endpoint, envFile });
  await backup.prepare(call());
  for (const _ of [1, 2]) await backup.backUp(FROM_PRIMARY, call());
  const verified = await backup.trial(await backup.mark(call()), call());
  await a.send('CONFIG', 'SET', 'min-replicas-to-write', '1');
  await backup.backUp(FROM_PRIMARY, call());
  await expect(backup.mark(call())).rejects.toThrow('no known write');
  await backup.expire({ before: Date.now(), verified }, call());
  expect((await backup.survey(call())).backups.map(({ id }) => id)).toEqual([verified, expect.stringContaining('_none')]);
});

test('a wrong key, a foreign place, a used directory, a full disk and damage are refused, and nothing is overwritten', async () => {
  const [a, other] = await redisInstances();
  await Promise.all([a.found(), other.found()]);
  const [backup, place, into] = [backupOf(a), beside(a, 'place'), beside(a, 'copy')];
  await expect(backup.backUp(FROM_PRIMARY, call())).rejects.toMatchObject(refusal('other-place', /Mount it/));
  await backup.prepare(call());
  await backup.backUp(FROM_PRIMARY, call());
  const before = readdirSync(place);
  const newKey = { keyFile: keyFile(a, 'new-key') };
  await expect(backupOf(a, newKey).backUp(FROM_PRIMARY, call())).rejects.toMatchObject(refusal('wrong-key', /backup\.keyFile/));
  const everything = { before: Date.now(), verified: before[0]! };
  await expect(backupOf(other).expire(everything, call())).rejects.toMatchObject(refusal('other-cluster', /another destination/));
  await expect(backupOf(a, { to: other.data }).prepare(call())).rejects.toMatchObject(refusal('foreign', /empty destination/));
  await expect(backup.restore({ target: { into: place } }, call())).rejects.toThrow('not an empty directory');
  backupOf(other, { to: beside(a, 'own') });
  other.backup = { ...other.backup!, to: place };
  await expect(other.reload({})).rejects.toThrow('another database');
  expect(readdirSync(place)).toEqual(before);

  const disk = beside(a, 'small');
  mkdirSync(disk);
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'tmpfs', disk]);
  onTestFinished(() => void execFileSync('umount', [disk]));
  writeFileSync(join(disk, 'ballast'), Buffer.alloc(1_000_000));
  await expect(backup.restore({ target: { into: join(disk, 'copy') } }, call())).rejects.toMatchObject(
    refusal('scratch-full', /needs .* Make room/),
  );
  expect(readdirSync(disk)).toEqual(['ballast']);

  const rotated = backupOf(a, { ...newKey, oldKeyFiles: [keyFile(a, 'key')] });
  await rotated.backUp(FROM_PRIMARY, call());
  truncateSync(join(place, readdirSync(place).find((name) => !before.includes(name))!), 400);
  const { message } = await rotated.restore({ target: { into } }, call()).catch((error) => error);
  expect([message, existsSync(into)]).toEqual([expect.stringMatching(/is truncated.* --to /), false]);
  await rotated.restore({ to: Date.parse(message.split(' ').at(-1)), target: { into } }, call());
  expect(readFileSync(join(into, 'dump.rdb'), 'latin1')).toMatch(/^(REDIS|VALKEY)/);
});

test.each([
  ['of a newer version', 'REDIS0099', 'bad-setting'],
  ['with more databases', 'REDIS0009\xfe\x20', 'bad-setting'],
  ['that ends early', 'REDIS0009\xfe', 'damaged'],
])('a snapshot %s fails a trial with the right fault', async (_, content, fault) => {
  const [a] = await redisInstances();
  const directory = beside(a, 'trial');
  mkdirSync(directory);
  writeFileSync(join(directory, 'dump.rdb'), content, 'latin1');
  const scratch = { directory, settings: { data: directory, settings: {} }, launch: { cwd: directory, env: {} } };
  await expect(loadAndFind(scratch, 'key', call())).rejects.toMatchObject({ fault });
});
