// Failures that their owner hardly shows, and what a newcomer types and forgets.
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { Deployment, SOON } from './deployment.js';
import { Machine } from './machine.js';
import { AS_NOBODY } from './remote-owner.js';
import { conditionsOf, SHOP } from './watched.js';

let machine: Machine;
let postgres: string;
beforeAll(async () => {
  machine = await Machine.boot({ services: ['docker', 'nginx', 'postgresql'], images: ['app'] });
  postgres = `postgresql@${await machine.postgresVersion()}-main`;
  await machine.write('/srv/shop/docker-compose.yml', SHOP);
  await machine.run('cd /srv/shop; docker-compose up -d');
}, 600_000);
afterAll(() => machine.stop());

const enable = (name: string, ...lines: string[]): Promise<string> =>
  machine.run(
    `cat >/etc/systemd/system/${name}.service; systemctl enable --now ${name}`,
    ['[Service]', ...lines, '[Install]', 'WantedBy=multi-user.target'].join('\n'),
  );
const until = (script: string): Promise<string> => vi.waitFor(() => machine.run(script), SOON);
const said = async (script: string): Promise<string> => (await machine.try(`exec 2>&1; ${script}`)).stdout;

async function look(): Promise<Readonly<Record<string, string>>> {
  type Service = { name: string; state: string; reason: string; rootCause?: { summary: string; nextStep: string } };
  const { services }: { services: Service[] } = JSON.parse((await machine.try('reknit watch --once --json')).stdout);
  return Object.fromEntries(
    services.map(({ name, state, reason, rootCause }) => [
      name,
      `${state}: ${reason}; ${rootCause?.summary}; ${rootCause?.nextStep}`,
    ]),
  );
}

it('reports a loop of exits with code 0, but not a job that systemd repeats each hour', async () => {
  await enable('again', 'ExecStart=/bin/true', 'Restart=always', 'RestartSec=2100ms');
  await enable('hourly', 'ExecStart=/bin/true', 'Restart=always', 'RestartSec=1h');
  await machine.run('docker run -d --name brief --network none --restart always app true');
  await until('[ $(systemctl show -P NRestarts again) -ge 3 ]; [ $(docker inspect -f {{.RestartCount}} brief) -ge 5 ]');
  const found = await look();
  await machine.run('systemctl disable --now again hourly; docker rm -f brief');
  expect(found.again).toMatch(/^(down|failing): it keeps exiting: \d+ restarts in the last 5 min/);
  expect(found.brief).toMatch(/^(down|failing): it keeps exiting/);
  expect(`${found.again} ${found.brief}`).not.toContain('oneShot');
  expect(found.hourly).toBeUndefined();
});

it('reports a container that could not be started, but not one that was only created', async () => {
  await machine.run('! docker run -d --name taken -p 80:80 app sleep 1000; docker create --name spare app true');
  const found = await look();
  await machine.run('docker rm taken spare');
  expect(found.taken).toMatch(/^down: .*; port 80 is in use by pid \d+ \(nginx\)/);
  expect(found.spare).toBeUndefined();
});

it('reports an enabled unit after reset-failed or a stray kill, shows its stop, and leaves out the end of its work', async () => {
  await enable('reset', 'ExecStart=/bin/cat /etc/reset.conf');
  await enable('done', 'ExecStart=/bin/true');
  for (const name of ['killed', 'stopped']) await enable(name, 'ExecStart=/bin/sleep 1000');
  await until('systemctl is-failed reset');
  await machine.run('systemctl reset-failed; systemctl stop stopped; kill $(systemctl show -P MainPID killed)');
  const found = await look();
  await machine.run('systemctl disable reset killed');
  const once = await machine.try('reknit watch --once');
  await machine.run('systemctl disable stopped');
  expect(once).toMatchObject({ code: 1, stdout: expect.stringMatching(/1 of \d+ services? is stopped/) });
  expect(found.reset).toMatch(/^down: .*reset\.conf/);
  expect(found.killed).toMatch(/^down: .*SIGTERM/);
  expect(found.stopped).toMatch(/^stopped: it was stopped through systemd/);
  expect(found.done).toBeUndefined();
});

