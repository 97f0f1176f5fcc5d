// Who may log in to an adopted server, and which settings are in force. One primary and its replica serve all tests.
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { createRequire } from 'node:module';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { messageOf } from '@reknit/base';
import { beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import type { ReplicatedInstance } from '../../packages/drivers/databases/src/replicated-kind.js';
import type { PostgresSettings } from '../../packages/drivers/postgres/src/fields.js';
import { whyRefused } from '../../packages/drivers/postgres/src/fields.js';
import { sqlText } from '../../packages/drivers/postgres/src/names.js';
import { PostgresDriver } from '../../packages/drivers/postgres/src/postgres-driver.js';
import { costOf } from '../../packages/drivers/postgres/src/reload.js';
import { findBinaries } from '../../packages/drivers/postgres/src/tools.js';
import {
  ACCOUNT,
  call,
  connect,
  eventually,
  type Instance,
  PASSWORDS,
  type SqlClient,
  useServers,
} from '../support/postgres-servers.js';

const { Client } = createRequire(import.meta.url)('pg') as { Client: new (options: object) => SqlClient };

const [HOST, ELSEWHERE, TRUSTED] = ['127.0.0.1', '127.0.0.9', '127.0.0.8'];
const RULES = `local all all trust
host all postgres ${HOST}/32 scram-sha-256
host all postgres all reject
host all all ${TRUSTED} 255.255.255.255 trust
host all @users all scram-sha-256 # the applications
`;
const NO_SUPERUSER = 'host all postgres all reject\n';

const servers = await useServers();
let [a, b] = servers.instances;
const spare = servers.instances[2];
let etc: string;

const program = (name: string): string => join(findBinaries(undefined), name);
const tool = (name: string, ...words: readonly string[]): string =>
  execFileSync(program(name), words, {
    ...ACCOUNT.ids,
    cwd: '/',
    encoding: 'utf8',
    stdio: 'pipe',
    env: { PGPASSWORD: PASSWORDS.REPLICATION_PASSWORD },
  }).trim();
const bySocket = ({ data, self }: Instance, text: string, directory = `${data}.reknit`): string =>
  tool('psql', '-XAt', '-h', directory, '-p', `${self.port}`, '-U', 'postgres', '-c', text);
const problems = async ({ driver }: Pick<Instance, 'driver'>): Promise<string> =>
  (await driver.inspect!(call)).problems.join('\n');

/** Inspects, as the agent does every few seconds, until the value is as expected. */
const afterInspections = <Value>(instance: Instance, read: () => Value) => eventually(() => problems(instance).then(read));

async function logIn({ self }: Instance, user: string, from: string, given?: string): Promise<string> {
  const stream = new Socket();
  const dial = stream.connect.bind(stream);
  stream.connect = () => dial({ host: HOST, port: self.port, localAddress: from });
  const password = given ?? (user === 'reknit_replication' ? PASSWORDS.REPLICATION_PASSWORD : PASSWORDS.POSTGRES_PASSWORD);
  const client = new Client({ stream, user, password, database: 'postgres' });
  client.on('error', () => undefined);
  return client
    .connect()
    .then(() => 'admitted', messageOf)
    .finally(() => client.end());
}

/** Edits a file and reloads, as a DBA does. @returns what undoes that */
function edit(instance: Instance, file: string, change: (text: string) => string): () => void {
  const write = (text: string): void => {
    fs.writeFileSync(file, text);
    process.kill(instance.pid, 'SIGHUP');
  };
  const before = fs.readFileSync(file, 'utf8');
  write(change(before));
  return () => write(before);
}

function driverWith(
  { self, peers, settings, directory, env }: Instance,
  changes: Partial<ReplicatedInstance<PostgresSettings>>,
): PostgresDriver {
  const launch = () => ({ cwd: directory, env, ...(ACCOUNT.ids && { ids: ACCOUNT.ids }) });
  const driver = new PostgresDriver({ component: 'db', mode: 'sync', self, peers, settings, launch, ...changes });
  onTestFinished(() => driver.close());
  return driver;
}

beforeAll(async () => {
  etc = join(servers.directory, 'etc');
  for (const directory of [etc, join(a.data, '..')]) fs.mkdirSync(directory);
  if (ACCOUNT.ids !== undefined) fs.chownSync(join(a.data, '..'), ACCOUNT.ids.uid, ACCOUNT.ids.gid);
  tool('initdb', '-D', a.data, '-U', 'postgres', '-E', 'UTF8', '--no-sync');
  fs.writeFileSync(join(etc, 'pg_hba.conf'), RULES);
  fs.writeFileSync(join(etc, 'users'), 'app\nother\n');
  const settings = [`hba_file = '${etc}/pg_hba.conf'`, 'log_statement = all', 'log_connections = on', 'wal_level = logical'];
  fs.appendFileSync(join(a.data, 'postgresql.conf'), settings.join('\n'));
  await a.driver.initialize(call);
  await a.start();
  await a.promote();
  await b.resync(a, 'clone');
  await b.start();
  await b.follow(a);
  await b.reaches({ isStreaming: true });
});
beforeEach(async () => {
  for (const each of [a, b]) each.reopen();
  expect([await problems(a), await problems(b)]).toEqual(['', '']);
});

describe('access', () => {
  test('adoption gives nobody access, and takes it from nobody', async () => {
    expect(await logIn(a, 'postgres', HOST)).toContain('password authentication failed');
    const password = sqlText(PASSWORDS.POSTGRES_PASSWORD);
    bySocket(a, `alter role postgres password ${password}; create role app login password ${password}`);
    await b.catchUp(a);
    for (const each of [a, b]) {
      expect(await logIn(each, 'postgres', HOST)).toBe('admitted');
      expect(await logIn(each, 'app', ELSEWHERE)).toBe('admitted');
      expect(await logIn(each, 'app', TRUSTED, 'wrong')).toBe('admitted');
      expect(await logIn(each, 'postgres', ELSEWHERE)).toContain('rejects');
      expect(await logIn(each, 'reknit_agent', TRUSTED)).toContain('rejects');
      expect(await logIn(each, 'reknit_replication', ELSEWHERE)).toContain('no pg_hba.conf entry');
      expect(await logIn(each, 'reknit_replication', TRUSTED, 'wrong')).toContain('password authentication failed');
    }
  });

  test('an edit and a reload shut the superuser out, and writes are verified and a copy is rewound without it', async () => {
    const undo = edit(b, join(b.data, 'pg_hba.conf'), (text) => NO_SUPERUSER + text);
    await afterInspections(b, () => logIn(b, 'postgres', HOST)).toContain('rejects');
    await b.promote();
    await b.driver.verifyWrite(b.self, call);
    await a.sql('create table lost ()');
    await a.stop();
    expect(await a.resync(b, 'rewind')).toBe('done');
    await a.catchUp(b);
    expect(fs.readFileSync(`${a.data}.reknit/pgpass`, 'utf8')).not.toContain(':postgres:');
    undo();
    edit(a, join(a.data, 'pg_hba.conf'), (text) => text.replace(NO_SUPERUSER, ''));
    [a, b] = [b, a];
  });

  test('an edit of the original is reported until the copy has it', async () => {
    const change = (text: string): string => `host all former all reject\n${text}`;
    edit(b, join(etc, 'pg_hba.conf'), change);
    expect(await problems(b)).toContain(`${etc}/pg_hba.conf was edited`);
    edit(b, join(b.data, 'pg_hba.conf'), change);
    expect(await problems(b)).toBe('');
    const digests = async () =>
      new Set(await Promise.all([a, b].map(async ({ driver }) => (await driver.inspect!(call)).settings['pg_hba.conf'])));
    expect((await digests()).size).toBe(2);
    edit(a, join(a.data, 'pg_hba.conf'), change);
    expect((await digests()).size).toBe(1);
  });

  test('an edit of the generated file stays in force and is reported, and so is a rule that cannot be loaded', async () => {
    const [generated] = (await a.sql('show hba_file')) as [string];
    edit(a, generated, (text) => `host all app all reject\n${text}`);
    expect(await problems(a)).toContain(`${generated} was edited`);
    expect(await logIn(a, 'app', HOST)).toContain('rejects');
    fs.rmSync(generated);
    await afterInspections(a, () => logIn(a, 'app', HOST)).toBe('admitted');
    const undo = edit(a, join(a.data, 'pg_hba.conf'), (text) => `${text}host all all all rejekt\n`);
    await eventually(() => problems(a)).toContain('invalid authentication method "rejekt"');
    undo();
  });

  test('trust in the address of a host is reported only with a proxy, and a name of a host is resolved', async () => {
    const peers = [
      { ...a.self, address: 'localhost' },
      { ...b.self, address: TRUSTED },
    ];
    expect(await problems({ driver: driverWith(a, { peers, hasProxy: true }) })).toContain(`the trust rule for ${TRUSTED}`);
    expect(await problems({ driver: driverWith(a, { peers }) })).toBe('');
    await problems({ driver: driverWith(a, { peers: peers.slice(0, 1) }) });
    expect(await logIn(a, 'reknit_replication', HOST)).toBe('admitted');
  });

  test('an agent whose role is locked out gets in and repairs it', async () => {
    await a.sql('alter role reknit_agent nologin');
    a.reopen();
    expect((await a.observe()).role).toBe('primary');
    expect(await problems(a)).toBe('');
    expect(bySocket(a, "select rolcanlogin from pg_roles where rolname = 'reknit_agent'")).toBe('t');
    await b.catchUp(a);
  });

  test('the lines for older agents stay until no replica needs them, and never return', async () => {
    await a.sql(
      'drop owned by reknit_agent, reknit_replication; drop role reknit_agent; create schema reknit create table write_check ()',
    );
    await b.catchUp(a);
    const undo = [a, b].map((each) => edit(each, join(each.data, 'pg_hba.conf'), (text) => NO_SUPERUSER + text));
    // Without this role an inspection converts nothing, and so writes the lines that version 0.2 has left.
    await a.sql('alter role reknit_replication rename to aside');
    for (const each of [a, b]) {
      fs.rmSync(`${each.data}.reknit/access.json`);
      each.reopen();
      await afterInspections(each, () => logIn(each, 'postgres', HOST)).toBe('admitted');
    }
    await a.sql('alter role aside rename to reknit_replication');
    await b.catchUp(a);
    const peers = a.peers.map((peer) => ({ ...peer, address: '::1' }));
    expect(await problems({ driver: driverWith(a, { peers }) })).toContain(`a replica connects from ${HOST}`);
    await problems(b);
    for (const each of [a, b]) expect(await logIn(each, 'reknit_replication', ELSEWHERE)).toBe('admitted');
    for (const each of [a, b]) {
      await afterInspections(each, () => logIn(each, 'reknit_replication', ELSEWHERE)).toContain('no pg_hba.conf entry');
      each.reopen();
      await problems(each);
      expect(await logIn(each, 'postgres', HOST)).toContain('rejects');
    }
    expect(bySocket(a, "select to_regnamespace('reknit') is null")).toBe('t');
    for (const each of undo) each();
  });
});

describe('the write check', () => {
  const verify = (): Promise<string> => a.driver.verifyWrite(a.self, call).then(() => 'verified', messageOf);

  test('leaves nothing in the log or in a publication, and survives the end of its session', async () => {
    await a.sql('create publication everything for all tables');
    await verify();
    const from = a.log.length;
    expect([await verify(), await verify()]).toEqual(['verified', 'verified']);
    expect(a.log.slice(from)).not.toMatch(/statement|connection/);
    expect(await a.sql('select tablename from pg_publication_tables')).toEqual([]);
    await a.sql("select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'reknit write check'");
    expect(await verify()).toBe('verified');
  });

  test.each(['system', 'database postgres', 'role all'])('fails after ALTER %s makes clients read-only', async (target) => {
    const client = await connect(a.self.port);
    onTestFinished(() => client.end());
    await client.query('set default_transaction_read_only = off');
    expect(await verify()).toBe('verified');
    for (const [change, outcome] of [
      ['set default_transaction_read_only = on', 'reset default_transaction_read_only'],
      ['reset all', 'verified'],
    ]) {
      await client.query(`alter ${target} ${change}`);
      await client.query('select pg_reload_conf()');
      await afterInspections(a, verify).toContain(outcome);
    }
  });

  test('names the wait for a replica', async () => {
    await a.waitFor([spare]);
    await a.reaches({ synchronous: ['db-3'] });
    expect(await verify()).toContain('it waits for a synchronous replica');
    await a.waitFor([]);
    expect(await verify()).toBe('verified');
  });

  test('passes without a free connection, which is a problem of its own', async () => {
    const clients = await Promise.all(Array.from({ length: 7 }, () => connect(a.self.port)));
    expect(await logIn(a, 'app', HOST)).toContain('remaining connection slots');
    expect([await verify(), await problems(a)]).toEqual(['verified', expect.stringContaining('max_connections (10) is reached')]);
    await Promise.all(clients.map((client) => client.end()));
  });
});

describe('settings', () => {
  test('ALTER SYSTEM cannot weaken commits, and its other settings are listed without secrets', async () => {
    for (const change of ['synchronous_commit = off', 'fsync = off', "work_mem = '7MB'", "archive_command = 'copy --key=secret'"])
      await a.sql(`alter system set ${change}`);
    await a.sql('select pg_reload_conf()');
    await eventually(() => a.sql('show work_mem')).toEqual(['7MB']);
    expect([await a.sql('show synchronous_commit'), await a.sql('show fsync')]).toEqual([['on'], ['on']]);
    expect(await problems(a)).toContain('undone ALTER SYSTEM SET synchronous_commit');
    expect(fs.readFileSync(join(a.data, 'postgresql.auto.conf'), 'utf8')).not.toContain('sync');
    const [ofA, ofB] = await Promise.all([a, b].map(async ({ driver }) => (await driver.inspect!(call)).settings));
    expect(ofA).toEqual({ ...ofB, work_mem: '7MB', archive_command: expect.stringMatching(/^#\w+$/) });
    await a.sql('alter system reset all');
  });

  test.each(['ROLE app', 'DATABASE postgres', 'ROLE app IN DATABASE postgres', 'ROLE ALL'])(
    'asynchronous commits by ALTER %s are reported with their cure',
    async (target) => {
      await a.sql(`alter ${target} set synchronous_commit = local`);
      await a.sql((await problems(a)).split('run  ')[1]!);
      expect(await problems(a)).toBe('');
    },
  );

  test('an edit of postgresql.conf takes effect or is reported, and a mistake blocks no later reload', async () => {
    const add = (lines: string) => edit(a, join(a.data, 'postgresql.conf'), (text) => text + lines);
    const undo = add("work_mem = '9MB'\nfsync = off\ntrack_commit_timestamp = on\n");
    await afterInspections(a, () => a.sql('show work_mem')).toEqual(['9MB']);
    expect(await problems(a)).toMatch(/track_commit_timestamp takes effect only at a restart.*\nthe edit of fsync/);
    add('work_men = 1\n');
    await eventually(() => problems(a)).toContain('unrecognized configuration parameter "work_men"');
    await a.waitFor([b]);
    await a.waitFor([]);
    undo();
  });

  test('an edit of the generated settings that breaks a guarantee is undone', async () => {
    edit(a, `${a.data}.reknit/postgresql.conf`, (text) => `${text}max_slot_wal_keep_size = -1\n`);
    expect(await problems(a)).toContain('Reknit has undone the edits');
    expect(await a.sql('show max_slot_wal_keep_size')).not.toEqual(['-1']);
  });

  test('a reload takes declared settings and rules, and refuses bad ones', async () => {
    const reload = (settings: PostgresSettings['settings'], ...hba: readonly string[]) =>
      driverWith(a, { settings: { ...a.settings, settings: { ...a.settings.settings, ...settings }, hba } }).reload(
        a.settings,
        call,
      );
    expect(await reload({ work_mem: '11MB' }, 'host all app all reject')).toBe('done');
    await expect(reload({ work_mem: 'much' })).rejects.toThrow('invalid value for parameter "work_mem"');
    await expect(reload({}, 'host all app all rejekt')).rejects.toThrow('rejekt');
    expect(await reload({ wal_buffers: '1MB' })).toBe('needs-restart');
    expect([await a.sql('show work_mem'), await logIn(a, 'app', HOST)]).toEqual([['11MB'], expect.stringContaining('rejects')]);
  });

  test('a plan knows which settings need a restart', async () => {
    const misjudged = async (context: string, cost: string) =>
      ((await a.sql(`select name from pg_settings where context in (${context})`)) as string[]).filter(
        (name) =>
          whyRefused(name, '999') === undefined && costOf({ data: 'db' }, { data: 'db', settings: { [name]: 999 } }) !== cost,
      );
    expect(await misjudged("'postmaster'", 'restart')).toEqual([]);
    expect(await misjudged("'sighup', 'user', 'superuser'", 'reload')).toEqual([]);
  });

  test('a replica whose replay stops at a higher limit exits, and a lower limit reaches it after the primary', async () => {
    const limits = () => Promise.all([a, b].map(async (each) => (await each.sql('show max_locks_per_transaction'))[0]));
    await a.sql('alter system set max_locks_per_transaction = 80');
    await a.stop();
    await a.start();
    await a.promote();
    await eventually(() =>
      problems(b)
        .catch(messageOf)
        .then(() => b.isRunning),
    ).toBe(false);
    await b.catchUp(a);
    expect(await limits()).toEqual(['80', '80']);
    await a.sql('alter system reset all');
    expect(await problems(a)).toContain('max_locks_per_transaction is 80 instead of 64');
    await a.reaches({ restartsInPlace: true });
    await a.stop();
    expect(await a.observe()).toMatchObject({ canResume: true, restartsInPlace: true });
    await a.start('primary');
    await a.reaches({ role: 'primary' });
    await problems(a);
    expect(await logIn(a, 'app', HOST)).toContain('no pg_hba.conf entry');
    await a.driver.promote(call);
    await a.sql('create table replayed ()');
    await eventually(() => b.sql('table replayed')).toEqual([]);
    await b.stop();
    await b.catchUp(a);
    expect(await limits()).toEqual(['64', '64']);
  });

  test('a base backup recovers with the configuration that it contains', async () => {
    tool(
      'pg_basebackup',
      '-D',
      spare.data,
      '-h',
      HOST,
      '-p',
      `${a.self.port}`,
      '-U',
      'reknit_replication',
      '-c',
      'fast',
      '--no-sync',
    );
    fs.writeFileSync(join(spare.data, 'recovery.signal'), '');
    spare.spawn([
      program('postgres'),
      '-D',
      spare.data,
      '-h',
      '',
      '-k',
      spare.data,
      '-p',
      `${spare.self.port}`,
      '-c',
      'restore_command=false',
    ]);
    await eventually(() => bySocket(spare, "select pg_is_in_recovery(), current_setting('shared_buffers')", spare.data)).toBe(
      'f|8MB',
    );
    await spare.stop('SIGKILL');
  });
});
