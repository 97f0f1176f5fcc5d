// Three Redis servers named `db` with a sentinel before them: Reknit's, or Redis Sentinel itself.

import { Redis } from 'ioredis';
import { expect, onTestFinished } from 'vitest';
import { freePortBlock } from './ports.js';
import { OWN_REDIS } from './redis-choices.js';
import { COMMAND_PACE, killQuietly, Workbench } from './reknit-command.js';

export const PASSWORD = 'a-password';

export function connectTo(port: number, password: string = PASSWORD): Redis {
  const client = new Redis({ host: '127.0.0.1', port, password, protocol: 2, retryStrategy: null, enableReadyCheck: false });
  return client.on('error', () => undefined);
}

export function send(port: number, name: string, ...args: string[]) {
  const client = connectTo(port);
  return client.call(name, args).finally(() => client.disconnect());
}

async function openSite() {
  const site = new Workbench();
  const first = await freePortBlock();
  onTestFinished(() => site.close());
  const [servers, sentinel] = [[2, 3, 4].map((at) => first + at), first + 6];
  const primary = async () => Number((await send(sentinel, 'SENTINEL', 'get-master-addr-by-name', 'db'))?.[1]);
  const kill = async (port: number) => killQuietly(Number(/process_id:(\d+)/.exec(await send(port, 'INFO', 'server'))[1]));
  const linked = async () => {
    const upstream = `master-link-status,ok,master-host,127.0.0.1,master-port,${await primary()}`;
    const all = (await send(sentinel, 'SENTINEL', 'replicas', 'db')).map(String);
    return all.filter((fields) => fields.includes(',flags,slave,') && fields.includes(upstream));
  };
  const settled = () => expect.poll(linked, { interval: 200 }).toHaveLength(2);
  return { site, first, servers, sentinel, primary, kill, settled };
}

export async function underReknit() {
  const common = await openSite();
  const { site, first, servers, sentinel } = common;
  site.write('db.env', `REDIS_PASSWORD=${PASSWORD}\n`);
  const db = { ...OWN_REDIS, instances: 3, ports: servers, data: `var/\${subject}`, envFile: 'db.env' };
  const replication = { sentinel, route: sentinel + 1 };
  site.write('reknit.yaml', { cluster: { nodes: 1, clientPort: first }, components: { db: { ...db, replication } } });
  onTestFinished(async () => void (await site.command('down')));
  await site.begin();
  const run = async (...words: string[]) => expect(await site.command(...words)).toMatchObject({ code: 0 });
  const nameOf = (port: number) => `db-${servers.indexOf(port) + 1}`;
  return {
    ...common,
    switchover: () => run('switchover', 'db'),
    stop: (port: number) => run('stop', nameOf(port)),
    start: (port: number) => run('start', nameOf(port)),
    settled: async () => {
      await common.settled();
      await expect
        .poll(async () => JSON.parse((await site.command('status', '--json')).output).health, COMMAND_PACE)
        .toBe('healthy');
    },
  };
}

export async function underSentinel() {
  const common = await openSite();
  const { site, servers, sentinel, primary, kill } = common;
  const run = (port: number, lines: string[], ...flags: string[]) => {
    site.write(`${port}.conf`, [`port ${port}`, 'bind 127.0.0.1', `requirepass ${PASSWORD}`, ...lines].join('\n'));
    return site.startProgram('redis-server', site.path(`${port}.conf`), ...flags).said(/Ready to accept|\+monitor/);
  };
  const serve = (port: number, upstream: number) =>
    run(port, [
      `masterauth ${PASSWORD}`,
      `dbfilename ${port}.rdb`,
      'repl-diskless-sync-delay 0',
      port === upstream ? '' : `replicaof 127.0.0.1 ${upstream}`,
    ]);
  for (const port of servers) await serve(port, servers[0]);
  const monitor = [
    `monitor db 127.0.0.1 ${servers[0]} 1`,
    `auth-pass db ${PASSWORD}`,
    'down-after-milliseconds db 3000',
    'failover-timeout db 10000',
  ];
  await run(
    sentinel,
    monitor.map((line) => `sentinel ${line}`),
    '--sentinel',
  );
  return {
    ...common,
    switchover: () => expect.poll(() => send(sentinel, 'SENTINEL', 'failover', 'db')).toBe('OK'),
    stop: kill,
    start: async (port: number) => await serve(port, await primary()),
  };
}
