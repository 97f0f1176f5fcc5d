// The declared passwords on real servers.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { sqlText } from '../../packages/drivers/src/postgres/names.js';
import { findBinaries } from '../../packages/drivers/src/postgres/tools.js';
import { matchesVerifier, newVerifier } from '../../packages/drivers/src/postgres/verifier.js';
import { call, type Instance, useServers } from '../support/postgres-servers.js';

const [a] = (await useServers()).instances;

/** It asks libpq, which the replicas and most apps use. */
function admits({ self }: Instance, user: string, password: string): boolean {
  const words = ['-Xw', '-h', self.address, '-p', `${self.port}`, '-U', user, '-c', 'select', 'postgres'];
  return spawnSync(join(findBinaries(undefined), 'psql'), words, { env: { PGPASSWORD: password } }).status === 0;
}

beforeAll(async () => {
  await a.driver.initialize(call);
  await a.start();
  await a.promote();
  await a.sql('create role trial login');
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
