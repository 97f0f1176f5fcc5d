// The commands that an operator runs beside a database.
import { launchBeside } from '@reknit/programs';
import { createNodeDisk } from '@reknit/runtime/node';
import { expect, test } from 'vitest';
import { parseReknitFile } from '../../src/components.js';

function beside(fields: string, name: string, line: string, inherited: NodeJS.ProcessEnv = {}) {
  const read = parseReknitFile(
    `components: { db: { data: "db-\${instance}", ports: 7000, instances: 2, ${fields} } }`,
    '/srv/shop',
  );
  if (!read.ok) throw new Error(JSON.stringify(read.problems));
  const command = { words: line.split(' '), inherited };
  return launchBeside(read.file.components[0]!, name, { disk: createNodeDisk(), directory: '/srv/shop/.reknit', command });
}

test("psql is sent to the instance as the superuser, and not to the server of the operator's shell", () => {
  const shell = { PGHOST: 'other', PGHOSTADDR: '192.0.2.1', PGSERVICE: 'other', PAGER: 'less' };
  const { env } = beside('driver: postgres, env: { POSTGRES_PASSWORD: secret }', 'db-2', 'psql', shell);
  expect(env).toMatchObject({ PGHOST: '127.0.0.1', PGPORT: '7001', PGUSER: 'postgres', PGPASSWORD: 'secret', PAGER: 'less' });
  expect([env.PGHOSTADDR, env.PGSERVICE]).toEqual([undefined, undefined]);
});

test.each([
  ['databases: [shop]', 'shop'],
  ['databases: [shop, blog]', 'postgres'],
  ['databases: [shop], env: { PGDATABASE: own }', 'own'],
])('with  %s  psql opens the database %s', (fields, database) => {
  expect(beside(`driver: postgres, ${fields}`, 'db', 'psql').env.PGDATABASE).toBe(database);
});

test.each([
  ['redis-cli -n 1 ping', 'redis-cli -h 127.0.0.1 -p 7001 -n 1 ping'],
  ['bin/valkey-cli', 'bin/valkey-cli -h 127.0.0.1 -p 7001'],
  ['ls -l', 'ls -l'],
])('beside Redis,  %s  runs as  %s  with the password in its environment', (typed, run) => {
  const { words, env } = beside('driver: redis, env: { REDIS_PASSWORD: secret }', 'db-2', typed);
  expect([words.join(' '), env.REDISCLI_AUTH]).toEqual([run, 'secret']);
});
