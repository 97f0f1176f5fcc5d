// One agent keeps the upstream files of Debian's nginx, HAProxy and Prometheus. HAProxy is a component, and nginx runs outside Reknit.
import { expect } from 'vitest';
import { watchWorkers } from '../../packages/drivers/programs/src/upstreams/workers.js';
import { NGINX, nginxConfig, startLoad } from '../../scripts/deploy-site.mjs';
import { type ApplySite, request, test } from '../support/apply-site.js';

const haproxyConfig = (port: number): string => `
defaults
  mode http
  retries 0
  timeout connect 20s
  timeout client 20s
  timeout server 20s
frontend front
  bind 127.0.0.1:${port}
  default_backend web
`;

/** Its workers outlive a killed master, so they must not hold the pipes of the test. */
const startNginx = (site: ApplySite) => site.startProgram('sh', '-c', 'exec "$@" >nginx.log 2>&1', 'sh', ...NGINX);

function componentsOf(site: ApplySite, version: string): object {
  const upstreams = [
    { file: 'lists/web', format: 'nginx', reload: [...NGINX, '-s', 'reload'], pidFile: 'nginx.pid', options: 'max_fails=0' },
    { file: 'lists/web.cfg', format: 'haproxy', proxy: 'edge', options: 'maxconn 100' },
    { file: 'lists/web.json', format: 'prometheus' },
  ];
  const command = '/usr/sbin/haproxy -W -f haproxy.cfg -f lists/web.cfg';
  return {
    web: site.web(version, { upstreams, detect: [] }),
    edge: { driver: 'process', command, check: `${command} -c`, reload: 'SIGUSR2' },
  };
}

test('nginx, HAProxy and Prometheus follow the instances, and a deploy fails no request without retries by the proxy, also with keep-alive', async ({
  site,
}) => {
  const [nginx, haproxy, prometheus] = [site.port + 2, site.port + 3, site.port + 4];
  const proxyCondition = async () =>
    JSON.parse((await site.command('status', '--json')).output).conditions.find(({ kind }) => kind === 'proxy');
  site.write('nginx.conf', nginxConfig(`127.0.0.1:${nginx}`, 'lists/web', 'proxy_next_upstream off;'));
  site.write('haproxy.cfg', haproxyConfig(haproxy));
  site.write('prometheus.yml', { scrape_configs: [{ job_name: 'web', file_sd_configs: [{ files: ['lists/web.json'] }] }] });
  // The second instance listens only on the loopback of IPv6.
  site.write('server.cjs', site.read('server.cjs').replace("'127.0.0.1'", "process.argv[2] === 'web-2' ? '::1' : '127.0.0.1'"));
  site.declare(componentsOf(site, 'v1'));
  // A reboot has left a pid file that names another process.
  const bystander = site.startProgram('sleep', '1d').child;
  site.write('nginx.pid', `${bystander.pid}\n`);
  await site.begin();
  await expect
    .poll(proxyCondition, { interval: 500 })
    .toMatchObject({ state: 'degraded', reason: expect.stringMatching(/nginx\.pid/) });
  expect(bystander.signalCode).toBeNull();
  startNginx(site);
  site.startProgram('prometheus', '--config.file=prometheus.yml', `--web.listen-address=127.0.0.1:${prometheus}`);
  await expect.poll(proxyCondition, { interval: 1000 }).toMatchObject({ state: 'ok' });
  const pidsBehind = async (port: number) => new Set([(await request(port)).pid, (await request(port)).pid]).size;
  for (const port of [nginx, haproxy]) await expect.poll(() => pidsBehind(port)).toBe(2);

  const load = startLoad([nginx, haproxy].flatMap((port) => ['', 'kept'].map((path) => `http://127.0.0.1:${port}/${path}`)));
  expect(await site.apply(componentsOf(site, 'v2'))).toMatchObject({ code: 0 });
  expect(await site.apply(componentsOf(site, 'broken'))).toMatchObject({ code: 1 });
  const { failures, reused } = await load.stop();
  expect([failures, reused > 0]).toEqual([[], true]);
  for (const port of [nginx, haproxy]) expect([await pidsBehind(port), (await request(port)).version]).toEqual([2, 'v2']);

  const targets = async () => {
    const { data } = await (await fetch(`http://127.0.0.1:${prometheus}/api/v1/targets`)).json();
    return data.activeTargets.map(({ labels }) => `${labels.subject} ${labels.instance}`).sort();
  };
  await expect.poll(targets, { interval: 500 }).toEqual([`web-1 127.0.0.1:${site.port}`, `web-2 [::1]:${site.port + 1}`]);

  expect(await site.command('stop', 'web')).toMatchObject({ code: 0 });
  expect(await proxyCondition()).toMatchObject({ state: 'ok' });
  expect(site.read('lists/web')).toContain(' down;');
  expect(await Promise.all([nginx, haproxy].map(async (port) => (await fetch(`http://127.0.0.1:${port}`)).status))).toEqual([
    502, 503,
  ]);
});

test('a reload that nginx refuses is not confirmed, and the next one is', async ({ site }) => {
  site.write('nginx.conf', nginxConfig(`127.0.0.1:${site.port}`, 'web'));
  site.write('web', 'server 127.0.0.1:1 down;');
  const nginx = startNginx(site);
  await expect.poll(async () => (await fetch(`http://127.0.0.1:${site.port}`)).status).toBe(502);
  const progress = watchWorkers(() => nginx.child.pid!)!;
  site.write('web', '');
  nginx.signal('SIGHUP');
  await expect.poll(() => site.read('nginx.log')).toContain('no servers are inside upstream');
  expect(progress()).toBe('pending');
  site.write('web', 'server 127.0.0.1:2 down;');
  nginx.signal('SIGHUP');
  await expect.poll(progress).toBe('drained');
});
