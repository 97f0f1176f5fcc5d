// Services without a probe, judged by their logs. All faults begin at one moment, beside services that only look alike.
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { CHECKOUT, Machine } from './machine.js';
import { receivedOn, startReceiver } from './receiver.js';

const SOON = { timeout: 120_000, interval: 3000 };
const APP = 'node /srv/logging-app.mjs';
const PSQL = 'psql -qAt -h 127.0.0.1 -U postgres';
const UNITS = {
  app: `${APP} silent 3001`,
  harmless: `${APP} harmless 3002`,
  reporting: `${APP} reporting 3007`,
  failing: `${APP} failing`,
  idle: `${APP} idle`,
  calling: `${APP} calling 3004`,
  locked: 'sh /srv/locked.sh',
  crowded: 'nginx -c /srv/crowded.conf',
};
const FILES = {
  '/etc/nginx/sites-enabled/default': 'server { listen 80; location / { proxy_pass http://127.0.0.1:3001; } }',
  '/etc/postgresql/15/main/pg_hba.conf': 'host all all 127.0.0.1/32 trust\nlocal all all trust',
  '/srv/crowded.conf': `daemon off; pid /run/crowded.pid; error_log /var/log/crowded.log; events { worker_connections 16; }
    http { access_log /var/log/crowded-access.log; client_header_timeout 600s; server { listen 3005; return 200; } }`,
  '/srv/locked.sh': `while sleep 1; do echo "insert into jobs values (1); select 'job done';"; done | ${PSQL}`,
  '/srv/own/reknit.yaml': JSON.stringify({ components: { own: { command: [...APP.split(' '), 'logging', '3006'] } } }),
};
/** What the page about each broken service says. */
const PAGES = {
  nginx: /^nginx is down: app-1: .*TypeError.*logging-app\.mjs/,
  box: /TypeError.*logging-app\.mjs/,
  reporting: /TypeError.*logging-app\.mjs/,
  failing: /TypeError.*logging-app\.mjs/,
  calling: /127\.0\.0\.1:3004/,
  // The titles of its processes prove the lock, so the database leads the page of the worker that waits.
  postgresql: /^postgresql is degraded: locked: queries wait for a lock in postgresql, which session \d+ .*pg_blocking_pids/s,
  // It calls nobody, so the failures beside it are no part of its page.
  crowded: /^(?!.*(?:TypeError|postgresql))crowded is down: it has reached its connection limit/s,
};

let machine: Machine;
beforeAll(async () => {
  machine = await Machine.boot({ services: ['docker', 'redis-server'], images: ['app'] });
  for (const [path, text] of Object.entries(FILES)) await machine.write(path, text);
  for (const [name, command] of Object.entries(UNITS))
    await machine.write(
      `/etc/systemd/system/${name}.service`,
      `[Service]\nExecStart=${command}\n[Install]\nWantedBy=multi-user.target`,
    );
  await startReceiver(machine);
  await machine.run(`cp ${CHECKOUT}/tests/owners/logging-app.mjs /srv
    systemctl start postgresql@15-main nginx; ${PSQL} -c 'create table jobs (n int)'
    for words in 'hanging 3004' 'greedy 3005'; do setsid ${APP} $words >/dev/null 2>&1 & done
    docker run -d --init --name box -p 3003:80 -v /srv:/srv app ${APP} logging 80
    systemctl enable --now ${Object.keys(UNITS).join(' ')}
    cd /srv/own; reknit up -d -f reknit.yaml --data /srv/own/data`);
  await vi.waitFor(
    () => machine.run('for port in 80 3002 3003 3004 3005 3006 3007; do echo $port; curl -sf 127.0.0.1:$port; done'),
    SOON,
  );
  await machine.run(`setsid ${APP} users 80,3002,3003,3005,3006,3007 >/dev/null 2>&1 &
    reknit watch -d --page http://127.0.0.1:9900/`);
}, 600_000);
afterAll(() => machine.stop());

async function statesOf(data = '/var/lib/reknit-watch'): Promise<Record<string, string>> {
  type Told = Record<'kind' | 'name' | 'state' | 'reason', string>;
  const all: Told[] = JSON.parse((await machine.try(`reknit status --json --data ${data}`)).stdout).conditions;
  return Object.fromEntries(
    all.flatMap(({ kind, name, state, reason }) => (kind === 'component' ? [[name, `${state}: ${reason}`]] : [])),
  );
}

const each = (names: readonly string[], pattern: RegExp): object =>
  Object.fromEntries(names.map((name) => [name, expect.stringMatching(pattern)]));
const pages = async (kind: 'problem' | 'end'): Promise<readonly string[]> =>
  (await receivedOn(machine)).flatMap((page) => (page.test || 'resolved' in page !== (kind === 'end') ? [] : (page.text ?? [])));
const lookOnce = async (): Promise<Record<string, string>> => {
  const { services }: { services: Record<string, string>[] } = JSON.parse(
    (await machine.try('reknit watch --once --json')).stdout,
  );
  return Object.fromEntries(services.map(({ component, state, reason }) => [component, `${state}: ${reason}`]));
};

it('calls a service serving whose log has successes', async () => {
  const serving = each(['nginx', 'box', 'harmless', 'failing', 'idle', 'calling', 'locked'], /^ok: serving/);
  await vi.waitFor(async () => expect(await statesOf()).toMatchObject(serving), SOON);
  expect(await lookOnce()).toMatchObject(each(['nginx', 'box', 'harmless'], /^running: serving/));
});

it('sends one page for each outage, with its error and without a path, also after a rotation', async () => {
  await machine.run(`mv /var/log/nginx/access.log /var/log/nginx/access.log.1; nginx -s reopen; touch /srv/fault
    (echo 'begin; lock jobs;'; while test -e /srv/fault; do sleep 1; done) 2>&1 | ${PSQL} >/dev/null 2>&1 &`);
  await vi.waitFor(async () => {
    const texts = await pages('problem');
    for (const [name, told] of Object.entries(PAGES))
      expect(texts.filter((text) => text.startsWith(`${name} is `))).toEqual([expect.stringMatching(told)]);
  }, SOON);
  expect(JSON.stringify(await receivedOn(machine))).not.toMatch(/sesame|abracadabra/);
  expect(await statesOf()).toMatchObject({
    ...each(['nginx', 'box'], /^down: .*status 500/),
    ...each(['reporting', 'failing', 'calling', 'locked', 'crowded'], /^(degraded|down)/),
    ...each(['harmless', 'idle', 'redis-server'], /^ok/),
  });
  expect(await statesOf('/srv/own/data')).toMatchObject(each(['own'], /^down: .*status 500/));
});

it('proves the outage in one look, by the past in the access log', async () => {
  expect(await lookOnce()).toMatchObject({
    ...each(['nginx', 'box'], /^failing: .*status 500/),
    ...each(['harmless'], /^running/),
  });
});

it('ends each page when the successes are back, and has sent no other', async () => {
  await machine.run('rm /srv/fault');
  await vi.waitFor(async () => expect(await statesOf()).toMatchObject(each([...Object.keys(PAGES), 'locked'], /^ok/)), SOON);
  const count = Object.keys(PAGES).length;
  await vi.waitFor(async () => expect(await pages('end')).toHaveLength(count), SOON);
  expect(await pages('problem')).toHaveLength(count);
});
