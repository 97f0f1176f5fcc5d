// Runs the smoke tests on the older versions of Node.js that are supported, whose binaries come from the npm registry. All other tests
// of the release run use the version that is shipped.
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { registryEnvironment } from '../../support/environment.js';
import { useBench } from '../../support/reknit-command.js';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
/** The last one loads modules through hooks, whose interface depends on the version. */
const FILES = ['tests/smoke', 'alone/demo', 'e2e/replaced-package'];
const run = promisify(execFile);

test.each(['20.19', '22', '24'])('the smoke tests pass on Node.js %s', async (version) => {
  const bench = useBench();
  const here = { cwd: bench.directory, env: registryEnvironment() };
  const packed = await run('npm', ['pack', '--silent', '--prefer-offline', `node-linux-${process.arch}@${version}`], here);
  await run('tar', ['-xzf', packed.stdout.trim(), 'package/bin/node'], here);
  const options = { cwd: ROOT, env: { ...process.env, PATH: `${bench.path('package/bin')}:${process.env.PATH}` } };
  expect((await run('node', ['--version'], options)).stdout).toContain(`v${version}.`);
  expect(
    (await run('node', ['node_modules/vitest/vitest.mjs', 'run', '--mode', 'affected', ...FILES], options)).stdout,
  ).toContain('passed');
});
