// The driver of `driver: redis` against servers that are full, busy, or changed by hand.

import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { matches } from '../../packages/drivers/proxy/src/sentinel/pattern.js';
import { call, PATIENCE, probe, type RedisInstance, redisInstances, replicated } from '../support/redis-instances.js';

const verify = (server: RedisInstance) => server.driver.verifyWrite(server.peer, call());
const inspect = (server: RedisInstance) => server.driver.inspect!(call());

async function failSnapshots(server: RedisInstance): Promise<void> {
  const admin = server.client();
  // The snapshot for the replica may still be running, and Redis makes one at a time.
  await expect.poll(() => admin.info('persistence'), PATIENCE).toContain('rdb_bgsave_in_progress:0');
  rmSync(join(server.data, 'dump.rdb'), { force: true });
  mkdirSync(join(server.data, 'dump.rdb'));
  await admin.call('BGSAVE', 'SCHEDULE');
  await expect.poll(() => admin.info('persistence'), PATIENCE).toContain('rdb_last_bgsave_status:err');
}

test.each<[string, (server: RedisInstance) => Promise<unknown>]>([
  ['maxmemory', (server) => server.send('CONFIG', 'SET', 'maxmemory', '1')],
  ['min-replicas-to-write', (server) => server.send('CONFIG', 'SET', 'min-replicas-to-write', '5')],
  ['MISCONF', failSnapshots],
])('servers that refuse writes for %s say so, and still switch over', async (cause, bringAbout) => {
  const { a, b } = await replicated({ appendonly: 'no' });
  await verify(a);
  await Promise.all([a, b].map(bringAbout));
  await expect(verify(a)).rejects.toThrow(cause);
  for (const each of [a, b]) each.reopen();
  await a.driver.drain(call());
  await b.catchUpWith(a);
  for (const each of [a, b]) await each.driver.detach(call());
  await b.promote();
  await a.follow(b);
  await expect(verify(b)).rejects.toThrow(cause);
  for (const each of [a, b]) expect(await each.send('KEYS', '*')).toEqual(['kept']);
});

test('a server at maxclients says so, and changes its role over the connection that the agent keeps', async () => {
  const [a] = await redisInstances();
  await a.found();
  await a.send('CONFIG', 'SET', 'maxclients', '1');
  for (let round = 0; round < 20; round++) await expect(verify(a)).rejects.toThrow('has reached maxclients');
  expect((await inspect(a)).problems).toEqual([expect.stringContaining('has reached maxclients')]);
  await a.driver.drain(call());
  await a.driver.detach(call());
  await a.promote();
  expect(await a.observe()).toMatchObject({ role: 'primary' });
});

test('an endless script is named and passes the probe, also while the server is silent, but a stopped server fails it', async () => {
  const [a] = await redisInstances({ 'busy-reply-threshold': 10 });
  await a.found();
  const admin = a.client();
  await admin.ping();
  const loop = () => a.send('EVAL', 'while true do end', '0').catch(String);
  const killed = loop();
  await expect.poll(() => a.observe().catch(String), PATIENCE).toContain('busy with a script; end it with SCRIPT KILL');
  await expect(verify(a)).rejects.toThrow('busy with a script');
  expect(await probe(a)).toEqual({ ok: true, detail: 'it answers' });
  await admin.script('KILL');
  await killed;
  await admin.config('SET', 'busy-reply-threshold', '600000');
  void loop();
  await expect.poll(() => probe(a), PATIENCE).toEqual({ ok: true, detail: 'it is busy with one long operation' });
  await expect(a.observe()).rejects.toThrow('busy with a long command or script');
  a.signal('SIGSTOP');
  expect(await probe(a, AbortSignal.timeout(1300)).catch(() => ({ ok: false }))).toMatchObject({ ok: false });
});

test('a server that is kept busy names the command and its sender, but no argument', async () => {
  const [a] = await redisInstances();
  await a.found();
  const client = a.client();
  const script = "local began = redis.call('time')[1]; while redis.call('time')[1] == began do end";
  const keepBusy = (): unknown => client.eval(script, 0, 'opensesame').then(keepBusy, String);
  keepBusy();
  await expect
    .poll(async () => (await a.driver.activity!(call())).slowCommand, PATIENCE)
    .toEqual({
      command: 'EVAL',
      client: expect.stringMatching(/^127[\d.]+:\d+$/),
      count: expect.any(Number),
      totalMs: expect.any(Number),
    });
  client.disconnect();
});