it('lists a socket that has failed with its service only once the service is dismissed', async () => {
  await machine.write('/etc/systemd/system/echo.socket', '[Socket]\nListenStream=127.0.0.1:7007');
  await machine.write('/etc/systemd/system/echo.service', '[Service]\nExecStart=/bin/false');
  await machine.run('systemctl start echo.socket; curl -sm 2 127.0.0.1:7007 || true');
  await until('systemctl is-failed echo.socket');
  const listed = async (): Promise<readonly string[]> => Object.keys(await look()).filter((name) => name.startsWith('echo'));
  expect(await listed()).toEqual(['echo']);
  await machine.run('systemctl reset-failed echo.service');
  expect(await listed()).toEqual(['echo.socket']);
  await machine.run('systemctl reset-failed echo.socket');
});

it('takes a failed command without a name for no service, and a detached container for one', async () => {
  const before = Object.keys(await look());
  await machine.run('docker run app false || true; systemd-run --wait false || true; docker wait $(docker run -d app false)');
  const detached = await machine.run('docker ps --latest --format {{.Names}}');
  const added = Object.keys(await look()).filter((name) => !before.includes(name));
  await machine.run(`docker rm ${detached}`);
  expect(added).toEqual([detached]);
});

it('does not say that a server has finished at its start if it ran until its own stop command', async () => {
  await until(`[ $(ps -o etimes= $(systemctl show -P MainPID ${postgres})) -gt 12 ]`);
  await machine.run('cd /; runuser -u postgres -- /usr/lib/postgresql/*/bin/pg_ctl stop -D /var/lib/postgresql/*/main');
  await until(`systemctl is-failed ${postgres}`);
  const found = await look();
  await machine.run(`systemctl start ${postgres}`);
  expect(found[postgres]).toMatch(/^down: it exited cleanly by itself/);
  expect(found[postgres]).not.toContain('at its start');
});

it('takes the names that systemd and Docker use, and claims no answer that it has not asked for', async () => {
  await machine.run('reknit watch -d || true');
  // Compose 1 joins the parts of a name with underscores, and Compose 2 with hyphens.
  const id = await machine.run('docker ps -qf name=shop.web');
  const worker = await machine.run('docker ps -f name=shop.worker --format {{.Names}}');
  const unprobed = { 'nginx.service': 'nginx', [postgres]: 'postgresql', [worker]: 'shop-worker' };
  for (const [name, component] of Object.entries(unprobed))
    expect(await said(`reknit why ${name}`)).toContain(`${component}-1 running, not probed`);
  await until(`reknit why ${id} | grep 'shop-web-1 running and answering'`);
  expect(await machine.run(`reknit logs ${postgres} shop/web`)).toMatch(/postgresql-1 +\|/);
  expect(await said('reknit why shop_wep_1')).toContain('there is no component');
});

it('tells another user that the watch needs sudo', async () => {
  expect(await said(`cd /; ${AS_NOBODY} env HOME=/nonexistent reknit why nginx`)).toContain('use  sudo reknit why nginx');
  const edit = await machine.try(`cd /; ${AS_NOBODY} env HOME=/tmp/nobody reknit watch --ignore nginx`);
  expect(edit).toMatchObject({ code: 2, stderr: expect.stringContaining('runs here as root; use sudo') });
});

