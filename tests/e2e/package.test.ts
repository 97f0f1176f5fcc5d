// The shortest way from the build to a running package. install.test.ts begins with a clone, and checks the package in detail.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createClient } from '@reknit/client';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { FIRST_ANSWER, IMPORT, install, ROOT, run, scratch } from '../scenarios/installed-package.js';
import { freePortBlock } from '../support/ports.js';

const project = join(scratch, 'project');

/** `npm pack` rewrites package.json for a moment, which would disturb the other tests. So it runs in a copy. */
beforeAll(async () => {
  const copy = join(scratch, 'checkout');
  const listing = execFileSync('git', ['ls-files', '--cached', '--others', '--exclude-standard'], { cwd: ROOT });
  const built = readdirSync(join(ROOT, 'packages')).flatMap((name) => [`packages/${name}/dist`, `packages/${name}/node_modules`]);
  const paths = [...`${listing}`.trimEnd().split('\n'), ...built, 'node_modules'].filter((path) => existsSync(join(ROOT, path)));
  mkdirSync(copy);
  // This format keeps the exact times of the files, by which the build knows that it is current.
  const words = ['-o', 'pipefail', '-c', 'tar -c --format=posix -T - | tar -xC "$0"', copy];
  execFileSync('bash', words, { cwd: ROOT, input: paths.join('\n') });
  await install(project, '--ignore-scripts', join(copy, (await run(copy, 'npm', 'pack', '--silent')).trim()));
}, 900_000);

test('the installed library starts a member', async () => {
  writeFileSync(join(project, 'first.mjs'), IMPORT + FIRST_ANSWER);
  expect(JSON.parse(await run(project, process.execPath, 'first.mjs'))).toMatchObject({ keys: 1 });
});

test('the installed command starts a supervised member, which keeps a write', async () => {
  const reknit = (...words: string[]) => run(project, join(project, 'node_modules/.bin/reknit'), ...words);
  const port = await freePortBlock();
  await reknit('up', '--detach', '--nodes', '1', '--client-port', `${port}`);
  onTestFinished(async () => void (await reknit('down')));
  await using client = createClient({ endpoints: `127.0.0.1:${port}`, timeoutMs: 120_000 });
  await client.put('greeting', 'hello');
  expect(await client.get('greeting')).toBe('hello');
  expect(JSON.parse(await reknit('status', '--json'))).toMatchObject({ health: 'healthy' });
});
