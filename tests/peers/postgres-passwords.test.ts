// The declared passwords on real servers.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as v from 'valibot';
import { beforeAll, expect, test } from 'vitest';
import { declaredPasswords } from '../../packages/drivers/databases/src/declared-passwords.js';
import { connectClient, findLogin } from '../../packages/drivers/postgres/src/client-command.js';
import { DATABASES } from '../../packages/drivers/postgres/src/database-fields.js';
import { sqlText } from '../../packages/drivers/postgres/src/names.js';
import { accountsOf } from '../../packages/drivers/postgres/src/passwords.js';
import { findBinaries } from '../../packages/drivers/postgres/src/tools.js';
import { matchesVerifier, newVerifier } from '../../packages/drivers/postgres/src/verifier.js';
import { ACCOUNT, call, eventually, type Instance, PASSWORDS, useServers } from '../support/postgres-servers.js';

const [a, b, c] = (await useServers()).instances;

/** It asks libpq, which the replicas and most apps use. */
function admits({ self }: Instance, user: string, password: string): boolean {
  const words = ['-Xw', '-h', self.address, '-p', `${self.port}`, '-U', user, '-c', 'select', 'postgres'];
  return spawnSync(join(findBinaries(undefined), 'psql'), words, { env: { PGPASSWORD: password } }).status === 0;
}

const declaredOn = ({ settings, env }: Instance) => declaredPasswords(accountsOf(settings), env);
const problemsOf = async (instance: Instance): Promise<string> => (await instance.inspect()).problems.join();
const passwordFileOf = ({ data }: Instance): string => readFileSync(`${data}.reknit/pgpass`, 'utf8');
const sender = (): Promise<string> => exec(a, '-c', "select pid from pg_stat_replication where state = 'streaming'");

/** Runs psql as `reknit exec` does. */
async function exec({ self, settings, env, directory: cwd }: Instance, ...words: readonly string[]): Promise<string> {
  const options = { cwd, env: { ...ACCOUNT.env, ...env }, ...(ACCOUNT.ids && { ids: ACCOUNT.ids }) };
  const to = { self, settings, launch: () => options };
  const inherited = { ...connectClient({ words, inherited: {} }, to).inherited, ...(await findLogin(to)) };
  const { stdout, stderr } = spawnSync('psql', ['-XwqAt', ...words], { cwd, env: inherited, ...ACCOUNT.ids, encoding: 'utf8' });
  return (stdout + stderr).trim();
}

beforeAll(async () => {
  for (const each of [a, b, c]) {
    each.env = { ...PASSWORDS, SHOP_PASSWORD: 'old shop', WIKI_PASSWORD: 'unused' };
    each.reopen({ databases: v.parse(DATABASES, ['shop', 'wiki']) });
  }
  // The path of its socket is too long for a client.
  b.reopen({ data: `var/${'long-'.repeat(20)}` });
  await a.driver.initialize(call);
  await a.start();
  await a.promote();
  await a.sql('create role trial login; create role wiki login');
  await a.driver.verifyWrite(a.self, call);
  await a.waitFor([]);
  await b.resync(a, 'clone');
  await c.resync(a, 'clone');
});

test.each([
  ['a ligature', 'o\ufb03ce'],
  ['a soft hyphen', 'pass\u00adword'],
  ['a space that NFKC keeps', 'pass\u1680word'],
  ['a wide letter beside an emoji', '\uff50ass\u{1f600}'],
  ['a wide digit after Hebrew', '\u05d0\u05d1\uff11'],
  ['nothing but a soft hyphen', '\u00ad'],
])('a password with %s is prepared as PostgreSQL does it', async (_, password) => {
  await a.sql(`alter role trial password ${sqlText(await newVerifier('trial', password))}`);
  expect(admits(a, 'trial', password)).toBe(true);
  await a.sql(`alter role trial password ${sqlText(password)}`);
  const [stored] = await a.sql("select rolpassword from pg_authid where rolname = 'trial'");
  expect(await matchesVerifier(`${stored}`, 'trial', password)).toBe(true);
  expect(await matchesVerifier(`${stored}`, 'trial', `${password}x`)).toBe(false);
});

