// The watch on two machines, which an operator installs over ssh from a third.
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { SOON } from './deployment.js';
import { Machine } from './machine.js';
import { connect, DESK_ADDRESS, TARBALL } from './network.js';
import { pagesOn, receivedOn, startReceiver } from './receiver.js';

const BROKEN = '[Service]\nExecStart=tail -f /etc/mailer.conf\n[Install]\nWantedBy=multi-user.target';
const BREAK_NGINX = 'echo "lisen 80;" >/etc/nginx/conf.d/typo.conf; ! systemctl restart nginx';
const LATER = { ...SOON, timeout: 120_000 };

let desk: Machine;
let a: Machine;
let b: Machine;
const said = async (script: string): Promise<string> => (await desk.try(`exec 2>&1; ${script}`)).stdout;
const headlines = async (): Promise<readonly string[]> => (await pagesOn(desk)).map((text) => text.split('\n')[0]!);
const isPaged = (pattern: RegExp): Promise<void> =>
  vi.waitFor(async () => expect(await headlines()).toContainEqual(expect.stringMatching(pattern)), LATER);

beforeAll(async () => {
  [desk, a, b] = await Promise.all([
    Machine.boot(),
    Machine.boot({ services: ['nginx'] }),
    Machine.boot({ services: ['nginx'] }),
  ]);
  await connect(desk, [a, b]);
  await startReceiver(desk);
  for (const host of [a, b]) await host.run('cat >/etc/systemd/system/mailer.service; systemctl enable --now mailer', BROKEN);
}, 600_000);
afterAll(() => Promise.all([desk, a, b].map((machine) => machine.stop())));

it('installs with two commands beside broken services, and lists those of both hosts in one message', async () => {
  const output =
    await desk.run(`reknit init --watch --page http://${DESK_ADDRESS}:9900/hunter2 --remote-commands --hosts a=10.0.0.1,b=10.0.0.2
    reknit install --tarball ${TARBALL}`);
  expect(output).toContain('installed and healthy: a, b');
  expect((await receivedOn(desk)).filter(({ test }) => test)).toHaveLength(2);
  await isPaged(/broken already/);
  expect(await pagesOn(desk)).toEqual([expect.stringMatching(/- mailer-on-a is down.*\n- mailer-on-b is down/)]);
  expect(await desk.run('cat fleet/reknit.yaml')).not.toContain('hunter2');
}, 300_000);

it('shows both hosts in one status and one dashboard, and pages a failure once', async () => {
  await b.run(BREAK_NGINX);
  await isPaged(/^nginx-on-b is down: .*typo\.conf/);
  expect(await said('reknit status')).toMatch(/nginx-on-b.*typo\.conf/s);
  expect(await said('reknit logs nginx-on-b')).toContain('unknown directive "lisen"');
  const overview = await desk.run(`set -m; reknit dashboard >link 2>&1 & until grep -q tunnel link; do kill -0 $!; sleep 0.2; done
    link=$(grep -o 'http://.*' link); curl -fsS -H "Authorization: Bearer \${link#*token=}" "\${link%#*}api/overview"; kill -INT $!; wait $!`);
  for (const name of ['nginx-on-a', 'nginx-on-b']) expect(overview).toContain(name);
  await b.run('rm /etc/nginx/conf.d/typo.conf; systemctl start nginx');
  await isPaged(/^resolved: nginx-on-b/);
  expect(await headlines()).toHaveLength(3);
}, 300_000);

it('traces the errors of a proxy on one host to the service on the other, and pages once', async () => {
  const before = (await headlines()).length;
  await a.write('/etc/nginx/conf.d/api.conf', 'server { listen 90; location / { proxy_pass http://10.0.0.2:3000; } }');
  await a.run('systemctl reload nginx');
  await b.write('/srv/api.cjs', `require('http').createServer((_, answer) => setTimeout(() => answer.end(), 200)).listen(3000)`);
  await b.run(`printf '[Service]\\nExecStart=node /srv/api.cjs' >/etc/systemd/system/api.service; systemctl start api`);
  await desk.run('touch load; (while [ -e load ]; do curl -s 10.0.0.1:90/; sleep 0.1; done) >/dev/null 2>&1 &');
  await vi.waitFor(async () => expect(await said('reknit status')).toMatch(/ok elsewhere .*api-on-b/), SOON);
  await b.run('systemctl kill -s KILL api');
  const proxyCondition = async (): Promise<unknown> => {
    const { conditions } = JSON.parse((await a.try('reknit status --json --data /var/lib/reknit')).stdout);
    return conditions.find(({ name }: { name: string }) => name === 'nginx-on-a');
  };
  await vi.waitFor(async () => expect(await proxyCondition()).toMatchObject({ causedBy: 'component/api-on-b' }), LATER);
  await b.run('systemctl start api');
  await isPaged(/^resolved: api-on-b/);
  await vi.waitFor(async () => expect(await proxyCondition()).toMatchObject({ state: 'ok' }), LATER);
  await desk.run('rm load');
  expect((await headlines()).slice(before)).toEqual([
    expect.stringMatching(/^api-on-b is down/),
    expect.stringMatching(/^resolved/),
  ]);
}, 300_000);

