// A real PostgreSQL and a real Redis with one instance, whose project is moved or copied, or whose data are lost.

import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { findBinaries } from '../../packages/drivers/postgres/src/tools.js';
import { freePortBlock } from '../support/ports.js';
import { isRoot } from '../support/postgres-servers.js';
import { OPEN_REDIS } from '../support/redis-choices.js';
import { COMMAND_PACE, type Ended, isAlive, Workbench } from '../support/reknit-command.js';

const PASSWORD = 'password-of-a-test';
const PATIENCE = { ...COMMAND_PACE, timeout: 120_000 };

const output = (program: string, ...words: readonly string[]): string =>
  execFileSync(program, words, { encoding: 'utf8', env: { PATH: process.env.PATH, PGPASSWORD: PASSWORD } }).trim();

const psql = (port: number, text: string): string =>
  output(join(findBinaries(undefined), 'psql'), '-XAtqc', text, `postgresql://postgres@127.0.0.1:${port}/postgres`);

const DATABASES = {
  postgres: {
    fields: { envFile: 'db.env', ...(isRoot && { user: 'postgres' }) },
    log: 'pg_wal',
    write: (port: number, note: string) =>
      psql(
        port,
        `set client_min_messages = warning; create table if not exists notes (note text); insert into notes values ('${note}')`,
      ),
    read: (port: number) => psql(port, 'table notes'),
  },
  redis: {
    fields: OPEN_REDIS,
    log: 'appendonlydir',
    write: (port: number, note: string) => output('redis-cli', '-e', '-p', `${port}`, 'rpush', 'notes', note),
    read: (port: number) => output('redis-cli', '-p', `${port}`, 'lrange', 'notes', '0', '-1'),
  },
};

/** Starts the project in the folder `shop`, and writes the note `first`. */
async function openProject(driver: keyof typeof DATABASES, backup: 'with a backup' | 'without a backup') {
  const { fields, log, write, read } = DATABASES[driver];
  const bench = new Workbench();
  const port = await freePortBlock();
  let folder = 'shop';
  const command = (...words: readonly string[]): Promise<Ended> =>
    bench.command(...words, '--data', bench.path(folder, '.reknit'));
  const must = async (...words: readonly string[]): Promise<string> => {
    const ended = await command(...words);
    expect(ended, ended.output + ended.errors).toMatchObject({ code: 0 });
    return ended.output;
  };
  onTestFinished(async () => {
    await command('down');
    await bench.close();
  });
  fs.chmodSync(bench.directory, 0o755);
  for (const name of ['shop/var', 'safe', 'volume']) {
    fs.mkdirSync(bench.path(name), { recursive: true });
    fs.chmodSync(bench.path(name), 0o777);
  }
  bench.write('shop/db.env', `POSTGRES_PASSWORD=${PASSWORD}\nREPLICATION_PASSWORD=other-${PASSWORD}\n`);
  const db = { driver, ports: port, data: 'var/db', verify: [{ soak: '100ms' }], ...fields };
  const backedUp = backup === 'with a backup' && { backup: { to: bench.path('safe/db') } };
  bench.write('shop/reknit.yaml', { components: { db: { ...db, ...backedUp } } });
  const project = {
    ...{ bench, port, log, command, must },
    write: (note: string) => write(port, note),
    notes: () => read(port).split('\n'),
    data: (name: string = folder) => bench.path(name, 'var/db'),
    copy: (from: string, to: string) => output('cp', '-a', bench.path(from), bench.path(to)),
    up: async (name: string = folder): Promise<{ code: number | null; said: string }> => {
      folder = name;
      const { code, output: out, errors } = await command('up', '-d', '-f', bench.path(name, 'reknit.yaml'));
      return { code, said: out + errors };
    },
    status: async () => (await command('status')).output,
    verified: () => expect.poll(project.status, PATIENCE).toMatch(/verified .* ago/),
  };
  expect(await project.up()).toMatchObject({ code: 0 });
  project.write('first');
  return project;
}

/** Lists the files of the first history with their sizes. */
const mainHistory = (bench: Workbench): string =>
  output('find', bench.path('safe/db'), '-name', 'histories', '-prune', '-o', '-type', 'f', '-printf', '%p %s %T@\n');