test('a replica stays read-only only once no earlier agent can promote it', async () => {
  const [a] = await redisInstances();
  expect(await a.start()).toMatchObject({ staysReadOnly: true });
  const earlier = a.client();
  await earlier.client('SETNAME', 'reknit-agent');
  a.reopen();
  expect(await a.observe()).toMatchObject({ role: 'replica', staysReadOnly: false });
  earlier.disconnect();
  await a.until({ staysReadOnly: true });
  await a.send('CONFIG', 'SET', 'replica-read-only', 'no');
  expect(await a.observe()).toMatchObject({ staysReadOnly: false });
  await inspect(a);
  await expect(a.send('SET', 'x', '1')).rejects.toThrow('READONLY');
  await a.driver.initialize(call());
  await a.promote();
  expect(await a.observe()).toMatchObject({ staysReadOnly: false });
});

test('data are volatile while the files of the next start lack them', async () => {
  const all = await redisInstances();
  const [logged, saved, bare] = all;
  saved.settings = { appendonly: 'no' };
  bare.settings = { appendonly: 'no', save: '' };
  for (const each of all) each.reopen();
  await Promise.all(all.map((each) => each.found()));
  const volatile = () => Promise.all(all.map(async (each) => (await each.observe()).isVolatile));
  expect(await volatile()).toEqual([false, false, false]);
  for (const each of all) await each.send('SET', 'x', '1');
  expect(await volatile()).toEqual([false, true, true]);
  await saved.send('SAVE');
  await logged.send('CONFIG', 'SET', 'appendonly', 'no');
  expect(await volatile()).toEqual([true, false, true]);
  expect((await inspect(logged)).problems).toEqual([expect.stringContaining('its next start would load old data')]);
});

test('repeated verifications reach the append-only file, but cause no keyspace event and no snapshot without that file', async () => {
  const [a] = await redisInstances();
  await a.found();
  await verify(a);
  const count = async () => Number(/rdb_changes_since_last_save:(\d+)/.exec(String(await a.send('INFO')))![1]);
  const changesWith = async (appendonly: string, events: string): Promise<number> => {
    await a.send('CONFIG', 'SET', 'appendonly', appendonly, 'notify-keyspace-events', events);
    const before = await count();
    await verify(a);
    return (await count()) - before;
  };
  expect([await changesWith('yes', ''), await changesWith('yes', 'KEA'), await changesWith('no', '')]).toEqual([2, 0, 0]);
  expect(await a.send('DBSIZE')).toBe(0);
});

test('an inspection is the same for all roles, and shows what was changed at run time without a secret', async () => {
  const { a, b, c } = await replicated({ user: ['app on nopass ~* +get'], maxmemory: '100mb' });
  const usual = await inspect(a);
  expect(usual).toEqual({
    problems: [],
    unreplicated: [],
    declared: expect.objectContaining({ maxmemory: '100mb', user: expect.stringMatching(/^[0-9a-f]+$/) }),
    settings: { maxmemory: '104857600', 'repl-backlog-size': '2097152', user: expect.any(String) },
  });
  expect(await inspect(b)).toEqual(usual);
  await failSnapshots(c);
  expect((await inspect(c)).problems).toEqual([expect.stringContaining('dump.rdb is out of date')]);
  for (const each of [a, b]) await each.send('ACL', 'SETUSER', 'report', 'on', '>secret');
  await a.send('ACL', 'SETUSER', 'app', '+set');
  await a.send('CONFIG', 'SET', 'appendfsync', 'no', 'requirepass', 'secret');
  const changed = await inspect(a);
  expect(changed).toMatchObject({
    unreplicated: ['1 user made at run time (report)', 'the password that was set at run time'],
    settings: { appendfsync: 'no' },
  });
  expect(changed.settings.user).not.toBe(usual.settings.user);
  expect(JSON.stringify(changed)).not.toContain('secret');
  expect(await inspect(b)).toMatchObject({ problems: [expect.stringContaining('(report); declare users')], unreplicated: [] });
});