it('ignores a service on all hosts through the file', async () => {
  const refused = { code: 2, stderr: expect.stringContaining('reknit apply --fleet') };
  expect(await desk.try('reknit watch --ignore mailer')).toMatchObject(refused);
  expect(await a.try('reknit watch --disable')).toMatchObject(refused);
  await desk.run(`sed -i 's/^watch: true/watch: { ignore: [mailer] }/' fleet/reknit.yaml; reknit apply --fleet`);
  await vi.waitFor(() => desk.run('reknit status'), SOON);
  for (const host of ['a', 'b']) await isPaged(new RegExp(`^resolved: mailer-on-${host}`));
}, 300_000);

it('expects all that follows from the orderly stop of one host, so that a reboot pages nobody', async () => {
  const before = await headlines();
  await b.run('systemctl stop reknit');
  await vi.waitFor(async () => {
    const { conditions } = JSON.parse((await a.try('reknit status --json --data /var/lib/reknit')).stdout);
    const problems = conditions.filter(({ state }: { state: string }) => state !== 'ok');
    expect(problems).toEqual(expect.arrayContaining(['host/b', 'store'].map((id) => expect.objectContaining({ id }))));
    expect(problems.filter(({ expected }: { expected?: true }) => !expected)).toEqual([]);
  }, SOON);
  await b.run('systemctl start reknit');
  await vi.waitFor(() => desk.run('reknit status'), SOON);
  expect(await headlines()).toEqual(before);
}, 300_000);

it.each([
  ['a', 'to1', 'b'],
  ['b', 'to2', 'a'],
])(
  'pages the loss of host %s once, and then a failure on the host that is left',
  async (lost, cable, left) => {
    const [before, machine] = [(await headlines()).length, left === 'a' ? a : b];
    const news = async (): Promise<readonly string[]> => (await headlines()).slice(before);
    const ofHost = expect.stringContaining(`host ${lost} is down`);
    const [frozen, thawed] = ['STOP', 'CONT'].map((signal) => `systemctl kill -s ${signal} reknit`);
    // A machine that has died sends nothing.
    await (left === 'a' ? b : a).run(frozen!);
    await desk.run(`ip link set ${cable} down`);
    await vi.waitFor(async () => expect(await news()).toEqual([ofHost]), LATER);
    await machine.run(BREAK_NGINX);
    await vi.waitFor(
      async () => expect(await news()).toEqual([ofHost, expect.stringMatching(`^nginx-on-${left} is down`)]),
      SOON,
    );
    await desk.run(`ip link set ${cable} up`);
    await (left === 'a' ? b : a).run(thawed!);
    await machine.run('rm /etc/nginx/conf.d/typo.conf; systemctl start nginx');
    await vi.waitFor(
      async () => expect((await news()).slice(2)).toEqual(Array(2).fill(expect.stringMatching(/^resolved/))),
      LATER,
    );
  },
  300_000,
);

it('is taken off the hosts by the steps of the manual, which page nobody and stop no service', async () => {
  const [steps] = /^for h in a b; .*\nfor h in a b; .*$/m.exec(
    readFileSync(`${import.meta.dirname}/../../docs/watch.md`, 'utf8'),
  )!;
  const before = await headlines();
  await desk.run(steps.replaceAll('in a b', 'in 10.0.0.1 10.0.0.2'));
  for (const host of [a, b]) {
    await host.run('systemctl is-active nginx');
    const files = "find /etc /opt /usr/local/bin /var/lib -maxdepth 4 -path /opt/checkout -prune -o -name 'reknit*' -print";
    expect(await host.run(`pgrep -af '[/]var/lib/reknit' || true; ${files}`)).toBe('');
  }
  expect(await headlines()).toEqual(before);
}, 300_000);
