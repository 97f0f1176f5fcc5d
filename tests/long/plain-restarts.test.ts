// Faults that a restart cures strike two copies of a program at once. One runs under Reknit, and its twin under a supervisor that
// knows no cause, and restarts after three failed probes. The diagnosis must not make Reknit much slower than that.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync } from 'node:fs';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { listenOnLoopback } from '../support/listen.js';
import { PASSWORD_LINES } from '../support/note-clients.js';
import { freePortBlock } from '../support/ports.js';
import { useBenchForEach } from '../support/reknit-command.js';
import { sql } from '../twin/postgres-clients.js';

const LATER_MS_MAX = 20_000;
/** The first pause between two trials, and some time for the restart after it. */
const FIRST_BACK_OFF_MS = 30_000 + 3000;
const PATIENCE = { timeout: 120_000, interval: 250 };
const bench = useBenchForEach();

/** It reads its settings once, at its start. Reknit knows of the env file, but not of the file `token`. */
const PROGRAM = `const fs = require('fs'), { Client } = require(${JSON.stringify(createRequire(import.meta.url).resolve('pg'))});
const { PORT, PARTNER, DATABASE } = process.env, token = fs.readFileSync('token', 'utf8');
let isBroken = false;
async function work(url) {
  if (url === '/break') isBroken = true;
  if (DATABASE && fs.existsSync('migrated')) {
    const client = new Client(DATABASE).on('error', console.error);
    await client.connect();
    if (url !== '/leak') await client.end();
  }
  const { ok, status } = await fetch(PARTNER, { method: 'HEAD', headers: { token } });
  if (!ok) throw new Error('the partner answered ' + status);
  return isBroken ? 500 : 200;
}
require('http').createServer(({ url }, response) => work(url).catch((error) => (console.error(error), 500))
  .then((status) => response.writeHead(status).end())).listen(PORT, '127.0.0.1', () => fs.appendFileSync('starts', PORT + '\\n'));`;

const serves = (port: number, path = '/'): Promise<boolean> =>
  fetch(`http://127.0.0.1:${port}${path}`, { method: 'HEAD', signal: AbortSignal.timeout(5000) }).then(
    ({ ok }) => ok,
    () => false,
  );

async function restartPlainly(port: number, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const options = { cwd: bench.directory, env: { PORT: `${port}` }, stdio: 'ignore' } as const;
    const child = spawn(process.execPath, ['--env-file=plain.env', 'web.cjs'], options);
    const exited = once(child, 'exit');
    for (let failures = 0; failures < 3 && !signal.aborted; failures = (await serves(port)) ? 0 : failures + 1) await sleep(1000);
    child.kill();
    await exited;
  }
}

async function startPartner() {
  const accepted = { token: 'first' };
  const server = createServer(({ headers }, response) => response.writeHead(headers.token === accepted.token ? 200 : 401).end());
  return {
    accepted,
    url: `http://127.0.0.1:${await listenOnLoopback(server)}/`,
    stop: () => server.close().closeAllConnections(),
  };
}

