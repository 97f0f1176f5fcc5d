import { pbkdf2 } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { readFile, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createWorld } from '@reknit/runtime/simulated';
import { expect, onTestFinished, test } from 'vitest';
import { VirtualTime } from './truth/virtual/time.js';

test.each([
  ['readFile', () => readFile(import.meta.filename)],
  ['writeFile', (path: string) => writeFile(path, 'key')],
  ['stat', () => stat(import.meta.filename)],
])('virtual time stands still while %s waits for a busy thread pool', async (_, work) => {
  const directory = mkdtempSync(join(tmpdir(), 'reknit-time-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const world = createWorld({ seed: 1 });
  let hasTimePassed = false;
  world.after(1, () => {
    hasTimePassed = true;
  });
  const time = new VirtualTime(world);
  for (let thread = 0; thread < Number(process.env.UV_THREADPOOL_SIZE ?? 4); thread++)
    pbkdf2('', '', 50_000, 32, 'sha256', () => {});
  await time.during(work(join(directory, 'file')));
  expect(hasTimePassed).toBe(false);
});
