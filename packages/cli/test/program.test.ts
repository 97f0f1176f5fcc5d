import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { capture } from '../../../tests/support/output.js';
import { scratchDirectory } from '../../../tests/support/scratch.js';
import { runProgram } from '../src/program.js';

let output: string;
let errors: string;
beforeEach(() => {
  output = '';
  errors = '';
  capture('stdout', (text) => (output += text));
  capture('stderr', (text) => (errors += text));
});

test.each([
  'up',
  'run',
  'config',
  'agent',
  'apply',
  'scale',
  'unit',
  'history',
  'rollback',
  'logs',
  'stop',
  'start',
  'reload',
  'exec',
  'down',
  'status',
  'incidents',
  'incident',
  'why',
  'restart',
  'pause',
  'resume',
  'demo',
  'drill',
  'simulate',
  'lab',
  'member',
  'protocol',
])('%s --help shows examples', async (command) => {
  expect(await runProgram([command, '--help'])).toBe(0);
  expect(output).toMatch(/Examples?:\n {2}\$ reknit /);
});

test('the help lists every command in a group, the daily ones first', async () => {
  expect(await runProgram(['--help'])).toBe(0);
  expect(output).toMatch(/--help .*\n\nDaily commands:\n {2}up /);
  // Commander uses this heading for a command that help-groups.ts does not list.
  expect(output).not.toContain('\nCommands:');
});

test('the exit codes are documented', async () => {
  expect(await runProgram(['--help'])).toBe(0);
  expect(output).toMatch(/Exit codes:\n {2}0 .*\n {2}1 .*\n {2}2 .*\n {2}3 /);
  expect(await runProgram([])).toBe(0);
});

test('a mistyped command is named, and not its option', async () => {
  await runProgram(['stauts', '--json']);
  expect(errors).toBe('reknit: unknown command "stauts"; did you mean "status"?\n');
});

test('an unknown command is a usage error with a suggestion where one is near', async () => {
  expect(await runProgram(['incidnts'])).toBe(2);
  expect(errors).toBe('reknit: unknown command "incidnts"; did you mean "incidents"?\n');
  errors = '';
  expect(await runProgram(['ps'])).toBe(2);
  expect(errors).toBe('reknit: unknown command "ps"; did you mean "status"?\n');
  errors = '';
  await runProgram(['replace']);
  expect(errors).toMatch(/did you mean "recreate"/);
  errors = '';
  expect(await runProgram(['xyzzy'])).toBe(2);
  expect(errors).toMatch(/^reknit: unknown command "xyzzy"; there are up, down, status, logs, .*\n$/);
});

test.each([
  ['reknit status', ['status', '--bogus']],
  ['reknit incident', ['incident']],
  ['reknit agent', ['agent']],
  ['reknit up', ['up', 'extra']],
  ['reknit member add', ['member', 'add']],
  ['reknit member remove', ['member', 'remove', 'n1', 'n2']],
  ['reknit ring show', ['ring', 'show']],
  ['reknit ring show', ['ring', 'show', 'extra', '--nodes', '3']],
  ['reknit', ['--bogus']],
])('an unknown option or a missing argument is a usage error of one line that points to  %s --help', async (command, words) => {
  expect(await runProgram(words)).toBe(2);
  expect(errors).toMatch(/^reknit: [^\n]+\n$/);
  expect(errors).toContain(`; see  ${command} --help\n`);
});

test.each([
  ['scale web=3', 'write  reknit scale web 3'],
  ['scale web --replicas=3', 'as in  reknit scale web 3'],
  ['up reknit.yaml', 'but got 1: reknit.yaml; name the file with  -f reknit.yaml'],
  ['apply prod.yml', 'name the file with  -f prod.yml'],
  ['logs --tail 20 web', 'use  -n N'],
  ['logs --tail=20', 'use  -n N'],
  ['logs -u web', 'as in  reknit logs web'],
])('the spelling of other tools in  %s  gets a hint', async (words, hint) => {
  expect(await runProgram(words.split(' '))).toBe(2);
  expect(errors).toContain(hint);
});

test('a snapshot that is given as the folder of a backup gets the command for it', async () => {
  const snapshot = join(scratchDirectory(), 'snapshot.db');
  writeFileSync(snapshot, '');
  await expect(runProgram(['restore', '--from', snapshot])).rejects.toMatchObject({
    message: expect.stringContaining(`run  reknit restore ${snapshot}`),
    exitCode: 2,
  });
});

test('the version is printed', async () => {
  expect(await runProgram(['--version'])).toBe(0);
  expect(output).toMatch(/^\d+\.\d+\.\d+\n$/);
});

test('"help" prints the help of a command or a subcommand, and names a wrong word', async () => {
  expect(await runProgram(['help', 'member', 'add'])).toBe(0);
  expect(output).toMatch(/^Usage: reknit member add /);
  expect(await runProgram(['help', 'member', 'lst'])).toBe(2);
  expect(errors).toContain('did you mean "list"?');
  expect(await runProgram(['help', 'status', 'more'])).toBe(2);
  expect(errors).toContain('"status" has no command "more"');
});

test.each([
  ['reknit inc', 'incidents incident'],
  ['reknit rep', 'repair'],
  ['reknit help member s', 'swap'],
  ['reknit member add --l', '--learner'],
  ['reknit up --protocol ', 'raft paxos zab'],
  ['reknit protocol switch p', 'paxos'],
])('bash completes "%s" to "%s"', async (line, offers) => {
  expect(await runProgram(['completion', 'bash'])).toBe(0);
  const input = `${output}\nCOMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _reknit; echo "\${COMPREPLY[*]}"`;
  expect(execFileSync('bash', ['-s', ...line.split(' ')], { input, encoding: 'utf8' }).trim()).toBe(offers);
});
