// What a restore gives, and what a trial says, on a used server of each version. Each test continues where the last one has ended.
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { BackedUp, backupOf, failure } from '../support/postgres-backup.js';
import { ACCOUNT, call, PASSWORDS } from '../support/postgres-servers.js';

describe.each([13, 15, 18])('PostgreSQL %i', async (major) => {
  const db = await BackedUp.use();
  const { primary, spare } = db;
  const inData = (name: string): string => join(primary.data, name);
  const psql = (...statements: readonly string[]): string =>
    execFileSync('psql', ['-XAtq', '--set=ON_ERROR_STOP=1', '-h', '127.0.0.1', '-p', `${primary.self.port}`, '-U', 'postgres'], {
      input: statements.map((each) => (each.startsWith('\\') ? each : `${each};`)).join('\n'),
      env: { ...process.env, PGPASSWORD: PASSWORDS.POSTGRES_PASSWORD },
      encoding: 'utf8',
    }).trim();
  const NOW = 'select extract(epoch from clock_timestamp()) * 1000';
  const stage = (to: number | undefined, allowUnusable = false) =>
    db.backup.restore({ to, allowUnusable, target: { generation: Date.now() } }, call);
  const writeFile = (name: string, text: string): void =>
    void execFileSync('sh', ['-c', 'mkdir -p "$0" && printf %s "$2" >"$1"', dirname(inData(name)), inData(name), text], {
      ...ACCOUNT.ids,
      cwd: '/',
    });

  beforeAll(async () => {
    for (const each of [primary, db.other, spare]) {
      each.reopen({ settings: { ...each.settings.settings, max_prepared_transactions: 2 } });
      if (major === 15) continue;
      each.env.PATH = `/opt/reknit-pgbackrest/bin:${process.env.PATH}`;
      each.reopen({ bin: `/opt/reknit-postgres-${major}/bin` });
    }
    db.declare();
    await db.found();
    writeFile('conf.d/old.conf', 'random_page_cost = 3');
    writeFile('tls/server.crt', 'expired');
    writeFile('removed.key', 'leaked');
    fs.appendFileSync(inData('postgresql.conf'), "\ninclude_dir = 'conf.d'\nssl_cert_file = 'tls/server.crt'\n");
    await db.backUp();
  });

  test('a restore ends with the last commit before the microsecond, also if that spans two segments', async () => {
    expect(await db.rowsAt((await db.survey()).ranges[0]!.from)).toBe('');
    const padding = (bytes: string): string => `select from pg_logical_emit_message(false, 'p', repeat('x', (${bytes})::int))`;
    const position = 'pg_walfile_name_offset(pg_current_wal_insert_lsn())';
    // With many new tables, the commit record is larger than the rest of its segment.
    const [before, after, at] = psql(
      'begin',
      'insert into t default values',
      "do $$ begin for n in 1..200 loop execute format('create table t%s (a int, b int)', n); end loop; end $$",
      'select from pg_switch_wal()',
      padding('2 ^ 20 - 8000'),
      `select file_name from ${position}`,
      'commit',
      `select file_name from ${position}`,
      NOW,
      padding('3 * 2 ^ 20'),
      'insert into t default values',
    ).split(/\n+/);
    expect(after).not.toBe(before);
    const close = Number(psql('insert into t default values', NOW, 'insert into t default values'));
    await db.expectStored();
    expect([await db.rowsAt(Number(at)), await db.rowsAt(close)]).toEqual(['1', '1\n2\n3']);
  });

  test('a dropped database and a prepared transaction come back, under the configuration of today', async () => {
    psql('create database shop', '\\connect shop', 'create table orders as select 7');
    const at = Number(
      psql('begin', "prepare transaction 'before'", NOW, 'begin', "prepare transaction 'after'", 'drop database shop'),
    );
    writeFile('conf.d/new.conf', 'seq_page_cost = 2');
    writeFile('rules/banned', 'contractor');
    writeFile('tls/server.crt', 'renewed');
    for (const name of ['conf.d/old.conf', 'removed.key']) fs.rmSync(inData(name));
    await db.expectStored();
    const { dataset } = await stage(at);
    writeFile('pg_hba.conf', `host all @rules/banned all reject\n${fs.readFileSync(inData('pg_hba.conf'))}`);
    await primary.stopObserved();
    await primary.driver.installRestored!(dataset, call);
    await db.restart();
    expect(psql('select gid from pg_prepared_xacts', '\\connect shop', 'table orders')).toBe('before\n7');
    expect(psql('show seq_page_cost', 'show random_page_cost')).toBe('2\n4');
    expect(psql("select auth_method from pg_hba_file_rules where user_name = '{contractor}'")).toBe('reject');
    expect([fs.readFileSync(inData('tls/server.crt'), 'utf8'), fs.existsSync(inData('removed.key'))]).toEqual(['renewed', false]);
    psql("commit prepared 'before'");
    await db.backup.discard('replaced', call);
  });

  test("a restore over another database takes the backup's configuration", async () => {
    await db.expectStored();
    await spare.driver.initialize(call);
    const { dataset } = await backupOf(spare).restore({ target: { generation: Date.now() } }, call);
    await spare.driver.installRestored!(dataset, call);
    expect(fs.readFileSync(join(spare.data, 'tls/server.crt'), 'utf8')).toBe('expired');
    await backupOf(spare).discard('replaced', call);
    fs.rmSync(spare.data, { recursive: true });
  });

  test('a database that takes no connection stops the restore, unless it is invalid today too', async () => {
    const change = (what: string): number => Number(psql(`update pg_database set ${what} where datname = 'shop'`, NOW));
    const [withoutLocale, invalid] = [change("datctype = 'xx_XX'"), change('datconnlimit = -2')];
    await db.expectStored();
    await expect(stage(withoutLocale)).rejects.toThrow(/shop takes no connection .*locale.* --allow-unusable/);
    expect(fs.existsSync(`${primary.data}.reknit-restored`)).toBe(false);
    expect((await stage(invalid)).warnings).toEqual([expect.stringContaining('DROP DATABASE had begun')]);
    change('datconnlimit = -1');
    await expect(db.verify()).rejects.toThrow(/shop cannot be checked on this host .*locale/);
    psql('drop database shop');
    await expect(stage(invalid)).rejects.toThrow('DROP DATABASE had begun');
    expect((await stage(invalid, true)).warnings).toHaveLength(1);
    await db.backup.discard('scratch', call);
  });

  test("the database's own settings neither fail a trial nor run in it", async () => {
    const name = '"it\'s a=b"';
    const ran = join(primary.makeDirectory('marks'), 'ran');
    const settings = ['role = shop_owner', "search_path = ''", 'statement_timeout = 1', "session_preload_libraries = 'absent'"];
    psql(
      'create role shop_owner',
      `create database ${name} owner shop_owner`,
      ...settings.map((each) => `alter database ${name} set ${each}`),
      `alter system set recovery_end_command = 'touch ${ran}'`,
      'alter system set ignore_system_indexes = on',
      "create function refuse() returns event_trigger language plpgsql as $$ begin raise 'frozen'; end $$",
      "create event trigger frozen on ddl_command_start when tag in ('create extension') execute function refuse()",
      'alter event trigger frozen enable always',
      ...['begin', 'lock table t1', "prepare transaction 'locks'"],
    );
    await db.backUp();
    db.declare({
      verifyQuery: "select current_setting('ignore_system_indexes') = 'off', current_setting('max_worker_processes') = '0'",
    });
    await db.verify();
    expect(fs.existsSync(ran)).toBe(false);
    psql("rollback prepared 'locks'", 'alter system reset all', `drop database ${name}`);
  });

  test('replication origins beyond the limit of the backup are recovered', async () => {
    const limit = major >= 18 ? 'max_active_replication_origins' : 'max_replication_slots';
    psql(`alter system set ${limit} = 30`);
    await db.restart();
    psql(
      ...["create('o' || n)", "advance('o' || n, '0/1')"].map(
        (each) => `select pg_replication_origin_${each} from generate_series(1, 25) n`,
      ),
    );
    const { rows } = await db.write();
    await db.verify();
    expect(await db.rowsAt(undefined)).toBe(rows);
    await expect(backupOf(spare).restore({ target: { generation: 1 } }, call)).rejects.toThrow(
      `25 replication origins, and ${limit}`,
    );
    await db.backUp();
  });

  test.runIf(major === 15).each([
    ['select true, false', 'false in column 2'],
    ['select n > 1 from generate_series(1, 50000) n', 'false'],
    ['select true, null > 1', 'null'],
    ['\\timing on\nselect true as f; select 1 where false; select true', 'nothing for a statement'],
  ])('the query "%s" fails a trial', async (verifyQuery, result) => {
    db.declare({ verifyQuery });
    await expect(db.verify()).rejects.toMatchObject(failure('bad-setting', `it returns ${result}`));
  });

  test.runIf(major > 13)('an index out of order is damage, and one that cannot be checked is not', async () => {
    const compare = (body: string): string =>
      `create or replace function compare(a int, b int) returns int immutable language sql as 'select ${body}'`;
    db.declare({ verifyQuery: undefined });
    psql(
      compare('a - b'),
      'create operator class by_function for type int using btree as operator 1 <, operator 3 =, function 1 compare(int, int)',
      'create index fragile on t (id by_function)',
      compare('b - a'),
    );
    await expect(db.verify()).rejects.toMatchObject(failure('damaged', 'fragile'));
    psql(compare('a / 0'));
    const error = await db.verify().catch((thrown) => thrown);
    expect([error.fault, error.message]).toEqual([undefined, expect.stringMatching(/pg_amcheck cannot run.*division by zero/)]);
    psql('drop index fragile');
  });

  test('a backup with a bad page is named and never verified, and the last clean one stays and restores', async () => {
    db.declare({ verifyQuery: undefined });
    const file = psql('create table rotting as select 7', 'vacuum freeze rotting', "select pg_relation_filepath('rotting')");
    const clean = await db.backUp('full');
    fs.writeFileSync(inData(file), fs.readFileSync(inData(file)).fill(0x5a, 4000, 4064));
    const flagged = await db.backUp('full');
    await expect(db.verify()).rejects.toMatchObject(failure('damaged', `wrong checksum.* ${file}`));
    await db.backup.expire({ before: Date.now(), verified: flagged }, call);
    expect((await db.survey()).backups.slice(-2)).toMatchObject([{ id: clean, damage: undefined }, { id: flagged }]);
    await db.restoreInPlace(undefined);
    expect(psql('table rotting')).toBe('7');
    expect(await db.backUp()).toBe(await db.verify());
  });
});