it('tells each failure once, claims no repair, and ends the alarm of what was mended or dismissed', async () => {
  const loops = ['one', 'two', 'three', 'four'];
  for (const name of loops)
    await enable(name, `ExecStart=/usr/bin/tail -f /etc/${name}.conf`, 'Restart=always', 'RestartSec=2100ms');
  await enable('job', 'Type=oneshot', 'ExecStart=/bin/false').catch(() => undefined);
  const shows = (state: string): Promise<void> =>
    vi.waitFor(
      async () => expect(await conditionsOf(machine)).toMatchObject(Object.fromEntries(loops.map((name) => [name, state]))),
      SOON,
    );
  await shows('down');
  await until('reknit status | grep "job: "');
  const status = await said('reknit status');
  expect(status.match(/systemd does not start it again/g)).toHaveLength(1);
  expect(status).not.toMatch(/under way|of 1 instance/);
  await machine.run(`cd /etc; touch ${loops.map((name) => `${name}.conf`).join(' ')}; systemctl reset-failed job`);
  await vi.waitFor(async () => expect(await said('reknit status')).toMatch(/no failure was found.*no open incident/s), SOON);
});

it('tells a file without its directory that the watch runs', async () => {
  await machine.write('/root/bare/extra.yaml', 'components: { nginx: { unit: nginx } }');
  expect(await said('cd bare; reknit apply -f extra.yaml')).toContain('reknit watch --print');
});

it('calls a found service down once a file gives it a mistyped name, and a removed container stopped', async () => {
  const typos =
    'components: { nginx: { unit: ngnix }, shop-web: { container: shop/wep }, shop-worker: { container: shop/worker } }';
  await machine.run(`cd bare; printf 'data: /var/lib/reknit-watch\\nwatch: true\\n' >plain.yaml
    (cat plain.yaml; echo '${typos}') >typo.yaml; reknit apply -f typo.yaml || true; docker rm -f $(docker ps -qf name=shop.worker)`);
  const showsTypos = async (): Promise<void> => {
    const status = await said('reknit status');
    expect(status).toMatch(/down +nginx: .*systemd knows no ngnix/);
    expect(status).toMatch(/down +shop-web: .*Docker knows no shop\/wep/);
    expect(status).toMatch(/stopped +shop-worker: /);
  };
  await vi.waitFor(showsTypos, SOON);
  await machine.run('reknit down; reknit watch -d || true');
  await vi.waitFor(showsTypos, SOON);
  await machine.run('reknit apply -f bare/plain.yaml --yes');
  await vi.waitFor(async () => expect(await conditionsOf(machine)).toMatchObject({ nginx: 'ok', 'shop-web': 'ok' }), SOON);
});

it('pages the reason for a mistyped name, and says how to end a forgotten watch', async () => {
  const own = new Deployment(machine, '/root/own');
  await own.declare({ web: { unit: 'ngnix' } });
  const cure = 'reknit down --data /var/lib/reknit-watch';
  expect(await said('cd own; reknit up -d -f reknit.yaml')).toContain(cure);
  await vi.waitFor(async () => expect(await own.pagesAbout('web')).toContain('systemd knows no ngnix'), SOON);
  // The watch was started in this folder, but has no claim on it.
  expect(await said('reknit status')).toMatch(new RegExp(`${cure}[^]*knows no ngnix`));
  expect(await said('reknit down')).toContain('The data is in /root/own/.reknit');
  expect(await said('reknit why nginx')).toContain('nginx-1 running');
  expect(await said('reknit down')).toContain('The watch has ended');
  expect(await said('reknit status --data /var/lib/reknit-watch')).toContain('start it with  reknit watch -d');
});

