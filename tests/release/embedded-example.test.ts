// Runs examples/embedded-members as its README says, from the installed package.
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { installBuild, run, scratch } from '../scenarios/installed-package.js';
import { freePortBlock } from '../support/ports.js';

test('embedded members lose no order in a rolling restart, a lost disk, growth and a restore', { timeout: 900_000 }, async () => {
  const project = join(scratch, 'project');
  const example = join(project, 'embedded-members');
  await installBuild(project);
  cpSync(join(project, 'node_modules/reknit/examples/embedded-members'), example, { recursive: true });
  const output = await run(example, 'env', `FIRST_PORT=${await freePortBlock(15)}`, process.execPath, '--test');
  console.log(/\d+ orders were.*/.exec(output)?.[0]);
  expect(output).toMatch(/pass 6\n.*fail 0\n/);
});
