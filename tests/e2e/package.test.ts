// The shortest way from the build to a running package. install.test.ts begins with a clone, and checks the package in detail.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createClient } from '@reknit/client';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { FIRST_ANSWER, IMPORT, installBuild, run, scratch } from '../scenarios/installed-package.js';
import { freePortBlock } from '../support/ports.js';

const project = join(scratch, 'project');

beforeAll(() => installBuild(project), 900_000);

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
