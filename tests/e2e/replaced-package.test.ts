// `npm install` of another version removes the modules that a running agent has not loaded yet.
import { cpSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import { bundleStandalone } from '../../scripts/package/code.mjs';
import { test } from '../support/apply-site.js';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

test('an agent whose package was replaced says so, and still serves its dashboard and its metrics', async ({ site }) => {
  await bundleStandalone(ROOT, site.path('reknit'));
  cpSync(join(ROOT, 'package.json'), site.path('reknit/package.json'));
  symlinkSync(join(ROOT, 'node_modules'), site.path('reknit/node_modules'));
  const code = 'reknit/dist/package';
  site.declare({ web: site.web('v1') });
  await site.startScript(site.path(code, 'main.js'), 'up', '-f', 'reknit.yaml').said(/Ctrl-C stops/);
  for (const name of readdirSync(site.path(code))) if (name.endsWith('.js')) rmSync(site.path(code, name));
  site.write(`${code}/main.js`, '// Another version.');

  const { dashboardUrl, metricsUrl } = JSON.parse(site.read('.reknit/agent/agent.json'));
  expect((await fetch(dashboardUrl)).status).toBe(200);
  expect(await (await fetch(metricsUrl)).text()).toContain('reknit_');
  await expect
    .poll(() => site.command('status'))
    .toMatchObject({ code: 1, output: expect.stringContaining('another version of Reknit') });
});
