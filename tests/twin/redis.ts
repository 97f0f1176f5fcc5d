// The used states of a Redis server.
import { execFile, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, vi } from 'vitest';
import { ACCOUNT } from '../support/postgres-servers.js';
import { type Database, OPERATIONS, PASSWORD, type Release, type Server, type State } from './database.js';

const run = async (program: string, ...args: readonly string[]): Promise<string> =>
  (
    await promisify(execFile)(program, args, { ...ACCOUNT.ids, cwd: '/', env: { ...process.env, REDISCLI_AUTH: PASSWORD } })
  ).stdout.trim();

/** Returns an error of the server as text. */
const attempt = ({ port }: Server, ...words: readonly string[]): Promise<string> => run('redis-cli', '-p', `${port}`, ...words);
const ask = (server: Server, ...words: readonly string[]): Promise<string> => attempt(server, '-e', ...words);

async function askEach(server: Server, ...commands: readonly string[]): Promise<readonly string[]> {
  const answers: string[] = [];
  for (const command of commands) answers.push(await ask(server, ...command.split(' ')));
  return answers;
}

/** Logs in, sends the lines, and keeps the connection. */
async function hold({ port }: Server, ...lines: readonly string[]): Promise<{ socket: Socket; answer: string }> {
  const socket = connect(port, '127.0.0.1').on('error', () => undefined);
  socket.write(`AUTH ${PASSWORD}\r\n`);
  const answer = String(await once(socket, 'data').catch(String));
  for (const line of lines) socket.write(`${line}\r\n`);
  return { socket, answer };
}

const holding =
  (...lines: readonly string[]) =>
  async (server: Server): Promise<Release> => {
    const { socket } = await hold(server, ...lines);
    return () => socket.destroy();
  };

async function start(server: Server, ...args: readonly string[]): Promise<Release> {
  const child = spawn('redis-server', [join(server.home, 'redis.conf'), ...args], { ...ACCOUNT.ids, stdio: 'ignore' });
  const exit = once(child, 'exit');
  await vi.waitFor(() => ask(server, 'ping'), { timeout: 120_000 });
  return () => child.kill() && exit;
}

const data: State = {
  prepare: (server) =>
    askEach(server, 'rpush queue a b c d e f g', 'hset cart apples 3', 'set session x exat 9999999999', '-n 3 zadd scores 5 ann'),
  // A full server still takes this write. Replication is asynchronous, so a crash may lose what the replica lacks.
  renew: async (server) => {
    await ask(server, 'lpop', 'queue');
    const offset = Number(/master_repl_offset:(\d+)/.exec(await ask(server, 'info'))?.[1]);
    const received = async (): Promise<number> => Number(/,offset=(\d+)/.exec(await ask(server, 'info'))?.[1] ?? offset);
    await expect.poll(received).toBeGreaterThanOrEqual(offset);
  },
  read: async (server) => {
    // The known write of a backup lives for up to 10 s in a restored copy.
    await expect.poll(() => ask(server, 'keys', 'reknit:backup:*'), { interval: 500 }).not.toContain('reknit:');
    const keys = (await ask(server, 'keys', '*')).split('\n').sort();
    const values = await askEach(server, 'lrange queue 0 -1', 'hgetall cart', 'expiretime session', '-n 3 zscore scores ann');
    return [...keys, ...values];
  },
};

const FILL = "for n = 1, 5000 do redis.call('set', 'ballast:' .. n, string.rep('x', 1000)) end";
const COMPUTE = "local from = redis.call('time')[1] while redis.call('time')[1] - from < 3 do end";