/** Each side has its own database, so that the restarts of one free no connections for the other. */
async function startTwins({ instances = 1, hasDatabase = false }) {
  const first = await freePortBlock();
  const sides = ['reknit', 'plain'].map((name, at) => ({
    name,
    database: first + 10 * at,
    ports: Array.from({ length: instances }, (_, index) => first + 10 * at + 2 + index),
  }));
  const [ours, theirs] = [sides[0]!, sides[1]!];
  const partner = await startPartner();
  const configure = ({ url = partner.url, password = 'first-word' }): void => {
    for (const { name, database } of sides)
      bench.write(
        `${name}.env`,
        `PARTNER=${url}\nDATABASE=${hasDatabase ? `postgres://shop:${password}@127.0.0.1:${database}/postgres` : ''}\n`,
      );
  };
  const inDatabases = (statement: string) =>
    Promise.all(sides.map(({ database: port }) => sql({ port, user: 'postgres' }, statement)));
  const databases = (hasDatabase ? sides : []).map(({ name, database }) => [
    `${name}-db`,
    {
      driver: 'postgres',
      instances: 1,
      ports: database,
      data: bench.path(`${name}-db`),
      user: 'postgres',
      envFile: 'db.env',
      settings: { max_connections: 24 },
    },
  ]);
  const web = {
    ...{ driver: 'process', command: [process.execPath, 'web.cjs'], envFile: 'reknit.env', instances, ports: ours.ports },
    detect: [{ http: `http://127.0.0.1:\${port}/` }],
    ...(hasDatabase && { recover: { dependsOn: ['reknit-db'] } }),
  };
  configure({});
  chmodSync(bench.directory, 0o755);
  bench.write('db.env', PASSWORD_LINES);
  bench.write('token', 'first');
  bench.write('web.cjs', PROGRAM);
  bench.write('reknit.yaml', {
    ...(hasDatabase && { cluster: { nodes: 1, clientPort: first + 20 } }),
    components: { ...Object.fromEntries(databases), web },
  });
  await bench.begin();
  for (const { database: port } of hasDatabase ? sides : [])
    await vi.waitFor(() => sql({ port, user: 'postgres' }, "create role shop login password 'first-word'"), PATIENCE);
  bench.write('migrated');
  const ending = new AbortController();
  const supervisors = theirs.ports.map((port) => restartPlainly(port, ending.signal));
  const end = async (): Promise<void> => {
    ending.abort();
    await Promise.all(supervisors);
  };
  const askAll = (path = '/') => Promise.all(sides.flatMap(({ ports }) => ports.map((port) => serves(port, path))));
  const firstTrial = () =>
    expect
      .poll(() => bench.lines('starts').filter((port) => ours.ports.includes(Number(port))).length, PATIENCE)
      .toBeGreaterThan(instances);
  return { sides, partner, configure, inDatabases, askAll, firstTrial, end };
}

interface Fault {
  readonly name: string;
  readonly instances?: number;
  readonly hasDatabase?: boolean;
  readonly laterMsMax?: number;
  /** Once it resolves, a restart cures the fault. */
  strike(twins: Awaited<ReturnType<typeof startTwins>>): Promise<unknown>;
}

const FAULTS: readonly Fault[] = [
  { name: 'a broken state without a message', instances: 3, strike: ({ askAll }) => askAll('/break') },
  {
    name: 'a partner that has moved',
    instances: 3,
    async strike({ partner, configure }) {
      configure(await startPartner());
      partner.stop();
    },
  },
  {
    name: 'an address that is corrected after the first trial',
    async strike({ partner, configure, firstTrial }) {
      partner.stop();
      await firstTrial();
      configure(await startPartner());
    },
  },
  {
    name: 'a token that arrives unseen after the first trial',
    laterMsMax: FIRST_BACK_OFF_MS,
    async strike({ partner, firstTrial }) {
      partner.accepted.token = 'second';
      await firstTrial();
      bench.write('token', 'second');
    },
  },
  {
    name: 'a rotated password',
    hasDatabase: true,
    strike({ configure, inDatabases }) {
      configure({ password: 'second-word' });
      return inDatabases("alter role shop password 'second-word'");
    },
  },
  {
    name: 'connections that all instances leak',
    instances: 3,
    hasDatabase: true,
    async strike({ askAll, sides }) {
      for (let round = 0; round < 6; round++) await askAll('/leak');
      // Logins that compete for the last connection may all be refused.
      for (let round = 0; round < 8; round++) await Promise.all(sides.map(({ ports }) => serves(ports[round % 3]!, '/leak')));
    },
  },
];

test.each(FAULTS)('after $name, Reknit serves about as soon as plain restarts', { timeout: 300_000 }, async (fault) => {
  const twins = await startTwins(fault);
  try {
    await expect.poll(() => twins.askAll(), PATIENCE).not.toContain(false);
    await fault.strike(twins);
    const curableAt = performance.now();
    expect(await Promise.all(twins.sides[0]!.ports.map((port) => serves(port)))).not.toContain(true);
    const [reknitMs, plainMs] = await Promise.all(
      twins.sides.map(async ({ ports }) => {
        await expect.poll(() => Promise.all(ports.map((port) => serves(port))), PATIENCE).toContain(true);
        return Math.round(performance.now() - curableAt);
      }),
    );
    console.log(`${fault.name}: Reknit serves after ${reknitMs} ms, plain restarts after ${plainMs} ms`);
    expect(reknitMs! - plainMs!).toBeLessThanOrEqual(fault.laterMsMax ?? LATER_MS_MAX);
    await expect.poll(() => twins.askAll(), PATIENCE).not.toContain(false);
  } finally {
    await twins.end();
  }
});
