// The driver of `driver: redis` against real servers. The tests call it as the role machine does.
import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import {
  call,
  PASSWORD,
  PATIENCE,
  probe,
  type RedisInstance,
  redisInstances,
  replicated,
  startByHand,
} from '../support/redis-instances.js';
import { slowEventLoop } from '../support/slow-event-loop.js';

const VOLATILE = { appendonly: 'no', save: '' };
const isRoot = process.getuid?.() === 0;

/** On a busy machine `follow` may not wait for the primary's answer. @returns all that a log could show of the error */
const refusalOf = (replica: RedisInstance, primary: RedisInstance, dataset: string): Promise<string> =>
  vi.waitUntil(() => replica.driver.follow(primary.peer, dataset, call()).then(() => '', inspect), PATIENCE);

describe('roles', () => {
  test('a new instance is empty and read-only, and has a dataset and a position once it is promoted', async () => {
    const [a] = await redisInstances({ maxmemory: '10mb', 'client-output-buffer-limit': ['replica 1mb 1mb 7'] });
    expect(await a.observe()).toEqual({ data: 'empty', role: 'stopped' });
    expect(await a.start()).toMatchObject({ data: 'empty', position: undefined, upstream: undefined, fault: undefined });
    await expect(a.send('SET', 'x', '1')).rejects.toThrow('READONLY');
    await expect(a.driver.promote(call())).rejects.toThrow('has no copy of the dataset');
    await a.stop();
    expect(await a.observe()).toEqual({ data: 'empty', role: 'stopped' });
    const dataset = await a.found();
    await a.driver.initialize(call());
    expect(await a.observe()).toMatchObject({ data: 'present', dataset, role: 'primary', position: {}, isRestored: false });
    await a.driver.verifyWrite(a.peer, call());
    expect(await a.send('DBSIZE')).toBe(0);
    expect(await a.send('CONFIG', 'GET', 'client-output-buffer-limit')).toContainEqual(expect.stringContaining('1048576 7'));
    expect(a.command.join(' ')).not.toContain('pass');
    expect(statSync(join(a.data, 'reknit.conf')).mode & 0o777).toBe(0o600);
  });

  test('a primary restarts as a disconnected replica, although CONFIG REWRITE has saved its role', async () => {
    const [a] = await redisInstances();
    const dataset = await a.found();
    const { incarnation } = await a.observe();
    await a.send('CONFIG', 'SET', 'replica-read-only', 'no', 'replica-priority', '5');
    await a.send('CONFIG', 'REWRITE');
    await a.stop();
    a.spawn();
    const restarted = await a.until({ role: 'replica' });
    expect(restarted).toMatchObject({ data: 'present', dataset, isRestored: true, position: undefined, upstream: undefined });
    expect(restarted.incarnation).not.toBe(incarnation);
    await expect(a.send('SET', 'x', '1')).rejects.toThrow('READONLY');
  });

  test('after a failover the other replica resumes without a full copy, and the old primary returns', async () => {
    const { a, b, c } = await replicated();
    await a.until({ replicas: expect.arrayContaining([expect.objectContaining({ name: 'db-3' })]) });
    await a.send('SET', 'later', '2');
    await Promise.all([b.catchUpWith(a), c.catchUpWith(a)]);
    const { position, incarnation } = await b.observe();
    await a.stop();
    for (const each of [b, c, b]) await each.driver.detach(call());
    b.reopen();
    expect(await b.observe()).toMatchObject({ role: 'replica', upstream: undefined, position, incarnation });
    const reader = b.client();
    await reader.ping();
    await b.promote();
    await expect(reader.ping()).rejects.toThrow('closed');
    expect(await b.observe()).toMatchObject({ role: 'primary', forkedFrom: position });
    await c.follow(b);
    await c.follow(b);
    expect(await b.send('INFO', 'stats')).toMatch(/sync_full:0\s+sync_partial_ok:1\s/);
    await b.send('SET', 'newest', '3');
    await a.start();
    await a.follow(b);
    expect(await a.send('MGET', 'kept', 'later', 'newest')).toEqual(['1', '2', '3']);
    await expect(c.driver.verifyWrite(b.peer, call())).rejects.toThrow('leads to another server than db-3');
    await expect(c.driver.verifyWrite(c.peer, call())).rejects.toThrow('READONLY');
  });

  test('writes that a drain has paused are never executed after the detach, and go on after a promotion', async () => {
    const { a, b } = await replicated();
    const paused = () => expect.poll(() => a.send('INFO', 'clients'), PATIENCE).toContain('blocked_clients:1');
    await a.driver.drain(call());
    const resumed = a.send('SET', 'resumed', '1');
    await paused();
    await a.promote();
    expect(await resumed).toBe('OK');
    const position = await a.driver.drain(call());
    const lost = a.send('SET', 'lost', '1').catch((error: Error) => error.message);
    await paused();
    await b.catchUpWith(a);
    await a.driver.detach(call());
    expect(await lost).toContain('closed');
    a.reopen();
    expect(await a.observe()).toMatchObject({ role: 'replica', upstream: undefined, position, isRestored: false });
    await b.driver.detach(call());
    await b.promote();
    await b.send('SET', 'after', '1');
    await a.follow(b);
    expect(await a.send('MGET', 'resumed', 'lost', 'after')).toEqual(['1', null, '1']);
    expect(await b.send('INFO', 'stats')).toContain('sync_full:0');
  });

  test('a frozen server fails the probe and the calls, and an aborted call ends', async () => {
    const [a] = await redisInstances();
    await a.start();
    expect(await probe(a)).toMatchObject({ ok: true });
    a.signal('SIGSTOP');
    expect(await Promise.resolve(probe(a, AbortSignal.timeout(50))).catch(() => ({ ok: false }))).toMatchObject({ ok: false });
    await expect(a.driver.detach({ ...call(), signal: AbortSignal.timeout(50) })).rejects.toThrow('cancelled');
    await expect(a.observe()).rejects.toThrow('db-1 did not answer');
    a.signal('SIGCONT');
    await a.send('CONFIG', 'SET', 'maxclients', '1');
    expect(await probe(a)).toMatchObject({ ok: true });
    expect(await a.observe()).toMatchObject({ role: 'replica' });
  });

  test('an overloaded agent does not blame the server for its own slowness', async () => {
    const [a] = await redisInstances();
    await a.found();
    a.reopen();
    using loop = slowEventLoop(100);
    expect(await a.observe()).toMatchObject({ role: 'primary' });
    // An observation that takes many turns is too old to count when it ends.
    const before = loop.turns;
    await a.observe();
    expect(loop.turns - before).toBeLessThanOrEqual(6);
  });

  test('a call that was cancelled changes nothing when the server answers later', async () => {
    const [a, b] = await redisInstances();
    await a.start();
    await a.driver.initialize(call());
    const { dataset = '' } = await a.observe();
    a.signal('SIGSTOP');
    const soon = () => ({ ...call(), signal: AbortSignal.timeout(20) });
    await expect(a.driver.follow(b.peer, dataset, soon())).rejects.toThrow('cancelled');
    await expect(a.driver.promote(soon())).rejects.toThrow('cancelled');
    a.signal('SIGCONT');
    // These take many more round trips than the cancelled calls had left.
    for (let round = 0; round < 20; round++) expect(await a.observe()).toMatchObject({ role: 'replica', upstream: undefined });
  });

  test('a server that is loading passes the probe, and has no position', async () => {
    const [a, b] = await redisInstances({ appendonly: 'no' });
    const dataset = await a.found();
    await a.send('EVAL', "for i = 1, 3000 do redis.call('SET', i, i) end", '0');
    await a.stop('SIGTERM');
    a.spawn([...a.command, '--key-load-delay', '400', '--loading-process-events-interval-bytes', '1024']);
    expect(await a.until({ role: 'starting', incarnation: expect.any(String) })).toMatchObject({
      position: undefined,
      isRestored: false,
    });
    expect(await probe(a)).toMatchObject({ ok: true });
    expect(await a.driver.follow(b.peer, dataset, call())).toBe('ok');
    expect(await a.until({ role: 'replica' })).toMatchObject({ position: undefined, isRestored: true });
  });
});