describe('a declared nginx', () => {
  let web: Deployment;
  const why = (pattern: RegExp): Promise<string> =>
    vi.waitFor(async () => {
      const text = await web.reknit('why nginx');
      expect(text).toMatch(pattern);
      return text;
    }, SOON);
  beforeAll(async () => {
    web = new Deployment(machine, '/root/web');
    await web.declare({ nginx: { unit: 'nginx', detect: [{ http: 'http://127.0.0.1/' }], recover: { mode: 'active' } } });
    await web.reknit('up -d -f reknit.yaml');
    await web.shows('nginx', { state: 'ok' });
  }, 120_000);
  afterAll(() => web.reknit('down'));

  it('is shown with its new main process after it has upgraded itself', async () => {
    const old = await machine.run('systemctl show -P MainPID nginx; service nginx upgrade >/dev/null');
    const pid = await until(`systemctl show -P MainPID nginx | grep -vx ${old}`);
    const row = new RegExp(`nginx-1 +${pid} +running .* MiB`);
    // The sweep over all units would take up to 30 s.
    await vi.waitFor(async () => expect(await web.reknit('status')).toMatch(row), { ...SOON, timeout: 15_000 });
    expect(await web.pagesAbout('nginx')).toBe('');
  });

  it('has not crashed after its own stop command, and is started only with an approval', async () => {
    await machine.run('nginx -s stop');
    const text = await why(/it exited cleanly by itself, and systemd does not start it again; its plan waits for an approval/);
    expect(await until('grep clean-exit web/pages')).toContain('waits for an approval');
    expect(`${text} ${await web.reknit('incidents')} ${await web.pagesAbout('nginx')}`).not.toContain('crash');
    expect(await said('systemctl is-active nginx')).toBe('inactive');
    await web.reknit(/approve \S+ --plan \w+/.exec(text)![0]);
    await web.shows('nginx', { state: 'ok' });
  });

  it('has the file blamed that its error names, although its main file was edited later', async () => {
    await machine.run(`cd /etc/nginx; echo 'lisen 80;' >conf.d/typo.conf; sleep 2; echo '# fine' >>nginx.conf
      ! systemctl restart nginx`);
    const text = await why(/this began after/);
    await machine.run('rm /etc/nginx/conf.d/typo.conf; systemctl restart nginx');
    expect(text).toContain('this began after the change of /etc/nginx/conf.d/typo.conf');
  });
});

it('does not call it a crash if systemd starts a unit again at once after its own stop command', async () => {
  const cache = new Deployment(machine, '/root/cache');
  await machine.run('systemctl start redis-server');
  await cache.declare({ redis: { unit: 'redis-server' } });
  await cache.reknit('up -d -f reknit.yaml');
  await cache.shows('redis', { state: 'ok' });
  await machine.run('redis-cli shutdown');
  await vi.waitFor(async () => expect(await cache.reknit('incidents')).toMatch(/redis-1 +clean-exit +resolved/), SOON);
  expect(await cache.pagesAbout('redis')).toBe('');
  await cache.reknit('down');
});

it('follows a failure from a unit through a published port and a container to another unit', async () => {
  await machine.write(
    '/srv/api.js',
    `require('http').createServer((_, answer) => {
      const socket = require('net').connect(6379, '172.17.0.1', () => answer.end(() => socket.end()));
      socket.on('error', (error) => answer.writeHead(500).end(console.error(error)));
    }).listen(80)`,
  );
  await machine.run(`systemctl start redis-server; redis-cli config set bind '*'
    docker run -d --name api --init -p 8081:80 -v /srv:/srv app node /srv/api.js
    echo 'server { listen 81; location / { proxy_pass http://127.0.0.1:8081; } }' >/etc/nginx/conf.d/api.conf; systemctl restart nginx`);
  await until('curl -f 127.0.0.1:81');
  const chain = new Deployment(machine, '/root/chain');
  await chain.declare({
    nginx: { unit: 'nginx', detect: [{ http: 'http://127.0.0.1:81/' }] },
    api: { container: 'api', detect: [{ http: 'http://127.0.0.1:8081/' }] },
    redis: { unit: 'redis-server' },
  });
  await chain.reknit('up -d -f reknit.yaml');
  const hasLearnt = async (): Promise<void> => expect(await chain.reknit('why nginx --json')).toMatch(/"calls": \[\s*"api"/);
  await vi.waitFor(hasLearnt, SOON);
  await machine.run('systemctl stop redis-server');
  const links = /nginx-1 .*\n +api-1 .*\n +redis-1 .*stopped through systemd/;
  await vi.waitFor(async () => expect(await chain.reknit('why nginx')).toMatch(links), SOON);
});