test('a replication password is refused if the agent and libpq would send different ones', async () => {
  await expect(newVerifier('reknit_replication', '\uff50ass\u{1f600}')).rejects.toThrow('REPLICATION_PASSWORD has characters');
  for (const password of ['\uff50ass', 'pass\u{1f600}']) await newVerifier('reknit_replication', password);
});

test('changed passwords are reported on every instance, and the server keeps its own', async () => {
  await b.catchUp(a);
  expect(await problemsOf(a)).toBe('');
  const before = passwordFileOf(b);
  const changed = { POSTGRES_PASSWORD: `new ' super`, REPLICATION_PASSWORD: 'new:replication', SHOP_PASSWORD: 'new shop' };
  for (const each of [a, b]) {
    Object.assign(each.env, changed);
    expect(await problemsOf(each)).toMatch(/^POSTGRES_PASSWORD is not .*REPLICATION_.*SHOP_PASSWORD .*reknit passwords db --set/);
  }
  expect([admits(a, 'shop', 'old shop'), admits(a, 'shop', 'new shop')]).toEqual([true, false]);
  expect(passwordFileOf(b)).toBe(before);
});

test('exec gets in with a wrong password, and what it creates belongs to postgres', async () => {
  const created = ['-c', 'create table notes ()', '-c', 'reset role', '-c', 'create table more ()'];
  expect(await exec(a, ...created, '-c', "select distinct tableowner from pg_tables where schemaname = 'public'")).toBe(
    'postgres',
  );
  await eventually(() => b.inspect().then(() => exec(b, '-c', 'select current_user, pg_is_in_recovery()'))).toBe('postgres|t');
});

test('a set is refused on a replica, and changes nothing if one password is missing', async () => {
  await expect(b.driver.passwords.set(declaredOn(b), call)).rejects.toThrow('not the primary');
  const lacking = declaredPasswords(accountsOf(a.settings), { ...a.env, SHOP_PASSWORD: '' });
  await expect(a.driver.passwords.set(lacking, call)).rejects.toThrow('SHOP_PASSWORD is not set');
  expect(admits(a, 'postgres', PASSWORDS.POSTGRES_PASSWORD)).toBe(true);
});

test('a set replaces all passwords, gives none to a role without one, and leaves no trace in the log', async () => {
  await a.sql("alter system set log_statement = 'all'");
  await a.sql('select pg_reload_conf()');
  const from = a.log.length;
  await a.driver.passwords.set(declaredOn(a), call);
  await eventually(() => problemsOf(b)).toBe('');
  expect([admits(b, 'shop', 'old shop'), admits(b, 'shop', 'new shop')]).toEqual([false, true]);
  expect(admits(a, 'wiki', 'unused')).toBe(false);
  const { users } = await a.driver.passwords.compare(declaredOn(a), call);
  expect(users.map(({ state }) => state)).toEqual(['in-force', 'in-force', 'in-force', 'none']);
  expect(a.log.slice(from)).not.toMatch(/alter role|SCRAM-SHA-256\$/);
  expect(await exec(a, '-c', 'select session_user')).toBe('postgres');
});

test('a replica that streams during a set reconnects by itself with the new password', async () => {
  expect(passwordFileOf(b)).toBe('*:*:*:reknit_replication:new\\:replication\n');
  const before = await sender();
  expect(await exec(a, '-c', `select pg_terminate_backend(${before})`)).toBe('t');
  await eventually(sender).toSatisfy((pid) => /^\d+$/.test(pid) && pid !== before);
  await b.stop();
  await b.catchUp(a);
});

test('a replica that was down during a set has the new password before it connects', async () => {
  c.env = a.env;
  await c.catchUp(a);
  expect(passwordFileOf(c)).toBe(passwordFileOf(b));
  expect(a.log).not.toContain('authentication failed for user "reknit_replication"');
});