describe('data are never erased', () => {
  const attempts = async (server: RedisInstance): Promise<string> =>
    String(await server.send('INFO', 'errorstats', 'commandstats'));

  test('by a primary without persistence that restarts empty, or by an empty server that takes its port', async () => {
    const { a, b, dataset } = await replicated(VOLATILE);
    await a.stop();
    expect(await a.start()).toMatchObject({ data: 'empty', position: undefined });
    await expect.poll(() => attempts(a), PATIENCE).toMatch(/WRONGPASS|NOMASTERLINK/);
    await a.stop();
    await startByHand(a);
    await expect.poll(() => attempts(a), PATIENCE).toContain('WRONGPASS');
    expect(await refusalOf(b, a, dataset)).toContain('is not the primary of this dataset');
    expect(await b.send('GET', 'kept')).toBe('1');
    await b.stop();
    expect(await b.start()).toMatchObject({ data: 'empty' });
  });

  test('by an instance whose files were deleted, however often it restarts', async () => {
    const [a] = await redisInstances();
    await a.found();
    await a.stop();
    rmSync(join(a.data, 'appendonlydir'), { recursive: true });
    await a.start();
    await a.stop();
    expect(await a.start()).not.toHaveProperty('dataset');
  });

  test('in a directory of another dataset, or one that was not adopted', async () => {
    const [a, b, c] = await redisInstances();
    const [dataset] = await Promise.all([a.found(), b.found(), startByHand(c, '--appendonly', 'yes')]);
    await Promise.all([b.send('SET', 'own', '1'), c.send('SET', 'own', '1')]);
    await Promise.all([b.stop('SIGTERM'), c.stop('SIGTERM')]);
    await Promise.all([b.start(), c.start()]);
    await expect(b.driver.follow(a.peer, dataset, call())).rejects.toThrow('holds data of another dataset');
    await expect(c.driver.follow(a.peer, dataset, call())).rejects.toThrow('holds data that were not adopted');
    for (const each of [b, c]) expect([(await each.observe()).upstream, await each.send('GET', 'own')]).toEqual([undefined, '1']);
  });

  test('by adopting a snapshot, which a server with an append-only file would ignore', async () => {
    const [a] = await redisInstances();
    await expect(a.driver.initialize(call())).rejects.toThrow('has not started yet');
    await startByHand(a);
    await a.send('SET', 'old', '1');
    expect(await a.driver.observe(false, call())).toMatchObject({ role: 'unmanaged' });
    expect(await a.observe()).toMatchObject({ role: 'unmanaged' });
    await expect(a.driver.prepareStart(call())).rejects.toThrow('another server uses');
    await expect(a.driver.detach(call())).rejects.toThrow('was not started by Reknit');
    await expect(a.driver.initialize(call())).rejects.toThrow('was not started by Reknit');
    await a.stop('SIGTERM');
    expect(await a.observe()).toEqual({ data: 'present', role: 'stopped' });
    await a.driver.initialize(call());
    expect(await a.start()).toMatchObject({ dataset: expect.any(String), isRestored: true });
    await a.promote();
    await a.send('SET', 'new', '2');
    await a.stop();
    await a.start();
    expect(await a.send('MGET', 'old', 'new')).toEqual(['1', '2']);
  });

  test('by turning the append-only file off and on again', async () => {
    const [a, b] = await redisInstances({ save: '' });
    await Promise.all([a.found(), startByHand(b, '--appendonly', 'yes', '--save', '')]);
    for (const each of [a, b]) {
      await each.send('SET', 'old', '1');
      await each.stop('SIGTERM');
      each.settings = { appendonly: false };
      each.reopen();
    }
    await expect(b.driver.initialize(call())).rejects.toThrow('remove  appendonly: no');
    expect(await a.start()).toMatchObject({ data: 'empty' });
    expect(readdirSync(a.data)).toContainEqual(expect.stringMatching(/^appendonlydir\.unused-/));
    await a.driver.initialize(call());
    await a.promote();
    await a.send('SET', 'new', '2');
    await a.stop('SIGTERM');
    a.settings = {};
    a.reopen();
    await a.start();
    expect(await a.send('GET', 'new')).toBe('2');
  });

  test('by a second server in the same directory', async () => {
    const [a, b] = await redisInstances();
    mkdirSync(a.data, { recursive: true });
    await startByHand(b, '--dir', a.data);
    expect(await a.observe()).toMatchObject({ role: 'unmanaged' });
  });
});

