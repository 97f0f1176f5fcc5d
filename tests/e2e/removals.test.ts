// A file that lacks a running database stops it only through a confirmed `apply`, and a refusal names a command that has `--confirm`.
import { expect, test } from 'vitest';
import { DashboardClient, type Login } from '../support/dashboard-client.js';
import { freePortBlock } from '../support/ports.js';
import { OPEN_REDIS } from '../support/redis-choices.js';
import { COMMAND_PACE, expectFailure, useBench } from '../support/reknit-command.js';

const QUICK = { verify: [{ soak: '100ms' }] };

test('neither a new agent nor apply removes a database without its name', async () => {
  const bench = useBench();
  const idle = { command: ['sleep', '1000'], ...QUICK };
  const cache = { ...OPEN_REDIS, data: 'var/cache', ports: await freePortBlock(), ...QUICK };
  bench.write('reknit.yaml', { components: { idle, cache } });
  bench.write('without.yaml', { components: { idle } });
  const servers = (): readonly unknown[] => bench.status().instances.flatMap(({ name, pid }) => (name === 'cache-1' ? pid : []));
  const up = bench.start('up', '-f', 'reknit.yaml');
  await up.said(/Ctrl-C/);
  const before = servers();
  await up.kill();
  process.kill(bench.agent(), 'SIGKILL');

  expectFailure(await bench.command('up', '-d', '-f', 'without.yaml'), 2, 'lacks the deployed cache');
  expect(await bench.command('up', '-d', '-f', 'reknit.yaml')).toMatchObject({ code: 0 });
  expectFailure(await bench.command('apply', '-f', 'without.yaml'), 2, '--confirm cache');
  expect([before.length, servers()]).toEqual([1, before]);
  expect(await bench.command('apply', '-f', 'without.yaml', '--confirm', 'cache')).toMatchObject({ code: 0 });
  expect(servers()).toEqual([]);
});

test('the dashboard names the command that confirms a restart which would remove a user of Redis', async () => {
  const bench = useBench();
  const cache = { ...OPEN_REDIS, instances: 2, data: `var/\${subject}`, ports: await freePortBlock(), ...QUICK };
  bench.write('reknit.yaml', { components: { cache } });
  expect(await bench.command('up', '-d', '-f', 'reknit.yaml')).toMatchObject({ code: 0 });
  expect(await bench.command('exec', 'cache', 'redis-cli', 'acl', 'setuser', 'visitor')).toMatchObject({ code: 0 });
  const status = async (): Promise<string> => (await bench.command('status')).output;
  await expect.poll(status, { ...COMMAND_PACE, timeout: 60_000 }).toMatch(/change of primary would lose .*visitor/);
  const page = new DashboardClient(bench.json<Login>('dashboard'));
  for (const target of ['cache', 'cache-1']) {
    const refusal = await page.complete({ kind: 'restart', target }).then(({ message }) => message, String);
    expect(refusal).toContain(`run  reknit restart ${target} --confirm cache`);
  }
  expect(await bench.command('restart', 'cache-1', '--confirm', 'cache')).toMatchObject({ code: 0 });
});