describe.each(['postgres', 'redis'] as const)('the only copy of a %s', (driver) => {
  test('starts after a move in its history, and after a copy in a new one', async () => {
    const project = await openProject(driver, 'with a backup');
    const { bench, must } = project;
    await project.verified();
    await must('down');
    fs.renameSync(bench.path('shop'), bench.path('moved'));
    expect(await project.up('moved')).toMatchObject({ code: 0 });
    project.write('moved');
    await must('backup', 'now', '--component', 'db');
    expect(fs.existsSync(bench.path('safe/db/histories'))).toBe(false);
    await must('down');

    const original = mainHistory(bench);
    project.copy('moved', 'copied');
    expect(await project.up('copied')).toMatchObject({ code: 0 });
    project.write('copied');
    expect(project.notes()).toEqual(['first', 'moved', 'copied']);
    await project.verified();
    await must('down');
    expect(await project.up()).toMatchObject({ code: 0 });
    await must('down');
    expect(fs.readdirSync(bench.path('safe/db/histories'))).toHaveLength(1);
    expect(mainHistory(bench)).toBe(original);
  });

  test('is refused while its log is a link to that of the original', async () => {
    const project = await openProject(driver, 'without a backup');
    const { bench, log, must } = project;
    await must('down');
    fs.renameSync(join(project.data(), log), bench.path('volume', log));
    fs.symlinkSync(bench.path('volume', log), join(project.data(), log));
    project.copy('shop', 'copied');
    const files = (): string => output('find', bench.path('volume'), '-type', 'f', '-printf', '%p %s %T@\n');
    const before = files();
    const refused = await project.up('copied');
    expect(refused.code).not.toBe(0);
    expect(refused.said).toContain(`which the data in ${project.data('shop')} use too`);
    await project.command('down');
    expect(files()).toBe(before);

    fs.renameSync(project.data('shop'), bench.path('shop/var/given-up'));
    expect(await project.up()).toMatchObject({ code: 0 });
    expect(project.notes()).toEqual(['first']);
  });

  test('is restored into a new history if it is an outdated copy of a project', async () => {
    const project = await openProject(driver, 'with a backup');
    const { bench, must } = project;
    await project.verified();
    await must('down');
    project.copy('shop/var/db', 'old');
    expect(await project.up()).toMatchObject({ code: 0 });
    project.write('second');
    await must('backup', 'now', '--component', 'db');
    await must('down');
    project.copy('shop', 'copied');
    fs.rmSync(project.data('copied'), { recursive: true });
    project.copy('old', 'copied/var/db');
    const original = mainHistory(bench);

    expect((await project.up('copied')).code).not.toBe(0);
    expect((await project.command('restore', '--component', 'db', '--confirm', 'db')).errors).toContain('add  --accept-loss');
    await must('restore', '--component', 'db', '--confirm', 'db', '--accept-loss');
    expect(project.notes()).toEqual(['first', 'second']);
    await must('backup', 'now', '--component', 'db');
    expect(mainHistory(bench)).toBe(original);
  });

  test('is offered its backup before older data and before an empty start, and is restored from it', async () => {
    const project = await openProject(driver, 'with a backup');
    const { bench, must } = project;
    await project.verified();
    await must('down');
    project.copy('shop/var/db', 'old');
    expect(await project.up()).toMatchObject({ code: 0 });
    project.write('second');
    await must('backup', 'now', '--component', 'db');
    await must('backup', 'verify', '--component', 'db');
    await must('down');

    const restore = String.raw`restore its verified backup \(data of \S+, \d+ \w+ old\):  reknit restore --component db`;
    const expectOffer = async (last: string): Promise<void> => {
      const { code, said } = await project.up();
      expect(code, said).not.toBe(0);
      const [, id] = /reknit incident (\S+)/.exec(said)!;
      await expect
        .poll(() => must('incident', id!), PATIENCE)
        .toMatch(new RegExp(`Choice 1 +${restore}\n +Choice 2 +${last}.*reknit approve ${id} --plan.*Next +reknit restore`, 's'));
      const status = async (): Promise<string> => (await project.command('status', '--json')).output;
      await expect.poll(status, PATIENCE).toMatch(new RegExp(`${restore} ; or ${last}`));
    };
    fs.rmSync(project.data(), { recursive: true });
    fs.renameSync(bench.path('old'), project.data());
    await expectOffer(String.raw`go on with the present data, by approving the plan \(data of \S+, \d+ (s|min) old\)`);
    await must('down');

    fs.rmSync(project.data(), { recursive: true });
    await expectOffer('start empty');
    await must('restore', '--component', 'db', '--confirm', 'db');
    expect(project.notes()).toEqual(['first', 'second']);
  });

  test('is offered its backup if data from before a copy or a restore are put back', async () => {
    const project = await openProject(driver, 'with a backup');
    const { bench, must } = project;
    const putBack = async (name: string, offer: RegExp): Promise<void> => {
      await must('down');
      fs.rmSync(project.data(), { recursive: true });
      fs.renameSync(bench.path(name), project.data());
      bench.start('up', '-f', bench.path('copied/reknit.yaml'), '--data', bench.path('copied/.reknit'));
      await expect.poll(async () => (await project.command('status', '--json')).output, PATIENCE).toMatch(offer);
    };
    await project.verified();
    await must('down');
    project.copy('shop/var/db', 'before-copy');
    project.copy('shop', 'copied');
    expect(await project.up('copied')).toMatchObject({ code: 0 });
    await must('backup', 'now', '--component', 'db');
    await must('down');
    project.copy('copied/var/db', 'before-restore');
    expect(await project.up()).toMatchObject({ code: 0 });
    await must('restore', '--component', 'db', '--confirm', 'db');

    // If the newest backup has not had its test restore yet, an older one is offered too.
    await putBack('before-restore', /from before the last restore.*restore its .*reknit restore --component db ;.* or put back/);
    await must('restore', '--component', 'db', '--confirm', 'db');
    await putBack('before-copy', /from before the database began.*move these data away, and restore its/);
  });
});

