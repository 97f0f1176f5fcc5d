// `reknit watch` as a newcomer meets it: on a machine whose units and containers nobody has declared.
import { readFileSync } from 'node:fs';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { Machine } from './machine.js';
import { AS_NOBODY } from './remote-owner.js';
import { conditionsOf, incidentsOf, invocationsOf, SHOP } from './watched.js';

const SOON = { timeout: 60_000, interval: 500 };
const BREAK_NGINX = 'echo "lisen 80;" >/etc/nginx/conf.d/typo.conf; ! systemctl restart nginx';
const MEND_NGINX = 'rm /etc/nginx/conf.d/typo.conf; systemctl restart nginx';

let machine: Machine;
beforeAll(async () => {
  machine = await Machine.boot({ services: ['docker', 'nginx', 'postgresql', 'redis-server'], images: ['app'] });
  await machine.write('/srv/shop/docker-compose.yml', SHOP);
  await machine.run('cd /srv/shop; docker-compose up -d');
  await vi.waitFor(() => machine.run('docker ps | grep -q "(healthy)"'), SOON);
}, 600_000);
afterAll(() => machine.stop());

const hasConditions = (expected: object): Promise<void> =>
  vi.waitFor(async () => expect(await conditionsOf(machine)).toMatchObject(expected), SOON);

it('calls only a service with a health check healthy, and leaves nothing behind', async () => {
  const before = await invocationsOf(machine);
  const { code, stdout } = await machine.try('reknit watch --once');
  expect(
    stdout
      .split('\n')
      .slice(0, 6)
      .map((line) => line.trim().split(/ {2,}/)),
  ).toEqual([
    ['nginx', 'unit', 'running, not probed'],
    ['postgresql', `unit postgresql@${await machine.postgresVersion()}-main`, 'running, not probed'],
    ['redis-server', 'unit', 'running, not probed'],
    ['shop-web', 'container shop/web', 'healthy, by its own health check'],
    ['shop-worker', 'container shop/worker', 'running, not probed'],
    [''],
  ]);
  expect(code).toBe(0);
  expect(await invocationsOf(machine)).toEqual(before);
  expect(await machine.run('ls -A /root /tmp /var/lib | grep reknit || true; pgrep -x journalctl || true')).toBe('');
});

it('names the cause of a failed unit from the journal, in JSON that fits its schema', async () => {
  await machine.run(BREAK_NGINX);
  const { code, stdout } = await machine.try('reknit watch --once --json');
  const look = JSON.parse(stdout);
  const schema = JSON.parse(readFileSync(new URL('../../packages/cli/schemas/watch.schema.json', import.meta.url), 'utf8'));
  expect(new Ajv2020().validate(schema, look)).toBe(true);
  expect([code, look.isWell]).toEqual([1, false]);
  expect(look.services[0]).toMatchObject({ name: 'nginx', state: 'down', rootCause: expect.any(Object) });
  expect(JSON.stringify(look.services[0].rootCause)).toContain('typo.conf');
});

it('shows a user without rights the failure, and says what it cannot read', async () => {
  const { code, stdout } = await machine.try(`cd /; ${AS_NOBODY} reknit watch --once`);
  expect(stdout).toMatch(/nginx +unit +down for/);
  for (const lack of ['The journal cannot be read', 'No container is shown', "other users' processes"])
    expect(stdout).toContain(lack);
  expect(code).toBe(1);
  await machine.run(MEND_NGINX);
});

it('does not blame a failed start on what an earlier run has logged', async () => {
  await machine.write('/etc/nginx/conf.d/api.conf', 'server { listen 90; location / { proxy_pass http://127.0.0.1:9999; } }');
  await machine.run(`systemctl restart nginx; curl -s 127.0.0.1:90; sleep 3; ${BREAK_NGINX}`);
  const rootCause = async (): Promise<string> =>
    JSON.stringify(JSON.parse((await machine.try('reknit watch --once --json')).stdout).services[0].rootCause);
  const ofTypo = await rootCause();
  // This failure is written to the error log too, below the old line.
  await machine.run(`echo 'server { listen 127.0.0.1:6379; }' >/etc/nginx/conf.d/typo.conf; ! systemctl restart nginx`);
  const ofPort = await rootCause();
  await machine.run(`rm /etc/nginx/conf.d/api.conf; systemctl reset-failed nginx; ${MEND_NGINX}`);
  expect([ofTypo, ofPort]).toEqual([expect.stringContaining('typo.conf'), expect.stringContaining('6379')]);
  expect(ofTypo + ofPort).not.toContain('9999');
});

