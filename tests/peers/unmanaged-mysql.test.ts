// What a probe with a login finds in a real MariaDB. MYSQL_BIN names the folder of MySQL's programs, to try that instead.
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { createConnection } from 'mysql2/promise';
import { expect, onTestFinished, test, vi } from 'vitest';
import { testAuthority } from '../support/certificates.js';
import { freePorts } from '../support/ports.js';
import { scratchDirectory } from '../support/scratch.js';
import { fileWith, PASSWORD, probeAt, serve } from '../support/unmanaged-servers.js';

const { MYSQL_BIN } = process.env;
const isMariadb = MYSQL_BIN === undefined;
const SERVER = isMariadb ? '/usr/sbin/mariadbd' : `${MYSQL_BIN}/mysqld`;

async function server(id: number, more: readonly string[] = []) {
  const [directory, [port]] = [scratchDirectory(), await freePorts(1)];
  const socketPath = join(directory, 'socket');
  const small = isMariadb ? ['--innodb-log-file-size=4M'] : ['--innodb-redo-log-capacity=8M', '--mysqlx=off'];
  const options = ['--no-defaults', `--user=${userInfo().username}`, `--datadir=${directory}/data`, ...small];
  if (isMariadb) execFileSync('mariadb-install-db', [...options, '--skip-test-db', '--auth-root-authentication-method=normal']);
  else execFileSync(SERVER, [...options, '--initialize-insecure'], { stdio: 'ignore' });
  const listen = ['--bind-address=127.0.0.1', `--port=${port}`, `--socket=${socketPath}`];
  const { stop } = serve([SERVER, ...options, ...listen, `--server-id=${id}`, '--log-bin=log', ...more]);
  const session = async () => {
    const open = () => createConnection({ socketPath, user: 'root', multipleStatements: true });
    const connection = await vi.waitFor(open, { timeout: 120_000, interval: 200 });
    connection.on('error', () => undefined);
    onTestFinished(() => connection.destroy());
    return connection;
  };
  const admin = await session();
  await admin.query('set sql_log_bin = 0; create user reknit identified by ?', [PASSWORD]);
  return { port, socketPath, stop, session, admin, probe: probeAt('mysql', `127.0.0.1:${port}`) };
}

test.runIf(existsSync(SERVER))(
  'a probe tells wrong settings, refused writes, broken replication and who holds a lock',
  async () => {
    const authority = await testAuthority(scratchDirectory());
    const { certFile, keyFile } = await authority.issue('db', { hosts: ['db.test', '127.0.0.1'] });
    const [a, b] = [await server(1, [`--ssl-cert=${certFile}`, `--ssl-key=${keyFile}`]), await server(2, ['--read-only'])];
    expect(await a.probe.ask({ password: fileWith('wrong-sesame') })).toMatch(
      /^good: its probe cannot log in as reknit .*\(using password: YES\)\);/,
    );
    if (isMariadb) {
      await a.admin.query("install soname 'auth_ed25519'; create user curve identified via ed25519 using password(?)", [
        PASSWORD,
      ]);
      expect(await a.probe.ask({ user: 'curve' })).toContain('(the method ed25519 is not supported)');
    }
    const grant = /^good: .* lacks a privilege; run {2}(GRANT PROCESS.*)/.exec(await a.probe.ask())?.[1];
    for (const { admin } of [a, b]) await admin.query(grant!);
    const counters = async () => (await a.admin.query("show global status like 'Aborted_c%'"))[0];
    const before = await counters();
    expect([await a.probe.ask(), await a.probe.ask({ address: a.socketPath })]).toEqual(['good', 'good']);
    expect(await a.probe.ask({ tls: { ca: authority.caFile, serverName: 'db.test' } })).toBe('good');
    expect(await a.probe.ask({ tls: { ca: authority.caFile } })).toBe('good');
    expect(await counters()).toEqual(before);
    expect(await a.probe.ask({ tls: { ca: authority.caFile, serverName: 'other.test' } })).toMatch(
      /^good: .*cannot complete a login/,
    );
    expect(await b.probe.ask()).toBe('good: it takes no writes, because read_only is on');

    await a.admin.query("create user copier identified by 'copy'; grant replication slave on *.* to copier");
    const source = `master_host = '127.0.0.1', master_port = ${a.port}, master_user = 'copier', master_password = 'copy'`;
    const change = isMariadb
      ? `master to ${source}`
      : `replication source to ${source.replaceAll('master', 'source')}, source_ssl = 1`;
    await b.admin.query(`change ${change}`);
    expect(await b.probe.ask()).toMatch(/^good: its replication does not run: it was stopped/);
    await b.admin.query('start replica');
    await b.probe.eventually({ role: 'replica' }).toBe('good');
    await a.probe.eventually({ replicas: 1 }).toBe('good');
    await a.admin.query('set sql_log_bin = 1; create database shop; create table shop.users (name varchar(20) primary key)');
    await vi.waitFor(() => b.admin.query("insert into shop.users values ('private')"), { timeout: 60_000 });
    await a.admin.query("insert into shop.users values ('private')");
    await b.probe.eventually().toMatch(/^good: its replication does not run: its SQL thread has error 1062 (?!.*private)/);
    await b.admin.query('stop replica; delete from shop.users; start replica');
    await b.probe.eventually().toBe('good');
    await vi.waitFor(async () => expect((await b.admin.query('delete from shop.users'))[0]).toMatchObject({ affectedRows: 1 }), {
      timeout: 60_000,
    });
    await a.admin.query("set binlog_format = row; delete from shop.users; insert into shop.users values ('private')");
    await b.probe.eventually().toMatch(/error 1032 .*Can't find record in …/);

    if (!isMariadb) await a.admin.query('grant select on performance_schema.* to reknit');
    const [holder, waiter, migration] = [await a.session(), await a.session(), await a.session()];
    await holder.query('begin; select * from shop.users for update');
    waiter.query('delete from shop.users where name = "private"').catch(() => undefined);
    const polled = expect.poll(a.probe.sessions, { interval: 600, timeout: 40_000 });
    const blocked = { id: waiter.threadId, blockedBy: [holder.threadId], statement: 'delete from shop.users where name = …' };
    await polled.toContainEqual(expect.objectContaining(blocked));
    await polled.toContainEqual(expect.objectContaining({ id: holder.threadId, state: 'idle in transaction' }));
    migration.query('alter table shop.users add age int').catch(() => undefined);
    const blockedBy = isMariadb ? [] : expect.arrayContaining([holder.threadId]);
    await polled.toContainEqual(expect.objectContaining({ id: migration.threadId, awaitsLock: true, blockedBy }));

    await a.stop();
    expect(await a.probe.ask()).toBe('refused');
  },
  400_000,
);
