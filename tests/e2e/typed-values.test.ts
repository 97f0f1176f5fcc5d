// Values that would not arrive as they were typed are refused, except where an older version already runs with them.
import { execFileSync } from 'node:child_process';
import { existsSync, statSync } from 'node:fs';
import { userInfo } from 'node:os';
import { expect, test } from 'vitest';
import { freePortBlock } from '../support/ports.js';
import { COMMAND_PACE, type Ended, useBench } from '../support/reknit-command.js';
import { releasedLauncher } from '../support/released-version.js';
import { RELEASES } from '../support/releases.js';

const OLD = releasedLauncher(RELEASES['0.6.0']);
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

test.skipIf(OLD === undefined)('a deployment of 0.6.0 keeps them and its data, and its private store closes', async () => {
  const bench = useBench();
  const port = await freePortBlock();
  const odd = ['data: ~/cache', 'backup: ann@nas.invalid:/cache', 'log: $HOME/cache.log', 'settings: { unixsocketperm: 0770 }'];
  bench.write('reknit.yaml', cacheWith(port, ...odd, 'env:\n      REDIS_PASSWORD: !k7Qw2'));
  await succeeded(bench.startScript(OLD!, ...UP).ended());
  expect(redis(port, 'set', 'kept', 'yes')).toBe('OK');
  const readAsStranger = async (): Promise<string> => {
    const answer = await fetch(`${bench.status().members[0]!.endpoint}/v3/cluster/member/list`, { method: 'POST', body: '{}' });
    return await answer.text();
  };
  expect(await readAsStranger()).toContain('peerURLs');
  const server = redis(port, 'info', 'server').match(/run_id:\w+/)![0];

  expect(await succeeded(bench.command('upgrade'))).toContain('restarting the private store');
  expect(await readAsStranger()).toContain('this is the private store');
  await expect.poll(() => bench.status().health, COMMAND_PACE).toBe('healthy');
  const fieldsIn = (said: string): readonly string[] =>
    [...said.matchAll(/warning: (?:\S+ +)?components\.cache\.(\S+)/g)].map(([, name]) => name!);
  const typed = ['data', 'backup', 'log', 'settings.unixsocketperm', 'env.REDIS_PASSWORD'];
  const fields = process.getuid?.() === 0 ? [...typed, 'user'] : typed;
  expect(fieldsIn(await succeeded(bench.command('apply', '-f', 'reknit.yaml')))).toEqual(fields);
  expect(redis(port, 'info', 'server')).toContain(server);
  expect(JSON.parse(await succeeded(bench.command('status', '--json'))).unsafe).toHaveLength(fields.length);

  await succeeded(bench.command('down'));
  expect(fieldsIn(await succeeded(bench.command(...UP)))).toEqual(fields);
  expect(redis(port, 'get', 'kept')).toBe('yes');
  expect(await readAsStranger()).toContain('this is the private store');

  // The cures that the warnings name keep the data too.
  bench.write(
    'reknit.yaml',
    cacheWith(port, 'data: ./~/cache', 'backup: ./ann@nas.invalid:/cache', OWN_USER, 'env: { REDIS_PASSWORD: "" }'),
  );
  expect(fieldsIn(await succeeded(bench.command('apply', '-f', 'reknit.yaml')))).toEqual([]);
  expect(redis(port, 'get', 'kept')).toBe('yes');
});
