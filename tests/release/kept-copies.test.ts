// A machine with three instances returns from a snapshot, and the volumes of two of them are mounted only later. It needs root.
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { DATABASES, PASSWORD } from '../failover/databases.js';
import { freePortBlock } from '../support/ports.js';
import { Workbench } from '../support/reknit-command.js';

const REPLICAS = ['db-2', 'db-3'];
const PATIENCE = { timeout: 90_000, interval: 1000 };

async function openSite(driver: keyof typeof DATABASES) {
  const [site, first] = [new Workbench(), await freePortBlock()];
  const run = (...words: readonly string[]) => site.start(...words).ended();
  const json = async (...words: readonly string[]) => JSON.parse((await run(...words, '--json')).output);
  const mount = () =>
    REPLICAS.map((each) => execFileSync('mount', ['--bind', site.path('volumes', each), site.path('var', each)]));
  const unmount = () => REPLICAS.map((each) => spawnSync('umount', ['--lazy', site.path('var', each)]));
  onTestFinished(async () => {
    await run('down');
    unmount();
    await site.close();
  });
  for (const each of REPLICAS) for (const parent of ['var', 'volumes']) mkdirSync(site.path(parent, each), { recursive: true });
  chmodSync(site.path('.'), 0o755);
  mount();
  site.write('pages.log', '');
  site.write('db.env', ['POSTGRES', 'REPLICATION', 'REDIS'].map((name) => `${name}_PASSWORD=${PASSWORD}\n`).join(''));
  const db = {
    driver,
    instances: 3,
    ports: first + 3,
    data: `var/\${subject}/data`,
    envFile: 'db.env',
    verify: [{ soak: '1s' }],
  };
  site.write(
    'reknit.yaml',
    JSON.stringify({
      cluster: { nodes: 1, clientPort: first },
      pages: [{ command: ['sh', '-c', 'cat >> "$0"', site.path('pages.log')] }],
      components: { db: { ...db, user: driver } },
    }),
  );
  const ask = async (instance: number, id?: number) => {
    const connection = await DATABASES[driver].connect('127.0.0.1', first + 2 + instance);
    try {
      if (id !== undefined) await connection.prepare().then(() => connection.write(id, 'text'));
      return (await connection.readAll()).toSorted();
    } finally {
      connection.close();
    }
  };
  const psql = (text: string) =>
    execFileSync('psql', ['-XqAtc', text, `postgresql://postgres:${PASSWORD}@127.0.0.1:${first + 3}`], { encoding: 'utf8' });
  const states = async () => (await json('copies', 'db')).copies.map(({ state }) => state).join(' ');
  // The snapshot of a block device keeps the inodes.
  const copy = (from: string, to: string) => {
    for (const part of ['.reknit', 'var'])
      execFileSync('rsync', [
        '-aI',
        '--inplace',
        '--delete',
        '--mkpath',
        '--exclude=/db-[23]*',
        `${site.path(from, part)}/`,
        site.path(to, part),
      ]);
  };
  return { site, run, ask, psql, copy, mount, unmount, reach: (wanted: string) => expect.poll(states, PATIENCE).toBe(wanted) };
}

test.runIf(process.getuid?.() === 0).each([
  ['redis', 'keys'],
  ['postgres', 'plain tables'],
  ['postgres', 'an unlogged table'],
] as const)(
  '%s with %s keeps the copies that have more than its primary, until an operator chooses',
  { timeout: 400_000 },
  async (driver, content) => {
    const { site, run, ask, psql, copy, mount, unmount, reach } = await openSite(driver);
    const restart = async (meanwhile: () => void) => {
      await run('down');
      meanwhile();
      site.start('up', '-f', 'reknit.yaml');
    };
    await site.begin();
    await reach('primary streaming streaming');
    await ask(1, 1);
    // Such a primary goes on in its timeline, so its fork does not show in the history.
    const isUnlogged = content === 'an unlogged table';
    if (isUnlogged) psql('create unlogged table carts as select 7');
    await restart(() => copy('.', 'snapshot'));
    await reach('primary streaming streaming');
    if (isUnlogged) expect(psql('table carts')).toBe('7\n');
    await ask(1, 2);
    await expect.poll(() => Promise.all([ask(2), ask(3)]), PATIENCE).toEqual(Array(2).fill([1, 2]));
    await reach('primary streaming streaming');

    await restart(() => [unmount(), copy('snapshot', '.')]);
    await reach('primary missing-volume missing-volume');
    expect(await ask(1, 3)).toEqual([1, 3]);
    if (isUnlogged) psql('create table filler as select generate_series(1, 100000)');
    else await expect.poll(() => readFileSync(site.path('pages.log'), 'utf8'), PATIENCE).toContain('which is not mounted');
    mount();
    await reach('primary kept kept');
    await expect
      .poll(() => readFileSync(site.path('pages.log'), 'utf8'), PATIENCE)
      .toMatch(/db-2: its copy may hold.*reknit copies db/);
    expect(await run('status')).toMatchObject({ code: 1 });
    expect(await run('copies', 'db', '--discard', 'db-3')).toMatchObject({
      code: 1,
      errors: expect.stringContaining('would lose what only db-3 has'),
    });
    expect(await run('copies', 'db', '--discard', 'db-1', '--yes')).toMatchObject({
      code: 1,
      errors: expect.stringContaining('has no kept copy'),
    });
    const declared = readFileSync(site.path('reknit.yaml'), 'utf8');
    const settings = driver === 'redis' ? { timeout: 600 } : { work_mem: '9MB' };
    site.write('reknit.yaml', declared.replace('"instances"', `"settings":${JSON.stringify(settings)},"instances"`));
    for (const words of [
      ['apply', '-f', 'reknit.yaml'],
      ['restart', 'db'],
    ])
      expect(await run(...words)).toMatchObject({ code: 1, errors: expect.stringContaining('db-2 has a kept copy') });
    site.write('reknit.yaml', declared);
    expect(await ask(3)).toEqual([1, 2]);

    expect(await run('copies', 'db', '--discard', 'db-3', '--yes')).toMatchObject({ code: 0 });
    expect([await ask(2), await ask(3)]).toEqual([
      [1, 2],
      [1, 3],
    ]);
    expect(await run('copies', 'db', '--promote', 'db-2', '--yes')).toMatchObject({ code: 0 });
    await reach('streaming primary streaming');
    expect(await Promise.all([1, 2, 3].map((instance) => ask(instance)))).toEqual(Array(3).fill([1, 2]));
  },
);
