// Services without a probe, judged by their sockets. All faults begin at one moment, beside services that only look alike.
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { CHECKOUT, Machine } from './machine.js';

const SOON = { timeout: 90_000, interval: 3000 };
const HERE = `${CHECKOUT}/tests/owners`;
const [WATCH_DATA, OWN_DATA] = ['--data /var/lib/reknit-watch', '--data /srv/own/data'];
const UNITS = {
  stuck: 'deadlock 3001',
  mute: 'mute 3002',
  leaky: 'leak 3003',
  crowded: 'crowd 3004',
  socket: 'deadlock /run/app.sock',
  busy: 'busy 3006',
  calm: 'none 3007',
  lonely: 'deadlock 3008',
};
const CAUSES = {
  stuck: 'deadlock',
  mute: 'deadlock',
  leaky: 'descriptors-exhausted',
  crowded: 'pool-exhausted',
  socket: 'deadlock',
  box: 'deadlock',
};
const BROKEN = Object.keys(CAUSES).sort();
const USERS = `systemd-run -q --unit users node ${HERE}/client-users.mjs 3001 3002 3003 3004 /run/app.sock 3009 3010`;
const RECEIVER = `http.createServer(async (request, response) => {
  fs.appendFileSync('/srv/pages', JSON.stringify(JSON.parse(Buffer.concat(await request.toArray()))) + '\\n');
  response.end();
}).listen(9000)`;
const OWN = {
  components: {
    own: { command: ['node', `${HERE}/client-app.mjs`, 'mute', '3010'], detect: [{ http: 'http://127.0.0.1:3010/health' }] },
  },
};

interface Told {
  readonly name: string;
  readonly state: string;
  readonly reason: string;
  readonly rootCause?: { readonly name: string };
}

let machine: Machine;
beforeAll(async () => {
  machine = await Machine.boot({ services: ['docker', 'redis-server'], images: ['app'] });
  await machine.write('/srv/receiver.cjs', `const [http, fs] = [require('http'), require('fs')]; ${RECEIVER}`);
  await machine.write('/srv/own/reknit.yaml', JSON.stringify(OWN));
  for (const [name, words] of Object.entries(UNITS))
    await machine.write(
      `/etc/systemd/system/${name}.service`,
      `[Service]\nLimitNOFILE=256\nExecStartPre=rm -f /run/${name === 'socket' ? 'app' : name}.sock\nExecStart=node ${HERE}/client-app.mjs ${words}`,
    );
  await machine.run(`mkdir /srv/faults; touch /srv/pages; cp ${HERE}/client-app.mjs /srv; systemctl start ${Object.keys(UNITS).join(' ')}
    node /srv/receiver.cjs >/dev/null 2>&1 &
    docker run -d --init --name box -p 3009:80 -v /srv:/srv app node /srv/client-app.mjs deadlock 80
    reknit up -d -f /srv/own/reknit.yaml ${OWN_DATA}`);
  await vi.waitFor(
    () => machine.run('for port in 3001 3002 3003 3004 3006 3007 3008 3009; do curl -sf localhost:$port; done'),
    SOON,
  );
  await machine.run(`${USERS}; reknit watch -d --page http://127.0.0.1:9000/`);
}, 600_000);
afterAll(() => machine.stop());

async function conditions(flags = WATCH_DATA): Promise<Record<string, Told>> {
  const all: (Told & { kind: string })[] = JSON.parse((await machine.try(`reknit status --json ${flags}`)).stdout).conditions;
  return Object.fromEntries(all.filter(({ kind }) => kind === 'component').map((each) => [each.name, each]));
}

const each = (names: readonly string[], told: object): object => Object.fromEntries(names.map((name) => [name, told]));
const hasConditions = (expected: object, flags = WATCH_DATA): Promise<void> =>
  vi.waitFor(async () => expect(await conditions(flags)).toMatchObject(expected), SOON);

/** Returns the services that have had a page of this kind. */
async function paged(kind: 'problem' | 'end'): Promise<readonly string[]> {
  const lines = (await machine.run('cat /srv/pages')).split('\n').filter(Boolean);
  const pages: { subject: string; resolved?: true }[] = lines.map((line) => JSON.parse(line));
  const alike = pages.filter(
    ({ subject, resolved }) => subject.startsWith('component/') && (resolved ? 'end' : 'problem') === kind,
  );
  return [...new Set(alike.map(({ subject }) => subject.replace('component/', '')))].sort();
}

const mainPids = (): Promise<string> => machine.run("pgrep -f '^[^ ]*node .*client-app' | sort");

it('calls a service with clients serving, and one without them not probed', async () => {
  await hasConditions({
    ...each(['stuck', 'mute', 'leaky', 'crowded', 'busy', 'calm', 'redis-server', 'box'], { reason: 'serving' }),
    lonely: { reason: 'running, not probed' },
  });
  // The healthy past must be long enough to have long polls in it.
  await vi.waitFor(() => machine.run("test $(redis-cli info commandstats | grep -oP 'ping:calls=\\K\\d+') -ge 25"), SOON);
  const { code, stdout } = await machine.try(`reknit status ${WATCH_DATA}`);
  expect([code, stdout]).toEqual([0, expect.stringMatching(/stuck.* serving/)]);
});

it('pages each service that fails its clients with its cause, and restarts none', async () => {
  const before = await mainPids();
  await machine.run('touch /srv/faults/on');
  await vi.waitFor(async () => expect(await paged('problem')).toEqual(BROKEN), SOON);
  const causes = Object.entries(CAUSES).map(([service, name]) => [service, { state: 'down', rootCause: { name } }]);
  await hasConditions({ ...Object.fromEntries(causes), ...each(['busy', 'calm', 'lonely', 'redis-server'], { state: 'ok' }) });
  await hasConditions({ own: { state: 'down', reason: expect.stringContaining('its clients give up') } }, OWN_DATA);
  expect((await machine.try(`reknit status ${OWN_DATA}`)).code).toBe(1);
  expect(await mainPids()).toBe(before);
});

it('says in one look which queues stand still, and shows open requests only as a fact', async () => {
  const { code, stdout, stderr } = await machine.try('reknit watch --once --json');
  const services: (Told & { waiting?: string })[] = JSON.parse(stdout).services;
  expect([code, stderr]).toEqual([1, '']);
  expect(
    services
      .filter(({ state }) => state !== 'running')
      .map(({ name }) => name)
      .sort(),
  ).toEqual(['box', 'socket', 'stuck']);
  expect(services.find(({ name }) => name === 'redis-server')?.waiting).toContain('have been open');
});

it('ends no page while the clients stay away, even under a new agent, and each when they are served', async () => {
  await machine.run(`systemctl stop users; reknit down ${WATCH_DATA}; reknit watch -d`);
  await hasConditions({ mute: { state: 'down', reason: expect.stringContaining('no client has been served since') } });
  expect(await paged('end')).toEqual([]);
  await machine.run(`rm /srv/faults/on; ${USERS}; systemctl restart stuck leaky crowded; docker restart -t 0 box`);
  const served = BROKEN.filter((name) => name !== 'socket');
  await vi.waitFor(async () => expect(await paged('end')).toEqual(served), SOON);
  expect(await paged('problem')).toEqual(BROKEN);
});
