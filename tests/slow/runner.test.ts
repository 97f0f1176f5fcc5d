// Most soaks run only by hand, so this notices one that no longer loads.
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

const RUNNER = fileURLToPath(new URL('../../scripts/runner.mjs', import.meta.url));

const soak = (...words: string[]) => spawnSync(process.execPath, [RUNNER, 'soak', ...words], { encoding: 'utf8' });

test.each(soak().stdout.match(/(?<=^ {2})\w+/gm)!)('the soak %s loads, and shows its options', (name) => {
  expect(soak(name, '--help')).toMatchObject({ status: 0, stdout: expect.stringContaining('--rounds N') });
});

test('a soak prints its seed, and runs its rounds in workers', () => {
  const { status, stdout } = soak('damage', '--only', 'journal', '--seed', '4', '--rounds', '2');
  expect({ status, stdout }).toEqual({
    status: 0,
    stdout: expect.stringMatching(/^--seed 4\n.*2 rounds, 2 damages, 0 objections/s),
  });
});

test.each([['nothing'], ['sim', '--rounds', 'many'], ['truth', '--edits', '--world', 'real']])(
  '%s with a mistake exits with 2',
  (...words) => {
    expect(soak(...words)).toMatchObject({ status: 2, stdout: '' });
  },
);
