// The port that `proxy:` declares, with real agents, proxies and web servers.

import { once } from 'node:events';
import { appendFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { expect } from 'vitest';
import { type ApplySite, request, test } from '../support/apply-site.js';
import { type LoadResult, underLoad } from '../support/http-load.js';
import { COMMAND_PACE, isAlive } from '../support/reknit-command.js';

const frontOf = (site: ApplySite): number => site.port + 5;
const load = (site: ApplySite, work: () => Promise<unknown>, address = '127.0.0.1'): Promise<LoadResult> =>
  underLoad(`http://${address}:${frontOf(site)}/`, 'new', work);
const seen = ({ answers }: LoadResult, field: 'version' | 'pid'): readonly unknown[] =>
  [...new Set(answers.map((each) => JSON.parse(each)[field]))].sort();

test('behind the one port, deploys fail no request, and a dead agent takes nothing down', async ({ site }) => {
  const web = (version: string, more: object = {}) => ({ web: site.web(version, { proxy: frontOf(site), ...more }) });
  site.environment = { REKNIT_WATCHDOG: 'off' };
  site.declare(web('v1'));
  const up = await site.begin();
  site.write('hold-unwell-web-1');
  const deploys = await load(site, async () => {
    expect(await site.apply(web('v2'))).toMatchObject({ code: 0 });
    expect(await site.apply(web('broken'))).toMatchObject({ code: 1 });
    expect(await site.apply(web('unwell', { rollout: { failAfter: '1s' } }))).toMatchObject({ code: 1 });
    for (const instances of ['1', '2']) expect(await site.change('scale', 'web', instances)).toMatchObject({ code: 0 });
  });
  expect([deploys.failures, seen(deploys, 'version')]).toEqual([[], ['v1', 'v2']]);

  const [first, second] = await site.served();
  const agent = site.agent();
  const orphaned = await load(site, async () => {
    await up.kill();
    process.kill(agent, 'SIGKILL');
    await expect.poll(() => isAlive(agent)).toBe(false);
  });
  expect([orphaned.failures, seen(orphaned, 'pid')]).toEqual([[], [first!.pid, second!.pid].sort()]);
  process.kill(first!.pid, 'SIGKILL');
  await expect.poll(() => isAlive(first!.pid)).toBe(false);
  const alone = await load(site, async () => undefined);
  expect([alone.failures, seen(alone, 'pid')]).toEqual([[], [second!.pid]]);

  site.declare(web('v2'));
  const proxies = site.proxies();
  expect(proxies).toHaveLength(1);
  const adopted = await load(site, async () => {
    await site.begin();
    await expect.poll(async () => (await request(frontOf(site))).pid).not.toBe(second!.pid);
  });
  expect([adopted.failures, site.proxies()]).toEqual([[], proxies]);
});

test('a proxy is added, holds connections while an only instance restarts, and is removed', async ({ site }) => {
  const web = (version: string, proxy?: object) => ({ web: site.web(version, { instances: 1, proxy }) });
  const proxy = { port: frontOf(site), listen: '0.0.0.0', hold: '2m' };
  site.declare(web('v1'));
  await site.begin();
  const [before] = await site.served(1);
  expect(await site.apply(web('v1', proxy))).toMatchObject({ code: 0 });
  expect(await request(frontOf(site))).toEqual(before);
  const deploy = await load(site, () => site.apply(web('v2', { ...proxy, hold: '3m' })), '127.0.0.2');
  expect([deploy.failures, seen(deploy, 'version')]).toEqual([[], ['v1', 'v2']]);
  expect(await site.apply(web('v2'))).toMatchObject({ code: 0 });
  await expect(request(frontOf(site))).rejects.toThrow('ECONNREFUSED');
  expect(site.lines('.reknit/components/web-proxy.list.json')).toEqual([]);
});

test('an address at which the proxy could not listen is refused, and the working proxy stays', async ({ site }) => {
  const web = (listen?: string) => ({ web: site.web('v1', { instances: 1, proxy: { port: frontOf(site), listen } }) });
  site.declare(web());
  await site.begin();
  const proxies = site.proxies();
  await using stranger = createServer().listen(frontOf(site), '127.0.0.2');
  await once(stranger, 'listening');
  // No machine has the last of these addresses, which is reserved for documentation.
  const causes = { '127.0.0.2': 'another process', '0.0.0.0': 'another process', '192.0.2.7': 'cannot listen at 192.0.2.7' };
  for (const [listen, cause] of Object.entries(causes)) await expect(site.apply(web(listen)), listen).rejects.toThrow(cause);
  expect(await site.command('config', 'check', '--strict')).toMatchObject({
    code: 2,
    errors: expect.stringContaining(causes['192.0.2.7']),
  });
  expect([proxies.length, site.proxies()]).toEqual([1, proxies]);
  expect(await site.apply(web('127.0.0.3'))).toMatchObject({ code: 0 });
});

test('the repair of the last instance that serves waits for another, and says so', async ({ site }) => {
  const detect = [
    { http: `http://127.0.0.1:\${port}/health`, every: '200ms', timeout: '20s' },
    { log: 'FATAL', file: site.path(`\${subject}.errors`) },
  ];
  for (const subject of ['web-1', 'web-2']) site.write(`${subject}.errors`);
  site.declare({ web: site.web('v1', { proxy: frontOf(site), detect }) });
  await site.begin();
  const [first] = await site.served();
  const why = async (subject: string): Promise<string> => (await site.command('why', subject)).output;
  await site.command('pause', 'web-2', '--for', '10m');
  site.write('hold-v1-web-2');
  await expect.poll(() => site.read('.reknit/components/web-proxy.list.json')).not.toContain(`:${site.port + 1}"`);
  const repair = await load(site, async () => {
    appendFileSync(site.path('web-1.errors'), 'FATAL\n');
    await expect.poll(() => why('web-1'), COMMAND_PACE).toContain('its repair waits for one of web-2');
    expect(isAlive(first!.pid)).toBe(true);
    rmSync(site.path('hold-v1-web-2'));
    await expect.poll(() => isAlive(first!.pid)).toBe(false);
  });
  expect(repair.failures).toEqual([]);
});
