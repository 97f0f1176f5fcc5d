// Values that would not arrive as they were typed are refused. tests/frozen has a deployment that already runs with them.
import { execFileSync } from 'node:child_process';
import { existsSync, statSync } from 'node:fs';
import { userInfo } from 'node:os';
import { expect, test } from 'vitest';
import { freePortBlock } from '../support/ports.js';
import { type Ended, useBench } from '../support/reknit-command.js';

const UP = ['up', '-d', '-f', 'reknit.yaml'];

const redis = (port: number, ...words: readonly string[]): string =>
  execFileSync('redis-cli', ['-h', '127.0.0.1', '-p', `${port}`, ...words], { encoding: 'utf8' }).trim();

const cacheWith = (port: number, ...lines: readonly string[]): string =>
  ['components:\n  cache:', 'driver: redis', `ports: ${port}`, 'verify: [{ soak: 100ms }]', ...lines].join('\n    ');
const OWN_USER = `user: ${userInfo().username}`;

async function succeeded(command: Promise<Ended>): Promise<string> {
  const { code, output, errors } = await command;
  expect(code, output + errors).toBe(0);
  return output + errors;
}

test('up and apply refuse a new one, and backups below one new folder leave it open', async () => {
  const bench = useBench();
  const port = await freePortBlock();
  const top = 'data: var/reknit\n';
  bench.write('reknit.yaml', top + cacheWith(port, 'data: ~/cache'));
  expect(await bench.command(...UP)).toMatchObject({ code: 2, errors: expect.stringMatching(/:7:11 .*a home directory/) });
  expect(await bench.command('config', 'check')).toMatchObject({ code: 2, output: expect.stringContaining('is refused') });
  expect(existsSync(bench.path('~'))).toBe(false);

  const declare = (password: string): void =>
    bench.write(
      'reknit.yaml',
      top + cacheWith(port, 'data: var/cache', 'backup: backups/cache', OWN_USER, `env:\n      REDIS_PASSWORD: ${password}`),
    );
  declare('"!k7Qw2"');
  await succeeded(bench.command(...UP));
  await succeeded(bench.command('backup', 'now'));
  const modes = ['var', 'var/reknit', 'backups', 'backups/cache'].map((path) => statSync(bench.path(path)).mode & 0o777);
  expect(modes).toEqual([0o755, 0o700, 0o755, 0o700]);

  declare('!k7Qw2');
  expect(await bench.command('apply')).toMatchObject({ code: 2, errors: expect.stringMatching(/REDIS_PASSWORD begins with !/) });
  expect(redis(port, 'ping')).toContain('NOAUTH');
  expect(redis(port, '--no-auth-warning', '-a', '!k7Qw2', 'ping')).toBe('PONG');
});