test('a copied PostgreSQL starts no subscription until its name is declared', async () => {
  const project = await openProject('postgres', 'without a backup');
  const { bench, port, must } = project;
  const launchers = (): string => psql(port, "select count(*) from pg_stat_activity where backend_type ~ 'replication launcher'");
  psql(port, "create subscription orders connection 'host=/nowhere' publication orders with (connect = false)");
  psql(port, 'alter subscription orders enable');
  await must('down');
  project.copy('shop', 'copied');
  await project.up('copied');
  expect(launchers()).toBe('0');
  await expect.poll(project.status, PATIENCE).toMatch(/runJobs: copy-/);
  const [, name] = /runJobs: (copy-\w+)/.exec(await project.status())!;
  const file = bench.path('copied/reknit.yaml');
  fs.writeFileSync(file, fs.readFileSync(file, 'utf8').replace('"driver"', `"runJobs": "${name}", "driver"`));
  await must('apply', '-f', file);
  await expect.poll(launchers, PATIENCE).toBe('1');
});

test('the first process of a copied PostgreSQL cannot run the workers of an unknown library', async () => {
  const project = await openProject('postgres', 'without a backup');
  const { port, must } = project;
  const settings = (): readonly string[] =>
    ['max_worker_processes', 'shared_preload_libraries'].map((name) => psql(port, `show ${name}`));
  psql(port, 'alter system set shared_preload_libraries = auto_explain, dblink');
  await must('restart', 'db');
  expect(settings()).toEqual(['8', 'auto_explain, dblink']);
  await must('down');

  project.copy('shop', 'stopped');
  await project.up('stopped');
  expect(settings()).toEqual(['0', 'auto_explain, dblink']);
  await must('down');

  // This leaves the files as a snapshot of a running server has them.
  await project.up('shop');
  await must('pause', '--for', '10m');
  const postmaster = Number.parseInt(psql(port, "select pg_read_file('postmaster.pid')"), 10);
  process.kill(postmaster, 'SIGQUIT');
  await expect.poll(() => isAlive(postmaster)).toBe(false);
  await must('down');
  project.copy('shop', 'crashed');
  const started = project.up('crashed');
  await expect.poll(async () => (await project.command('resume')).code, PATIENCE).toBe(0);
  await started;
  expect(settings()).toEqual(['8', 'auto_explain']);
  await expect.poll(project.status, PATIENCE).toMatch(/does not run the workers of dblink/);
  await must('restart', 'db');
  expect(settings()).toEqual(['0', 'auto_explain, dblink']);
});

test('the only copy of a PostgreSQL keeps its unlogged rows when its data alone are copied', async () => {
  const project = await openProject('postgres', 'with a backup');
  const { bench, port, must } = project;
  const copyDataAlone = async (): Promise<void> => {
    await must('down');
    fs.renameSync(project.data(), bench.path('old'));
    project.copy('old', 'shop/var/db');
    for (const path of [bench.path('old'), `${project.data()}.reknit`]) fs.rmSync(path, { recursive: true });
    expect(await project.up()).toMatchObject({ code: 0 });
  };
  await copyDataAlone();
  psql(port, 'create unlogged table carts as select 7');
  await copyDataAlone();
  expect([psql(port, 'table carts'), ...project.notes()]).toEqual(['7', 'first']);
});
