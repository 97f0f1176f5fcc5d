// Runs scripts/mutation-tests.mjs as a test.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import { scratchDirectory } from '../support/scratch.js';

const SCRIPT = fileURLToPath(new URL('../../scripts/mutation-tests.mjs', import.meta.url));

export async function expectMutantsFound(...words: readonly string[]): Promise<void> {
  const file = join(scratchDirectory(), 'mutants.json');
  const child = spawn(process.execPath, [SCRIPT, ...words, '--json', file], { stdio: ['ignore', 'inherit', 'inherit'] });
  const [code] = await once(child, 'exit');
  const results: { passed: boolean }[] = JSON.parse(readFileSync(file, 'utf8'));
  expect(results.filter(({ passed }) => !passed)).toEqual([]);
  expect(results.length).toBeGreaterThan(0);
  expect(code).toBe(0);
}