test('a reload leaves a server as a restart with the same settings would', async () => {
  const [a] = await redisInstances({
    timeout: 500,
    'client-output-buffer-limit': 'pubsub 1mb 1mb 1',
    user: ['app on nopass ~* +@all', 'gone on nopass'],
  });
  await a.found();
  const wanted = {
    maxmemory: '50mb',
    save: ['1 1', '', '900 1', '60 5'],
    'client-output-buffer-limit': ['normal 2mb 1mb 9'],
    user: ['app on nopass ~app:* +get', 'new on nopass (~x +set)'],
  };
  expect(await a.reload(wanted)).toBe('done');
  const reloaded = await inspect(a);
  expect(reloaded).toMatchObject({ problems: [], settings: { maxmemory: '52428800', save: '900 1 60 5' } });
  await a.stop();
  await a.start();
  expect(await inspect(a)).toEqual(reloaded);
});

test('a reload that is refused or needs a restart is undone, and removes no user that it was to declare', async () => {
  const [a] = await redisInstances();
  await a.found();
  await a.send('ACL', 'SETUSER', 'app', 'on');
  const before = await inspect(a);
  for (const [settings, outcome] of [
    [{ maxmemory: 'lots', user: 'app on' }, 'must be a memory value'],
    [{ hz: 20, user: 'app +nonsense' }, 'nonsense'],
    [{ hz: 20, databases: 4 }, 'needs-restart'],
    [{ 'cluster-port': 1 }, 'needs-restart'],
    [{ appendonly: 'no' }, 'needs-restart'],
  ] as const) {
    expect(await a.reload(settings).catch(String)).toContain(outcome);
    await a.reload({});
    expect(await inspect(a)).toEqual(before);
  }
});

test('a server that an earlier release started gets the present defaults', async () => {
  const [a] = await redisInstances();
  await a.driver.prepareStart(call());
  const file = join(a.data, 'reknit.conf');
  writeFileSync(file, `${readFileSync(file, 'utf8').replace(/^(replica-lazy-flush|stop-writes).*\n/gm, '')}save ""\n`);
  a.spawn();
  await a.until({ role: 'replica' });
  expect((await inspect(a)).settings).toEqual({});
});

test('a server with an append-only file stops although its snapshot fails', async () => {
  const [a] = await redisInstances();
  await a.found();
  await a.send('SET', 'kept', '1');
  await failSnapshots(a);
  await a.stop('SIGTERM');
  expect(await a.observe()).toMatchObject({ role: 'stopped', data: 'present' });
});

test('writes that only the memory holds are saved when the files are repaired', async () => {
  const [a] = await redisInstances({ appendonly: 'no' });
  await a.found();
  await a.send('SET', 'kept', '1');
  await a.until({ isVolatile: true });
  await a.driver.repairFiles!(call());
  await a.until({ isVolatile: false });
  await a.stop();
  await a.start();
  expect(await a.send('GET', 'kept')).toBe('1');
});

test('behind a sentinel, a replica closes its clients at a new primary, and three more times while they write to it', async () => {
  const { a, b, c } = await replicated();
  b.hasSentinel = true;
  b.reopen();
  const survives = async (instance, action) => {
    const client = instance.client();
    await client.ping();
    await action(client);
    return await client.ping().then(Boolean, () => false);
  };
  for (const each of [b, c]) await each.driver.detach(call());
  expect([await survives(b, () => b.follow(a)), await survives(c, () => c.follow(a))]).toEqual([false, true]);
  const outcomes = [];
  for (const command of ['GET', 'INCR', 'GET', 'INCR', 'INCR', 'INCR']) {
    await b.driver.inspect(call());
    const inspect = () => b.driver.inspect(call());
    outcomes.push(await survives(b, (client) => client.call(command, 'kept').then(inspect, inspect)));
  }
  expect(outcomes).toEqual([true, false, true, false, false, true]);
});

test("the sentinel's patterns match the same channels as those of Redis", async () => {
  const [a] = await redisInstances();
  await a.found();
  const channels = ['+odown', '+sdown', '+slave', '-sdown'];
  await a.send('MSET', ...channels.flatMap((each) => [each, '']));
  for (const pattern of ['[-+]sdown', '[^+]*', '+[a-p]*', '+[t-p]*n', '\\+s*', '[\\-]?down', '*[e', '[]*', 'sdown', '\\*'])
    expect(
      channels.filter((each) => matches(pattern, each)),
      pattern,
    ).toEqual((await a.send('KEYS', pattern)).sort());
});
