// Units as components of a fleet, whose hosts are agents on one machine.
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { SOON } from './deployment.js';
import { Machine } from './machine.js';

const BASE = {
  fleet: { hosts: { a: '127.0.0.1:7400', b: '127.0.0.2:7401' }, secret: 'secret', insecure: true, remoteCommands: true },
  cluster: { nodes: 1 },
  pages: [{ command: ['sh', '-c', 'cat >>/root/pages'] }],
  components: { idle: { command: 'sleep 9999', hosts: ['a'] } },
};
const OWNED = {
  cache: { unit: 'redis-server', hosts: ['a'] },
  web: { unit: 'nginx', hosts: ['b'], detect: [{ http: 'http://127.0.0.1/' }] },
};

let machine: Machine;
const said = async (script: string): Promise<string> => (await machine.try(`exec 2>&1; ${script}`)).stdout;
const APPLY = 'reknit apply -f owned.yaml --fleet --data a';

beforeAll(async () => {
  machine = await Machine.boot({ services: ['nginx', 'redis-server'] });
  await machine.write('/root/base.yaml', JSON.stringify(BASE));
  await machine.write('/root/owned.yaml', JSON.stringify({ ...BASE, components: { ...BASE.components, ...OWNED } }));
  await machine.run(`head -c32 /dev/urandom >secret; chmod 600 secret
    reknit up -d -f base.yaml --host b --data b >b.out 2>&1 & reknit up -d -f base.yaml --host a --data a; wait`);
}, 600_000);
afterAll(() => machine.stop());

it('explains a failure on another host, and blames no revision that only began to watch', async () => {
  const applied = await vi.waitFor(() => machine.run(APPLY), SOON);
  expect(applied).toMatch(/web-2 +is watched on b/);
  await machine.run(`echo "lisen 80;" >/etc/nginx/conf.d/typo.conf; ! systemctl restart nginx
    mkdir /etc/systemd/system/redis-server.service.d; printf '[Service]\\nRestart=no' >/etc/systemd/system/redis-server.service.d/no.conf
    systemctl daemon-reload; systemctl kill -s KILL redis-server`);
  await vi.waitFor(() => machine.run('grep -q typo.conf pages; grep -q SIGKILL pages'), SOON);
  const status = await said('reknit status --data a');
  expect(status).toMatch(/web: .*typo\.conf/);
  expect(status).not.toContain('in revision');
  await machine.run('rm /etc/nginx/conf.d/typo.conf; systemctl start nginx redis-server');
  await vi.waitFor(() => machine.run('reknit status --data a'), SOON);
});

it('leaves a unit running when its host stops, and warns of no outage', async () => {
  const stopped = await said('reknit down --data b');
  expect(stopped).toContain('Stopped.');
  expect(stopped).not.toMatch(/would not serve|no other host/);
  expect(await machine.run('systemctl is-active nginx')).toBe('active');
});
