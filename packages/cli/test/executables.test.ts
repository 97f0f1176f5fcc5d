import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ProcessComponent } from '@reknit/kinds';
import { beforeEach, expect, test } from 'vitest';
import { scratchDirectory } from '../../../tests/support/scratch.js';
import { requireExecutables } from '../../operations/src/cluster/checks/executables.js';
import { componentOf } from '../src/commands/run-component.js';

let directory: string;
beforeEach(() => {
  directory = scratchDirectory();
  mkdirSync(join(directory, 'bin'));
  writeFileSync(join(directory, 'bin', 'serve'), '#!/bin/sh\n', { mode: 0o755 });
  writeFileSync(join(directory, 'app.js'), '', { mode: 0o644 });
  writeFileSync(join(directory, 'start.sh'), '#!/bin/sh\n', { mode: 0o755 });
  writeFileSync(join(directory, 'bin', 'notes'), '', { mode: 0o644 });
});

const given = (command: string, changed: Partial<ProcessComponent> = {}): readonly ProcessComponent[] => [
  { ...componentOf([command], {}), cwd: directory, env: { PATH: `/nowhere:${join(directory, 'bin')}` }, ...changed },
];

test.each(['serve', './bin/serve', 'bin/serve'])('%s is found as the kernel finds it', (command) => {
  expect(() => requireExecutables(given(command))).not.toThrow();
});

test.each([
  ['server', /cannot run app: there is no program "server" in PATH; check its spelling/],
  ['./serve', /cannot run app: there is no program .*\/serve; check its spelling/],
  ['node server.js', /no program "node server.js" in PATH; write the program and its arguments as separate words/],
  ['app.js', /no program "app.js" in PATH; put the interpreter before that file/],
  ['start.sh', /no program "start.sh" in PATH; write {2}\.\/start.sh /],
  ['PORT=3000', /no program "PORT=3000" in PATH; only a shell sets a variable/],
  ['notes', /bin\/notes is not executable; run {2}chmod \+x/],
  ['./bin', /there is no program .*\/bin; /],
])('%s is refused before anything is started', (command, says) => {
  expect(() => requireExecutables(given(command))).toThrow(says);
});

test('a working directory that is not there is named', () => {
  expect(() => requireExecutables(given('serve', { cwd: join(directory, 'away') }))).toThrow(
    /working directory of app does not exist/,
  );
});

test('what is only observed needs no program', () => {
  expect(() => requireExecutables([componentOf([], { observe: 1 })])).not.toThrow();
});
