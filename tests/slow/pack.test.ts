// Two builds of one checkout may pack at the same time.
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../support/scratch.js';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const ENTRIES = [
  'host/dist/member/index.js',
  'host/dist/agent/index.js',
  'operations/dist/dashboard/server.js',
  'cli/dist/print-error.js',
  'cli/dist/program.js',
  'cli/dist/tasks.js',
];

/** Runs a whole second build between the first one's writing of a file and its renaming. */
const INTERLEAVE = `
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
const { renameSync } = fs;
let isFirst = true;
fs.renameSync = (...paths) => {
  if (isFirst) process.stdout.write(execFileSync(process.execPath, ['scripts/pack.mjs']) + 'interleaved');
  isFirst = false;
  renameSync(...paths);
};
syncBuiltinESMExports();`;

test('a second build in the middle of the first takes no file away from it, and leaves every bundle whole', async () => {
  const home = scratchDirectory();
  const write = (path: string, text: string): void => {
    mkdirSync(join(home, path, '..'), { recursive: true });
    writeFileSync(join(home, path), text);
  };
  for (const path of [
    'scripts/pack.mjs',
    'scripts/package/lazy-http.mjs',
    'packages/cli/dist/packed.js',
    'packages/cli/bin/package-folders.mjs',
  ])
    cpSync(join(ROOT, path), join(home, path));
  symlinkSync(join(ROOT, 'node_modules'), join(home, 'node_modules'));
  write('package.json', '{ "type": "module" }');
  write('interleave.mjs', INTERLEAVE);
  for (const entry of ENTRIES) write(`packages/${entry}`, `console.log('${entry}');`);

  const { stdout } = await promisify(execFile)(process.execPath, ['--import=./interleave.mjs', 'scripts/pack.mjs'], {
    cwd: home,
  });
  expect(stdout).toBe('interleaved');
  const packed = join(home, 'packages/cli/dist/packed');
  expect(readdirSync(packed)).toEqual([
    'agent.js',
    'dashboard.js',
    'error.js',
    'member.js',
    'program.js',
    'stamp.json',
    'tasks.js',
  ]);
  expect(readFileSync(join(packed, 'member.js'), 'utf8')).toContain(ENTRIES[0]);
});
