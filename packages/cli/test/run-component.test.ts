// biome-ignore-all lint/suspicious/noTemplateCurlyInString: a shell's variables
import { instantiate } from '@reknit/launch';
import { expect, test, vi } from 'vitest';
import { componentOf } from '../src/commands/run-component.js';
import { createProgram } from '../src/program.js';

test.each([
  ['behind two dashes', ['run', '--name', 'web', '--', 'node', 'server.js', '--port', '3000', '--name', 'x']],
  ['without them', ['run', '--name', 'web', 'node', 'server.js', '--port', '3000', '--name', 'x']],
])('options behind the program are its own, %s', async (_, words) => {
  const [told, exited] = [vi.fn((_command, _options) => Promise.resolve(0)), vi.fn()];
  const program = createProgram(exited);
  program.commands.find((command) => command.name() === 'run').runs((command, options) => told(command, options));
  await program.parseAsync(words, { from: 'user' });
  expect(exited).toHaveBeenLastCalledWith(0);
  expect(told).toHaveBeenLastCalledWith(['node', 'server.js', '--port', '3000', '--name', 'x'], { name: 'web' });
});

test('no earlier program of the same name may run in its place', () => {
  expect(componentOf(['node', 'server.js'], {}).rollBack).toBe(false);
});

test('the program gets its words as the shell has left them', () => {
  const words = ['sh', '-c', 'port=1; echo ${port} $${HOME} ${x:-$$}', '', 'a b', '007', '{"a": 1}'];
  const { command, args } = instantiate(componentOf(words, {}), { instance: 1, port: undefined });
  expect([command, ...args]).toEqual(words);
});