it('names the error of the last attempt of a unit and of a container', async () => {
  await machine.write('/srv/twice/run.sh', 'cat /srv/first.conf');
  await machine.write('/etc/systemd/system/twice.service', '[Service]\nExecStart=sh /srv/twice/run.sh');
  await machine.run(`systemctl start twice; ! docker run --name again -v /srv/twice:/srv/twice app sh /srv/twice/run.sh; sleep 3
    echo 'echo "Error: DATABASE_URL is not set"; exit 1' >/srv/twice/run.sh; systemctl start twice; ! docker start -a again`);
  await vi.waitFor(() => machine.run('systemctl is-failed twice'), SOON);
  const { stdout } = await machine.try('reknit watch --once');
  await machine.run('docker rm again; systemctl reset-failed twice');
  expect(stdout).toMatch(/\n {2}twice: .*DATABASE_URL/);
  expect(stdout).toMatch(/\n {2}again: .*DATABASE_URL/);
  expect(stdout).not.toContain('first.conf');
});

it.each(['systemctl restart plain', 'systemctl stop plain; systemctl start plain'])(
  'calls a unit without its env file down, and not stopped, after: %s',
  async (commands) => {
    await machine.write('/etc/systemd/system/plain.service', '[Service]\nEnvironmentFile=/etc/plain.env\nExecStart=sleep 1000');
    await machine.run(`touch /etc/plain.env; systemctl start plain; rm /etc/plain.env; ${commands} || journalctl --sync`);
    const { code, stdout } = await machine.try('reknit watch --once');
    await machine.run('systemctl reset-failed plain');
    expect(stdout).toMatch(/plain +unit +down for .*\/etc\/plain.env is missing/);
    expect(code).toBe(1);
  },
);

it('names a frozen unit, and a crashed container without its secret', async () => {
  await machine.run(`systemctl kill -s STOP redis-server
    docker run --name job -e TOKEN=hunter2hunter2 app sh -c 'echo "Error: login with $TOKEN was refused"; exit 1' || true`);
  const { stdout } = await machine.try('reknit watch --once');
  await machine.run('systemctl kill -s CONT redis-server; docker rm job');
  expect(stdout).toMatch(/redis-server +unit +failing/);
  expect(stdout).toMatch(/job +container +down for/);
  expect(stdout).toContain('login with');
  expect(stdout).not.toContain('hunter2');
});

it('finds the cause of a crash loop even in the moment in which the unit runs', async () => {
  await machine.write(
    '/srv/loop.sh',
    'echo >>/srv/starts; [ $(wc -l </srv/starts) -lt 5 ] || exec sleep 1000; cat /etc/loop.conf',
  );
  await machine.run('systemd-run --unit=loop -p Restart=always -p StartLimitBurst=50 bash /srv/loop.sh');
  await vi.waitFor(() => machine.run('systemctl status loop | grep -q "sleep 1000"'), SOON);
  const { stdout } = await machine.try('reknit watch --once');
  await machine.run('systemctl stop loop');
  expect(stdout).toMatch(/loop +unit +failing/);
  expect(stdout).toContain('it keeps exiting: 4 restarts in the last 5 min');
  expect(stdout).toContain('/etc/loop.conf');
});

