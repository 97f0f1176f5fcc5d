// `backup` and `restore` without `--component`.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readSettingsFile } from '@reknit/operations/cluster';
import { afterEach, expect, test, vi } from 'vitest';
import { capture } from '../../../tests/support/output.js';
import { scratchDirectory } from '../../../tests/support/scratch.js';
import { runProgram } from '../src/program.js';
import { scriptedAgent } from './scripted-agent.js';

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

/** Returns a function that tells which database a command line is sent for, or else its error. */
async function deploy(backedUp: readonly string[], more: object = {}): Promise<(line: string) => Promise<string>> {
  const home = scratchDirectory();
  const database = (name: string, at: number) => [
    name,
    { driver: 'redis', ports: 7000 + at, data: name, ...(backedUp.includes(name) && { backup: `vault-${name}` }) },
  ];
  const file = join(home, 'reknit.yaml');
  writeFileSync(file, JSON.stringify({ cluster: {}, components: Object.fromEntries(['db', 'cache'].map(database)), ...more }));
  const { components, backup } = await readSettingsFile(file);
  let told = '';
  capture('stdout', () => undefined);
  capture('stderr', (text) => (told += text));
  await scriptedAgent(join(home, 'data'), {
    settings: { components, backup },
    execute: (command) => Promise.reject(new Error((told = `sent for ${'component' in command && command.component}`))),
  });
  return async (line) => {
    told = '';
    await runProgram(line.split(' ')).catch((error: Error) => (told ||= error.message));
    return told;
  };
}

test('the only database with a backup is meant, unless a flag names the store', async () => {
  const type = await deploy(['db']);
  for (const line of ['backup now', 'backup list', 'backup verify', 'restore', 'restore --to 10m --into copy'])
    expect(await type(line), line).toBe('sent for db');
  for (const line of ['backup list --storage /nowhere', 'restore --from /nowhere', 'restore /nowhere.db'])
    expect(await type(line), line).not.toContain('sent for');
});

test('several databases with a backup are listed', async () => {
  expect(await (await deploy(['db', 'cache']))('restore')).toContain('add --component db or --component cache');
});

test('a store with a backup is meant, unless a flag is only for a database', async () => {
  const type = await deploy(['db'], { backup: 'vault' });
  expect([await type('backup list'), await type('restore --confirm db')]).toEqual([
    expect.not.stringContaining('sent'),
    'sent for db',
  ]);
});
