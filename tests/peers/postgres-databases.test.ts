// The databases and owners that `databases:` declares, on a real server.
import { createRequire } from 'node:module';
import * as v from 'valibot';
import { beforeAll, expect, test } from 'vitest';
import { DATABASES } from '../../packages/drivers/postgres/src/database-fields.js';
import { postgresKind } from '../../packages/drivers/postgres/src/kind.js';
import { ACCOUNT, call, PASSWORDS, type SqlClient, useServers } from '../support/postgres-servers.js';

const { Client } = createRequire(import.meta.url)('pg') as { Client: new (options: object) => SqlClient };

const PASSWORD = `it's \\ "odd" ü`;
const [db, replica] = (await useServers()).instances;

const declare = (databases: unknown) => db.reopen({ databases: v.parse(DATABASES, databases) });
const write = (): Promise<void> => db.driver.verifyWrite(db.self, call);
const problems = async (): Promise<string> =>
  (await db.inspect()).problems.filter((each) => each.includes('declared database')).join();
const owners = (): Promise<readonly unknown[]> =>
  db.sql("select datname || ':' || datdba::regrole from pg_database where datname !~ '^(postgres|template)' order by 1");

async function asOwner(user: string, database: string, text: string): Promise<unknown> {
  const client = new Client({ host: '127.0.0.1', port: db.self.port, user, password: PASSWORD, database });
  await client.connect();
  return (await client.query(text).finally(() => client.end())).rows;
}

/** Changes the declaration under an open driver, as a rollout does. */
function reload(databases: unknown): Promise<unknown> {
  const previous = { ...db.settings };
  Object.assign(db.settings, { databases: v.parse(DATABASES, databases) });
  expect(postgresKind.replication.costOf!(previous, db.settings)).toBe('reload');
  return db.driver.reload!(previous, call);
}

beforeAll(async () => {
  db.env = { ...PASSWORDS, SHOP_PASSWORD: PASSWORD, SECRET: PASSWORD };
  await declare(['shop']).initialize(call);
  await db.start();
  await db.promote();
});

test('a declared database exists when the first write has passed, and its owner can use it', async () => {
  await write();
  await asOwner('shop', 'shop', 'create table orders as select 1 as id');
  expect(await db.sql("select rolsuper or rolcreatedb from pg_roles where rolname = 'shop'")).toEqual([false]);
});

test('a change creates what is missing, and neither drops nor alters what exists', async () => {
  db.env.SHOP_PASSWORD = 'another one';
  const app = { owner: 'my-App', passwordVariable: 'SECRET' };
  expect(await reload({ shop: app, 'Wiki-2': app, archive: { owner: 'shop' } })).toBe('done');
  expect(await reload([])).toBe('done');
  expect((await owners()).toSorted()).toEqual(['Wiki-2:"my-App"', 'archive:shop', 'shop:shop']);
  expect(await asOwner('shop', 'shop', 'select id from orders')).toEqual([{ id: 1 }]);
  await asOwner('my-App', 'Wiki-2', 'create table pages ()');
});

test('the owner of another database cannot connect until that is granted', async () => {
  await expect(asOwner('shop', 'Wiki-2', 'select')).rejects.toThrow('permission denied for database');
  await db.sql('grant connect on database "Wiki-2" to shop');
  await asOwner('shop', 'Wiki-2', 'select');
});

test('a database that is dropped while the server runs is reported, and not replaced by an empty one', async () => {
  declare({ archive: { owner: 'shop' } });
  await write();
  await db.sql('drop database archive with (force)');
  await write();
  expect(await problems()).toContain('archive no longer exists');
  expect(await owners()).not.toContain('archive:shop');
});

test('a dropped database stays missing under a new agent, after a restart, and after its entry has left and returned', async () => {
  declare({ archive: { owner: 'shop' } });
  await write();
  await db.stop();
  await db.start();
  await db.promote();
  await write();
  await reload([]);
  await reload({ archive: { owner: 'shop' }, news_of_2027: { owner: 'shop' } });
  expect(await owners()).toContain('news_of_2027:shop');
  expect(await owners()).not.toContain('archive:shop');
  expect(await problems()).toMatch(
    /archive no longer exists.*--component db --to TIME --into DIR.*createdb --owner shop archive/,
  );
  await db.sql('create database archive owner shop');
  expect(await problems()).toBe('');
});

test('a failure to create one is reported and tried again, while writes pass', async () => {
  declare(['mail']);
  const options = { cwd: db.directory, env: db.env, ...(ACCOUNT.ids && { ids: ACCOUNT.ids }) };
  expect(() => postgresKind.replication.requireRunnable!(db.settings, options)).toThrow('MAIL_PASSWORD is not set');
  await write();
  expect(await problems()).toMatch(/mail cannot be created.*MAIL_PASSWORD/);
  await expect(reload(['mail', 'news'])).rejects.toThrow('MAIL_PASSWORD');
  db.env.MAIL_PASSWORD = db.env.NEWS_PASSWORD = PASSWORD;
  expect(await problems()).toBe('');
  expect(await owners()).toEqual(expect.arrayContaining(['mail:mail', 'news:news']));
});

test('a promoted replica does not create a dropped database, even one that Reknit had only found', async () => {
  await db.sql('create database found');
  await reload({ found: { owner: 'postgres' } });
  await db.sql('drop database found');
  await db.waitFor([]);
  replica.reopen({ databases: db.settings.databases });
  await replica.resync(db, 'clone');
  await replica.catchUp(db);
  await db.stop();
  await replica.promote();
  await replica.driver.verifyWrite(replica.self, call);
  expect(await replica.sql("select 1 from pg_database where datname = 'found'")).toEqual([]);
  expect((await replica.inspect()).problems.join()).toContain('found no longer exists');
});

test.each([
  [['a"b'], 'expected a name'],
  [['template1'], 'uses this name'],
  [['pg_app'], 'no role can be named'],
  [{ shop: { owner: 'reknit_agent' } }, 'uses this name'],
  [{ shop: { password: 'x' } }, 'expected a map with owner'],
  [{ a: { owner: 'app' }, b: { owner: 'app', passwordVariable: 'OTHER' } }, 'two passwords'],
  ['shop', 'expected a list'],
])('%j is refused', (databases, message) => {
  expect(() => v.parse(DATABASES, databases)).toThrow(message);
});