it('keeps watching as a unit, and follows services that come and go without an incident', async () => {
  // The unit takes the place of a watch that was started by hand.
  await machine.run(
    'reknit watch -d; reknit unit --watch >/etc/systemd/system/reknit-watch.service; systemctl enable --now reknit-watch',
  );
  await hasConditions({ nginx: 'ok', postgresql: 'ok', 'shop-web': 'ok' });
  await machine.run(`docker run -d --name late --init app sleep 1000
    systemd-run --unit=api node -e "require('http').createServer().listen(3000)"`);
  await hasConditions({ late: 'ok', api: 'ok' });
  await machine.run('docker rm -f late; systemctl stop api');
  await vi.waitFor(
    async () => expect(Object.keys(await conditionsOf(machine)).filter((name) => /late|api/.test(name))).toEqual([]),
    SOON,
  );
  expect(await incidentsOf(machine)).toEqual([]);
});

it('comes back after all its processes were killed, and outlasts Ctrl-C in a second command', async () => {
  await machine.run('systemctl kill -s KILL reknit-watch');
  await hasConditions({ nginx: 'ok' });
  await vi.waitFor(() => machine.run('systemctl is-active reknit-watch'), SOON);
  await machine.run(`set -m; reknit watch >second.out 2>&1 &
    until grep -q 'watching already' second.out; do kill -0 $!; sleep 0.2; done; kill -INT $!; wait $!`);
  expect(await machine.run('cat second.out')).toContain('goes on in the background');
  await hasConditions({ nginx: 'ok' });
});

it('explains a failure with why, logs and incidents, and does not repair it', async () => {
  await machine.run(BREAK_NGINX);
  await vi.waitFor(async () => expect((await machine.try('reknit why nginx')).stdout).toContain('typo.conf'), SOON);
  expect(await machine.run('reknit logs nginx')).toContain('unknown directive "lisen"');
  expect(await incidentsOf(machine)).toEqual(['nginx-1']);
  // The services that came and went are no deploy that could be blamed.
  expect((await machine.try('reknit why nginx')).stdout).not.toContain('revision');
  expect((await machine.try('systemctl is-active nginx')).stdout).toBe('failed');
  await machine.run(MEND_NGINX);
  await hasConditions({ nginx: 'ok' });
});

it('reads the error of a start that has failed before the watch heard of the restart', async () => {
  await machine.write('/etc/systemd/system/nginx.service.d/slow.conf', '[Service]\nExecStopPost=sleep 1.5');
  await machine.run(`systemctl daemon-reload; systemctl kill -s STOP reknit-watch
    echo "rot /srv;" >/etc/nginx/conf.d/typo.conf; ! systemctl restart nginx; systemctl kill -s CONT reknit-watch`);
  const why = async (): Promise<string> => (await machine.try('reknit why nginx')).stdout;
  await vi.waitFor(async () => expect(await why()).toMatch(/is down: it has an invalid configuration.*directive "rot"/s), SOON);
  await machine.run(`rm -r /etc/systemd/system/nginx.service.d; systemctl daemon-reload; ${MEND_NGINX}`);
  await hasConditions({ nginx: 'ok' });
});

it('prints a file that takes the place of the watch, and no service notices that', async () => {
  const file = await machine.run('reknit watch --print | tee all.yaml');
  expect(file).toContain('  nginx:\n    unit: nginx\n    # detect: [{ http: "http://127.0.0.1:80/" }]');
  expect(file).toContain('  shop-web:\n    container: shop/web\n');
  const before = await invocationsOf(machine);
  await machine.run(`sed -e 's/# detect/detect/' -e '/^watch:/d' -e '/shop-worker:/,$d' all.yaml >reknit.yaml`);
  expect((await machine.try('reknit apply -f reknit.yaml --data /var/lib/reknit-watch')).stderr).toContain('reknit down');
  await machine.run(`systemctl disable --now reknit-watch
    reknit unit --system >/etc/systemd/system/reknit.service; systemctl enable --now reknit`);
  await vi.waitFor(
    async () =>
      expect(await conditionsOf(machine)).toEqual({ nginx: 'ok', postgresql: 'ok', 'redis-server': 'ok', 'shop-web': 'ok' }),
    SOON,
  );
  await machine.run('systemctl stop reknit');
  expect(await invocationsOf(machine)).toEqual(before);
  expect(await machine.run('pgrep -x journalctl || true')).toBe('');
});