const states = {
  'consumer groups and functions': {
    prepare: async (server) => {
      await askEach(server, 'xadd events 1-1 a b', 'xgroup create events mail 0', 'xreadgroup group mail ann streams events >');
      await ask(server, 'function', 'load', "#!lua name=shop\nredis.register_function('one', function() return 1 end)");
    },
    read: (server) => askEach(server, 'xpending events mail', 'function list withcode'),
  },
  'an append-only file': { settings: () => ({ appendonly: 'yes' }) },
  "Debian's snapshots beside an old append-only file": {
    arrange: async (server) => {
      const stop = await start(server, '--appendonly', 'yes', '--save', '');
      await ask(server, 'set', 'outdated', 'yes');
      await stop();
      await run('find', join(server.data, 'appendonlydir'), '-exec', 'touch', '-d', 'last year', '{}', '+');
    },
    read: (server) => ask(server, 'exists', 'outdated'),
  },
  'a snapshot that a backup copies': {
    read: async (server) => [
      await askEach(server, 'config get save', 'save'),
      /\d+ keys read/.exec(await run('redis-check-rdb', join(server.data, 'dump.rdb')))![0],
    ],
  },
  'its own users': {
    settings: () => ({ user: `app on #${createHash('sha256').update(PASSWORD).digest('hex')} ~cart +@read` }),
    read: async (server) => [
      await attempt(server, '--user', 'app', 'hlen', 'cart'),
      await attempt(server, '--user', 'app', 'llen', 'queue'),
      await attempt(server, 'auth', 'app', 'wrong'),
      await attempt(server, 'auth', 'wrong'),
    ],
  },
  // Redis itself forgets these two when it stops, so an adoption cannot find them.
  'a user made at run time': {
    renew: (server) => ask(server, 'acl', 'setuser', 'visitor', 'on', `>${PASSWORD}`, '+ping'),
    loss: { in: OPERATIONS, named: /would lose .*visitor/ },
  },
  'CONFIG SET': {
    renew: async (server) => ask(server, 'config', 'set', 'timeout', `${server.port}`),
    loss: { in: OPERATIONS, named: /timeout/ },
  },
  'full memory': {
    settings: () => ({ maxmemory: '4mb' }),
    refusal: /a write .* has reached maxmemory/,
    // A script that has begun to write may pass the limit.
    prepare: (server) => ask(server, 'eval', FILL, '0'),
    read: async (server) => [await ask(server, 'strlen', 'ballast:5000'), await attempt(server, 'set', 'more', 'x')],
  },
  'an open transaction': { occupy: holding('MULTI', 'DEL cart') },
  'a blocked client': { occupy: holding('BLPOP nothing 0') },
  'a long script': { occupy: holding(`EVAL "${COMPUTE}" 0`) },
  'no free connection': {
    settings: () => ({ maxclients: '20' }),
    occupy: async (server) => {
      const held = [await hold(server)];
      while (held.at(-1)!.answer.startsWith('+OK')) held.push(await hold(server));
      return () => held.map(({ socket }) => socket.destroy());
    },
  },
} satisfies Record<string, State>;

export const redis: Database<keyof typeof states> = {
  states,
  data,
  spoil: (server) => ask(server, 'flushall'),
  async create({ home, data, port }, settings) {
    const all = { bind: '127.0.0.1', port, dir: data, requirepass: PASSWORD, ...settings };
    await run('mkdir', data);
    await run('touch', join(home, 'redis.conf'));
    fs.writeFileSync(
      join(home, 'redis.conf'),
      Object.entries(all)
        .map((pair) => `${pair.join(' ')}\n`)
        .join(''),
    );
  },
  start,
  leave(server) {
    const appends = /^appendonly no$/m.test(fs.readFileSync(join(server.home, 'redis.conf'), 'utf8')) ? 'no' : 'yes';
    return start(server, '--port', `${server.port}`, '--dir', server.data, '--appendonly', appends);
  },
  declare: (settings) => ({ driver: 'redis', settings }),
  change: {
    name: 'databases',
    value: '20',
    read: async (server) => (await ask(server, 'config', 'get', 'databases')).split('\n')[1],
  },
  pidOf: async (server) => Number(/process_id:(\d+)/.exec(await ask(server, 'info'))?.[1]),
};
