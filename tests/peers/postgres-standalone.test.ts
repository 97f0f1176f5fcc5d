// The configuration on which the data run without Reknit, on a real server.
import fs from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { resolveAccount } from '../../packages/drivers/linux/src/processes/accounts.js';
import { findBinaries } from '../../packages/drivers/postgres/src/tools.js';
import { call, eventually, isRoot, useServers } from '../support/postgres-servers.js';

const [db] = (await useServers()).instances;

test('a server of another user than postgres starts on it', async () => {
  db.account = resolveAccount(isRoot ? { user: 'nobody' } : {});
  await db.reopen().initialize(call);
  await db.start();
  await db.promote();
  await db.stop();
  const standalone = `${db.data}.reknit/standalone`;
  for (const name of fs.readdirSync(standalone)) fs.writeFileSync(join(db.data, name), fs.readFileSync(join(standalone, name)));
  db.spawn([join(findBinaries(undefined), 'postgres'), '-D', db.data]);
  await eventually(() => db.sql('select 1').then(Boolean, () => !db.isRunning)).toBe(true);
  expect(await db.sql('select pg_is_in_recovery()')).toEqual([false]);
  await db.stop();
});
