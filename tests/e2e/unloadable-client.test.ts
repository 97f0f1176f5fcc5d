// The agent loads the client of a database at its first use, from a file of its own.
import { cpSync, readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { bundleStandalone } from '../../scripts/package/code.mjs';
import { DATA, openSite, PATIENCE } from '../support/postgres-example.js';
import { COMMAND_PACE, killQuietly } from '../support/reknit-command.js';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const CODE = 'reknit/dist/package';

test('status names a client whose file is empty, and the advised cure brings the database up', async () => {
  const { site, command, declare, condition } = await openSite();
  await bundleStandalone(ROOT, site.path('reknit'));
  cpSync(join(ROOT, 'package.json'), site.path('reknit/package.json'));
  symlinkSync(join(ROOT, 'node_modules'), site.path('reknit/node_modules'));
  const chunks = readdirSync(site.path(CODE)).flatMap((name) => (name.endsWith('.js') ? [`${CODE}/${name}`] : []));
  const chunk = chunks.find((path) => site.read(path).includes('Client has already been connected'))!;
  const whole = site.read(chunk);
  site.write(chunk, '');
  declare();
  site.startScript(site.path(CODE, 'main.js'), 'up', '-f', 'reknit.yaml');

  const status = async (): Promise<string> => (await command('status', ...DATA)).output.replace(/\s+/g, ' ');
  await expect.poll(status, COMMAND_PACE).toContain('cannot load its client for PostgreSQL');
  site.write(chunk, whole);
  killQuietly(Number(/kill -9 (\d+)/.exec(await status())![1]));
  await expect.poll(condition, PATIENCE).toMatchObject({ state: 'ok' });
  expect(await status()).not.toContain('cannot load');
});
