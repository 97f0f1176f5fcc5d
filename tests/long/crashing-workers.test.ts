// The agent renews the leases of its databases on the thread that also handles every crash.
import { chmodSync, chownSync, mkdirSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { expect, test } from 'vitest';
import { entryOf } from '../../packages/drivers/linux/src/processes/proc-table.js';
import { freePortBlock } from '../support/ports.js';
import { ACCOUNT } from '../support/postgres-servers.js';
import { COMMAND_PACE, useBench } from '../support/reknit-command.js';
import { PASSWORD, send } from '../support/sentinel-site.js';

const CRASHING_MS = 5 * 60_000;

/** Each of these two writes, and returns the pid of the server that has taken the write. */
async function writeToPostgres(port: number): Promise<number> {
  const client = new pg.Client({ host: '127.0.0.1', port, user: 'postgres', password: PASSWORD }).on('error', () => undefined);
  await client.connect();
  const { rows } = await client.query("select txid_current(), pg_read_file('postmaster.pid') as pid").finally(() => client.end());
  return Number.parseInt(rows[0].pid, 10);
}

async function writeToRedis(port: number): Promise<number> {
  expect(await send(port, 'SET', 'word', '1')).toBe('OK');
  return Number(/process_id:(\d+)/.exec(String(await send(port, 'INFO', 'server')))?.[1]);
}

test('primaries with a lease of 3 s outlast 300 crashing workers, but not a frozen agent', {
  timeout: 4 * CRASHING_MS,
}, async () => {
  const site = useBench();
  const port = await freePortBlock();
  chmodSync(site.directory, 0o755);
  mkdirSync(site.path('var'));
  if (ACCOUNT.ids !== undefined) chownSync(site.path('var'), ACCOUNT.ids.uid, ACCOUNT.ids.gid);
  site.write('db.env', ['REDIS', 'POSTGRES', 'REPLICATION'].map((each) => `${each}_PASSWORD=${PASSWORD}\n`).join(''));
  site.write('settings.ini');
  await site.startProgram('mkfifo', 'queue').ended();
  const queue = site.startProgram('sh', '-c', 'exec sleep 3600 9<> queue');
  const database = (driver: string, first: number): object => ({
    driver,
    instances: 2,
    ports: first,
    data: `var/\${subject}`,
    envFile: 'db.env',
    user: ACCOUNT.ids && 'postgres',
    replication: { proxy: first + 2, lease: '3s' },
  });
  // All crash at the moment when the queue closes, and from then on this long after each start.
  const workers = (seconds: number): object => ({
    driver: 'process',
    instances: 100,
    command: [
      'sh',
      '-c',
      `if [ -e settings.ini ]; then read job < queue; else sleep ${seconds}; fi; echo $0 >> crashes; cat ./settings.ini`,
      `\${subject}`,
    ],
  });
  const databases = { db: database('postgres', port + 2), cache: database('redis', port + 6) };
  const components = { ...databases, early: workers(0), soon: workers(2), late: workers(20) };
  site.write('reknit.yaml', { cluster: { nodes: 1, clientPort: port }, components });
  site.environment.REKNIT_WATCHDOG = 'off';
  const up = await site.begin();
  await expect.poll(() => site.command('status'), COMMAND_PACE).toMatchObject({ code: 0 });
  const write = (): Promise<readonly number[]> => Promise.all([writeToPostgres(port + 4), writeToRedis(port + 8)]);
  const primaries = await write();

  rmSync(site.path('settings.ini'));
  await queue.kill();
  for (const end = performance.now() + CRASHING_MS; performance.now() < end; await sleep(500))
    expect(
      await write().catch(String),
      up.output
        .match(/.*(db|cache)-.*/g)
        ?.slice(-10)
        .join('\n'),
    ).toEqual(primaries);
  const crashes = site.lines('crashes');
  const restarted = new Set(crashes.filter((subject, at) => crashes.indexOf(subject) < at));
  console.log(`the workers have crashed ${crashes.length} times`);
  expect(restarted.size).toBe(300);

  process.kill(site.agent(), 'SIGSTOP');
  await expect.poll(() => primaries.filter((pid) => entryOf(pid) !== undefined)).toEqual([]);
  process.kill(site.agent(), 'SIGCONT');
  expect(await site.command('down')).toMatchObject({ code: 0 });
});
