import { expect, it } from 'vitest';
import { explainSetup, type SetupChecks } from '../src/setup-failure.js';
import { parseBlock } from '../src/systemctl.js';

const MACHINE: SetupChecks = {
  fileAt: (path) => (path.includes('gone') ? 'absent' : 'executable'),
  interpreterOf: () => undefined,
  hasAccount: async (_, name) => name !== 'gone',
};

const explain = (status: number, properties: string, ...lines: string[]): Promise<unknown> =>
  explainSetup(
    { status, unit: parseBlock(`Id=shop.service\n${properties}`), lines: lines.map((line) => `shop.service: ${line}`) },
    MACHINE,
  );

it.each([
  ['Failed to determine user credentials: No such process', 'No such process'],
  ["Failed to determine credentials for user 'gone': Unknown user", 'Invalid argument'],
])('names the missing user after: %s', async (line, error) => {
  const failure = await explain(217, 'User=gone', line, `Failed at step USER spawning /bin/shop: ${error}`);
  expect(failure).toMatchObject({ problem: 'no-user', name: 'gone', line });
});

it.each(['/run/systemd/unit-root', '/run/systemd/mount-rootfs', ''])('names the missing path below "%s"', async (root) => {
  const error = 'No such file or directory';
  const lines = [
    `Failed to set up mount namespacing: ${root}/srv/my data: ${error}`,
    `Failed at step NAMESPACE spawning shop: ${error}`,
  ];
  expect(await explain(226, '', ...lines)).toMatchObject({ problem: 'no-path', name: '/srv/my data' });
});

it('names the missing program of an earlier command without the journal', async () => {
  const commands = `ExecStartPre={ path=/bin/gone ; argv[]=/bin/gone ; ignore_errors=no ; code=exited ; status=203 }
ExecStart={ path=/bin/shop ; argv[]=/bin/shop ; ignore_errors=no ; code=(null) ; status=0/0 }`;
  expect(await explain(203, commands)).toMatchObject({ problem: 'no-program', name: '/bin/gone' });
});

it('does not look on the machine for the program of a unit with a root of its own', async () => {
  const failure = await explain(203, 'RootDirectory=/srv/jail', 'Failed at step EXEC spawning /bin/gone: Permission denied');
  expect(failure).toMatchObject({ problem: 'step', name: 'EXEC', error: 'Permission denied' });
});

it.each([200, 203, 216, 217, 226, 243])('blames nothing for a program that exits with %i by itself', async (status) => {
  expect(await explain(status, 'User=shop\nWorkingDirectory=/srv\nExecStart={ path=/bin/shop ; }', 'npm error')).toBeUndefined();
});
