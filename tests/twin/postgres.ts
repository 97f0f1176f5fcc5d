// The used states of a PostgreSQL server.
import { execFile, execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { findBinaries } from '../../packages/drivers/postgres/src/tools.js';
import { freePorts } from '../support/ports.js';
import { ACCOUNT, type SqlClient } from '../support/postgres-servers.js';
import { DATA, stepsOf } from '../support/procedures.js';
import { type Database, type Operation, PASSWORD, type Release, type Server, type State } from './database.js';
import { isAdmitted, logIn, sql } from './postgres-clients.js';

/** An applied change restarts the primary in place, and so keeps what does not replicate. */
const LOSING: readonly Operation[] = ['switchover', 'crash', 'restore'];

const run = (program: string, ...args: readonly string[]): Promise<unknown> =>
  promisify(execFile)(program, args, {
    ...ACCOUNT.ids,
    cwd: '/',
    env: { PATH: `${findBinaries(undefined)}:${process.env.PATH}` },
  });

async function start({ data, port }: Omit<Server, 'home'>, options: string): Promise<Release> {
  await run('pg_ctl', 'start', '-D', data, '-l', `${data}.log`, '-o', `-p ${port} -k '' ${options}`);
  return () => run('pg_ctl', 'stop', '-D', data);
}

/** Keeps connecting to each port, as a pool does. */
function keepConnecting(
  ports: readonly number[],
  user: string,
  use: (client: SqlClient) => Promise<unknown> | undefined,
): Release {
  const clients: SqlClient[] = [];
  let isWanted = true;
  const connect = async (port: number): Promise<void> => {
    const client = await logIn({ port, user });
    clients.push(client);
    await (isWanted ? use(client) : client.end());
  };
  const pools = ports.map(async (port) => {
    while (isWanted) await connect(port).catch(() => pause(300));
  });
  return () => {
    isWanted = false;
    return Promise.all([...clients.map((client) => client.end()), ...pools]);
  };
}

const ORDERS = "select count(*), md5(string_agg(note, '' order by id)) from orders";

const data: State = {
  settings: () => ({ shared_buffers: '16MB' }),
  prepare: (server) => sql(server, 'create table orders (id int primary key, note text)'),
  renew: (server) =>
    sql(
      server,
      'insert into orders select n + count, md5((n + count)::text) from generate_series(1, 500) n, (select count(*) from orders) o',
    ),
  read: (server) => sql(server, ORDERS),
};

/** Recovers the copy from before the first start with the archive alone. A hole would end the recovery early. */
async function readArchive(server: Server): Promise<unknown> {
  const { home } = server;
  const [last] = await sql(server, 'select txid_current()', 'select pg_walfile_name(pg_switch_wal()) as name');
  await expect.poll(() => fs.readdirSync(join(home, 'archive'))).toContain(last!.name);
  const restored = { data: join(home, 'restored'), port: (await freePorts(1))[0]! };
  await run('cp', '-a', join(home, 'base'), restored.data);
  await run('touch', join(restored.data, 'recovery.signal'));
  const stop = await start(restored, `-c archive_mode=off -c hot_standby=off -c restore_command='cp ${home}/archive/%f %p'`);
  try {
    await expect.poll(() => isAdmitted(restored)).toBe(true);
    return await sql(restored, ORDERS);
  } finally {
    await stop();
    fs.rmSync(restored.data, { recursive: true });
  }
}

const RULES = `host all dba 127.0.0.1/32 trust
host all postgres all reject
host postgres app 127.0.0.1/32 trust
host template1 @readers 127.0.0.9/32 scram-sha-256
`;

async function readLogins({ port }: Server): Promise<readonly string[]> {
  const admitted: string[] = [];
  for (const user of ['postgres', 'dba', 'app', 'reader'])
    for (const database of ['postgres', 'template1'])
      for (const from of ['127.0.0.1', '127.0.0.9'])
        for (const password of [PASSWORD, 'wrong'])
          if (await isAdmitted({ port, user, database, from, password }))
            admitted.push(`${user}:${password} from ${from} to ${database}`);
  return admitted;
}

const slot = (name: string, creation: string): State => ({
  renew: (server) =>
    sql(server, `select ${creation} where not exists (select from pg_replication_slots where slot_name = '${name}')`),
  read: (server) =>
    sql(server, `select plugin, restart_lsn is null as lost from pg_replication_slots where slot_name = '${name}'`),
  loss: { in: LOSING, named: new RegExp(`would lose .*${name}`) },
});

/** It has room for two instances and a clone. */
const DISK_BYTES = 256 * 2 ** 20;

const states = {
  'unlogged tables': {
    prepare: (server) => sql(server, 'create unlogged table carts (id int primary key)'),
    renew: (server) => sql(server, 'insert into carts select generate_series(1, 100) on conflict do nothing'),
    read: (server) => sql(server, 'select count(*) from carts'),
    loss: { in: LOSING, named: /would lose .*unlogged.*carts/ },
  },
  'a physical slot': slot('wal_copy', "pg_create_physical_replication_slot('wal_copy', true)"),
  'a logical slot': {
    settings: () => ({ wal_level: 'logical' }),
    ...slot('change_feed', "pg_create_logical_replication_slot('change_feed', 'pgoutput')"),
  },
  'prepared transactions': {
    settings: () => ({ max_prepared_transactions: '5' }),
    prepare: (server) => sql(server, 'create table payments (amount int)'),
    renew: (server) => sql(server, 'begin', 'insert into payments values (7)', "prepare transaction 'payment'"),
    read: (server) => sql(server, "commit prepared 'payment'", 'select sum(amount) from payments'),
  },
  'an archive': {
    settings: (home) => {
      const file = `${home}/archive/%f`;
      return { archive_mode: 'on', archive_command: `test ! -f ${file} && cp %p ${file}.part && mv ${file}.part ${file}` };
    },
    arrange: async ({ home, data }) => {
      await run('mkdir', join(home, 'archive'));
      await run('cp', '-a', data, join(home, 'base'));
    },
    read: readArchive,
  },
  'ALTER SYSTEM': {
    prepare: (server) =>
      sql(server, "alter system set work_mem = '7MB'", "alter system set timezone = 'Asia/Tokyo'", 'select pg_reload_conf()'),
    read: (server) => sql(server, "select name, setting from pg_settings where name in ('work_mem', 'TimeZone') order by name"),
  },
  'its own access rules': {
    arrange: async ({ data }) => {
      await run('touch', join(data, 'readers'));
      fs.writeFileSync(join(data, 'readers'), 'reader\n');
      fs.writeFileSync(join(data, 'pg_hba.conf'), RULES);
    },
    read: readLogins,
  },
  "Debian's layout": {
    arrange: async ({ home, data }) => {
      const etc = join(home, 'etc');
      const files = ['postgresql.conf', 'pg_hba.conf', 'pg_ident.conf', 'readers'].map((name) => join(data, name));
      await run('mkdir', '-p', join(etc, 'conf.d'));
      await run('mv', ...files.filter(fs.existsSync), etc);
      await run('sh', '-c', `echo manual > ${etc}/start.conf; echo random_page_cost = 1.5 > ${etc}/conf.d/tuning.conf`);
      const paths = `data_directory = '${data}'\nhba_file = '${etc}/pg_hba.conf'\nident_file = '${etc}/pg_ident.conf'\n`;
      fs.appendFileSync(join(etc, 'postgresql.conf'), `${paths}include_dir = 'conf.d'\n`);
    },
    read: (server) => sql(server, 'show random_page_cost'),
  },
  'a long query': {
    occupy: async (primary, ports) => {
      const release = keepConnecting(ports, 'dba', (client) =>
        client
          .query("set client_connection_check_interval = '100ms'")
          .then(() => client.query('select pg_sleep(600) from orders')),
      );
      await expect.poll(() => sql(primary, "select from pg_stat_activity where wait_event = 'PgSleep'")).not.toEqual([]);
      return release;
    },
  },
  'no free connection': {
    settings: () => ({ max_connections: '12' }),
    occupy: async ({ port }, ports) => {
      const release = keepConnecting(ports, 'app', () => undefined);
      await expect.poll(() => sql({ port, user: 'app' }).catch((error) => error)).toMatchObject({ code: '53300' });
      return release;
    },
  },
  'a full disk': {
    mount: (home) => {
      execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${DISK_BYTES},mode=755`, 'tmpfs', home]);
      return () => execFileSync('umount', ['--lazy', home]);
    },
    obstacle: {
      named: /disk of \S+ has|disk.(is )?full|no space left/i,
      raise: ({ home }) => {
        const filler = join(home, 'filler');
        expect(() => fs.writeFileSync(filler, Buffer.alloc(DISK_BYTES))).toThrow('ENOSPC');
        return () => fs.rmSync(filler);
      },
    },
  },
} satisfies Record<string, State>;

export const postgres: Database<keyof typeof states> = {
  states,
  data,
  spoil: (server) => sql(server, 'delete from orders where id > 1'),
  async create({ data }, settings) {
    await run('initdb', '-D', data, '--username=postgres', '--auth=trust', '--wal-segsize=1', '--no-sync');
    const lines = Object.entries(settings).map(([name, value]) => `${name} = '${value}'\n`);
    fs.appendFileSync(join(data, 'postgresql.conf'), lines.join(''));
    const roles = ['alter role postgres', 'create user dba superuser', 'create user app', 'create user reader'];
    const script = roles.map((role) => `${role} password '${PASSWORD}'`).join('\n');
    await run('sh', '-c', 'echo "$1" | postgres --single -D "$0" postgres', data, script);
  },
  start(server) {
    const outside = join(server.home, 'etc/postgresql.conf');
    return start(server, fs.existsSync(outside) ? `-c config_file=${outside}` : '');
  },
  async leave(server) {
    // Somebody who skips the procedure keeps Reknit's slots.
    expect(await run('postgres', '-D', server.data, '-C', 'max_slot_wal_keep_size')).toMatchObject({
      stdout: expect.stringMatching(/^\d/),
    });
    const { script } = stepsOf('Leaving Reknit').find(({ isAsPostgres }) => isAsPostgres)!;
    // The default directory of the socket belongs to the system.
    await run('sh', '-ec', script.replaceAll(DATA, server.data).replace('pg_ctl start', `$& -o "-k ''"`));
    const left =
      "select rolname from pg_roles where rolname ^@ 'reknit' union select slot_name from pg_replication_slots where slot_name ^@ 'reknit'";
    await expect.poll(() => sql(server, left)).toEqual([]);
    return () => run('pg_ctl', 'stop', '-D', server.data);
  },
  declare: () => ({ driver: 'postgres', settings: {} }),
  change: {
    name: 'shared_buffers',
    value: '20MB',
    read: async (server) => (await sql(server, 'show shared_buffers'))[0]?.shared_buffers,
  },
  pidOf: async ({ data }) => Number.parseInt(await fs.promises.readFile(join(data, 'postmaster.pid'), 'utf8'), 10),
};