describe('passwords and disks', () => {
  test('a replica with another password says so without naming it, and follows once the env files agree', async () => {
    const [a, b] = await redisInstances();
    b.password = 'the-other-secret';
    const [dataset] = await Promise.all([a.found(), b.start()]);
    await b.driver.follow(a.peer, dataset, call());
    const refusal = await refusalOf(b, a, dataset);
    expect(refusal).toContain('give all hosts the same REDIS_PASSWORD');
    expect(refusal).not.toContain(b.password);
    expect(await b.observe()).toMatchObject({ data: 'empty' });
    await expect(b.driver.promote(call())).rejects.toThrow('has no copy of the dataset');
    a.password = b.password;
    a.reopen();
    await a.promote();
    await b.follow(a);
    a.password = PASSWORD;
    await a.send('CONFIG', 'SET', 'requirepass', 'changed-by-hand');
    a.reopen();
    await expect(a.observe()).rejects.toThrow('refuses the password');
  });

  test('instances on the loopback replicate without a password', async () => {
    const [a, b] = await redisInstances();
    a.password = b.password = '';
    await Promise.all([a.found(), b.start()]);
    await b.follow(a);
    await a.driver.verifyWrite(a.peer, call());
  });

  test.runIf(isRoot)('an instance runs as another user, and reports a full disk until there is room again', async () => {
    const [a] = await redisInstances();
    const disk = join(a.data, '..');
    mkdirSync(disk);
    chmodSync(join(disk, '..'), 0o755);
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'tmpfs', disk]);
    onTestFinished(() => void execFileSync('umount', ['--lazy', disk]));
    a.ids = { uid: 65_534, gid: 65_534 };
    await a.found();
    expect(() => writeFileSync(join(disk, 'filler'), Buffer.alloc(2 ** 21))).toThrow('ENOSPC');
    expect(await a.observe()).toMatchObject({ role: 'primary', fault: expect.stringContaining('is full') });
    rmSync(join(disk, 'filler'));
    await a.until({ fault: undefined });
    await a.send('SET', 'large', 'x'.repeat(2 ** 21));
    await a.until({ fault: expect.any(String) });
    await a.stop();
    await a.driver.prepareStart(call());
    expect(existsSync(join(a.data, 'reknit-dataset.json'))).toBe(true);
  });
});
