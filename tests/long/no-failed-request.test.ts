// A fleet that `reknit install` has set up serves 50 requests a second through everything that an operator does to it. Each machine
// has an nginx. Half of the requests use keep-alive, before and behind it.
// They go to all of them in turn, except to one that is about to be turned off.
// Each writes to a PostgreSQL through its proxy, and each deploy migrates that.

import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { expect, onTestFailed, test } from 'vitest';
import { parse } from 'yaml';
import { BROKEN, componentsOf, envFileOf, NGINX, nginxConfig, SERVER } from '../../scripts/deploy-site.mjs';
import { canHaveMachines, type MachineName, Site } from '../support/machines/site.js';
import { ADDRESSES } from '../support/machines/system-files.js';
import { makeTarballs } from '../support/machines/tarballs.js';
import { LAUNCHER, type Running, type Status } from '../support/reknit-command.js';
import { atEnd } from '../support/scratch.js';

const REQUESTS = fileURLToPath(new URL('../support/machines/requests.mjs', import.meta.url));
const WRITE_ROW = fileURLToPath(new URL('../support/machines/write-row.cjs', import.meta.url));
const FIRST: readonly MachineName[] = ['a', 'b', 'c'];
const ALL: readonly MachineName[] = [...FIRST, 'd'];
const STALL_MS = 60_000;
/** Requests that are sent this long after a command show which version serves. */
const AFTERMATH_MS = 1000;
const UPSTREAMS = {
  file: '/srv/web.upstream',
  format: 'nginx',
  reload: ['env', '-C', '/srv', ...NGINX, '-s', 'reload'],
  pidFile: '/srv/nginx.pid',
};

const DATABASE = {
  driver: 'postgres',
  hosts: FIRST,
  data: '/srv/db',
  user: 'postgres',
  env: { POSTGRES_PASSWORD: 'one-password', REPLICATION_PASSWORD: 'another-password' },
  settings: { shared_buffers: '16MB' },
  replication: { proxy: 6432 },
};
const LOGIN = { PGHOST: '127.0.0.1', PGPORT: '6432', PGUSER: 'postgres', PGPASSWORD: DATABASE.env.POSTGRES_PASSWORD };
/** Only these phases may change the primary. In the others no query may fail, and no connection may end. */
const SWITCHES_OVER = /^(a drain|shutdown of .|a fourth host)$/;

const site = new Site();
atEnd(() => site.close());
let load: Running;

const read = (host: MachineName, path: string): string => readFileSync(site.fileOn(host, path), 'utf8');

/** The machine of each instance, as the proxy on this one knows it. */
const placesAt = (host: MachineName) =>
  [...read(host, UPSTREAMS.file).matchAll(/^server ([\d.]+):/gm)].map(([, ip]) => ALL.find((each) => ADDRESSES[each] === ip)!);

const statusOn = async (host: MachineName): Promise<Status> =>
  JSON.parse((await site.start('ssh', host, 'reknit status --json').ended()).output);

async function untilHealthy(host: MachineName): Promise<void> {
  const problems = async () => (await statusOn(host)).conditions.filter(({ state }) => state !== 'ok');
  await expect.poll(problems, { interval: 3000 }).toEqual([]);
}

const startNginx = (host: MachineName) => site.type(`ssh ${host} 'cd /srv && setsid -f ${NGINX.join(' ')} >>nginx.log 2>&1'`);

async function prepare(fresh: readonly MachineName[]): Promise<void> {
  const files = {
    'server.cjs': SERVER,
    'web.env': 'ADDRESS=0.0.0.0\n',
    'web.upstream': 'server 127.0.0.1:1 down;\n',
    'nginx.conf': nginxConfig('80', UPSTREAMS.file),
  };
  for (const host of fresh) {
    for (const [name, text] of Object.entries(files)) writeFileSync(site.fileOn(host, `/srv/${name}`), text);
    await startNginx(host);
  }
}

async function install(hosts: readonly MachineName[], fresh: readonly MachineName[]): Promise<void> {
  await prepare(fresh);
  await site.type(`reknit init --remote-commands --hosts ${hosts.map((host) => `${host}=${ADDRESSES[host]}`)}
    reknit install --tarball light.tar.gz`);
}

async function deploy(version: string, whenCutOff = 'run'): Promise<void> {
  const file = site.atDesk('fleet/reknit.yaml');
  const web = { cwd: '/srv', envFile: `/srv/${envFileOf(version)}`, ports: 8001, upstreams: UPSTREAMS, whenCutOff };
  const programs = componentsOf(version, {
    ...web,
    env: { ...LOGIN, VERSION: version, WORK: WRITE_ROW },
    rollout: { failAfter: '10s' },
  });
  const type = version === 'fails-migration' ? 'no_such_type' : 'int';
  const command = [
    'psql',
    '-c',
    `create table if not exists visits (); alter table visits add if not exists "${version}" ${type}`,
  ];
  const migrate = { ...programs.migrate, command, env: LOGIN, recover: { dependsOn: ['db', 'db-proxy'] } };
  const components = { db: parse(readFileSync(file, 'utf8')).components?.db ?? DATABASE, ...programs, migrate };
  writeFileSync(file, `${readFileSync(file, 'utf8').split(/^components:/m)[0]}components: ${JSON.stringify(components)}\n`);
  const { code, output, errors } = await site.start('reknit', 'apply', '--fleet').ended();
  expect(code, output + errors).toBe(BROKEN.includes(version) ? 1 : 0);
}

const writeFronts = (hosts: readonly MachineName[]): void =>
  writeFileSync(
    site.atDesk('fronts'),
    JSON.stringify(hosts.flatMap((host) => ['', 'kept'].map((path) => `http://${ADDRESSES[host]}/${path}`))),
  );

async function takeOutcome(): Promise<{ sent: number; repeated: number; failures: string[]; serves: string[] }> {
  const from = load.output.length;
  load.signal('SIGUSR2');
  return JSON.parse(await load.said(/(\{.*\})\n/, from));
}

async function sendTo(hosts: readonly MachineName[]): Promise<void> {
  writeFronts(hosts);
  expect.soft((await takeOutcome()).failures).toEqual([]);
}

/** No request may fail, and this version must serve afterwards. */
async function phase(title: string, version: string, work: () => Promise<unknown>): Promise<void> {
  const [begun, errors] = [performance.now(), site.fileOn('desk', '/mnt/database-errors')];
  writeFileSync(errors, '');
  await work();
  const seconds = (performance.now() - begun) / 1000;
  await sleep(AFTERMATH_MS);
  const { sent, repeated, failures, serves } = await takeOutcome();
  console.log(
    `${title}: ${seconds.toFixed(1)} s, ${failures.length} of ${sent} requests failed, ${repeated} met a closed connection`,
  );
  expect.soft({ failures: failures.slice(0, 5), serves }, title).toEqual({ failures: [], serves: [version] });
  if (!SWITCHES_OVER.test(title)) expect.soft(readFileSync(errors, 'utf8').slice(0, 500), title).toBe('');
}

async function reboot(host: MachineName, version: string): Promise<void> {
  const others = FIRST.filter((each) => each !== host);
  await sendTo(others);
  await phase(`shutdown of ${host}`, version, () => site.shutDown(host));
  await expect.poll(() => placesAt(others[0]!).filter((each) => others.includes(each))).toHaveLength(2);
  await site.boot(host);
  await startNginx(host);
  await untilHealthy(host);
  await sendTo(FIRST);
}

async function stallStore(): Promise<void> {
  const pids = new Map<MachineName, number>();
  for (const host of ALL) {
    const member = (await statusOn(host)).members.find(({ endpoint }) => endpoint.includes(`/${ADDRESSES[host]}:`))!;
    pids.set(host, member.process.pid);
    // Its agent would otherwise end the stall, by replacing the member.
    await site.type(`ssh ${host} reknit mode observe ${member.name}`);
  }
  const signal = (name: string) => site.type(ALL.map((host) => `ssh ${host} kill -${name} ${pids.get(host)}`).join('\n'));
  await signal('STOP');
  await sleep(STALL_MS);
  expect(await statusOn('a')).toMatchObject({ health: 'unavailable' });
  await signal('CONT');
  await untilHealthy('a');
}

/** Requests that are on a machine when it loses its power must fail, so its programs move first. Its replica and its member stay. */
async function replaceDeadReplica(version: string): Promise<void> {
  const others = ALL.filter((host) => host !== 'c');
  const processes = () =>
    site.type(others.map((host) => `ssh ${host} "pgrep -f '[p]roxy-main|[a]gent --config|[d]ata-dir='"`).join('\n'));
  await phase('a drain', version, () => site.type('ssh a reknit host drain c'));
  await sendTo(others);
  await site.boot('e');
  await prepare(['e']);
  const before = await processes();
  await phase("the loss of a replica's host", version, async () => {
    await site.powerOff('c');
    await expect.poll(async () => (await statusOn('a')).conditions.find(({ id }) => id === 'host/c')?.state).toBe('down');
  });
  const replace = `reknit host replace c e=${ADDRESSES.e} --confirm-off --tarball light.tar.gz`;
  await phase('its replacement', version, async () => console.log(await site.type(replace)));
  expect(await processes()).toBe(before);
  await untilHealthy('e');
  expect(await site.type('reknit install --tarball light.tar.gz --json')).toMatch(/"outcome": ?"unchanged"/);
  await sendTo([...others, 'e']);
}

test.skipIf(!canHaveMachines())(
  'deploys, broken versions, a drain, shutdowns, a new host, a stalled store and a replaced host fail no request',
  {
    timeout: 1_500_000,
  },
  async () => {
    onTestFailed(async () => {
      for (const host of ALL)
        console.error(host, (await site.start('ssh', host, 'tail -n 30 journal; reknit logs agent -n 100').ended()).output);
    });
    await site.open(...ALL);
    await makeTarballs(site, {
      light: (await site.type(`ln -s ${LAUNCHER} /usr/local/bin/reknit; reknit --version`)).match(/\d\S+/)![0],
    });
    await install(FIRST, FIRST);
    await deploy('v0');
    writeFronts(FIRST);
    load = site.start('node', REQUESTS);
    await load.said(/begun/);

    for (const version of ['v1', 'v2']) await phase('a good deploy', version, () => deploy(version));
    await phase('a rollback', 'v1', () => site.type('reknit rollback --fleet'));
    for (const version of BROKEN) await phase(`a version that ${version}`, 'v1', () => deploy(version));
    await phase('a good deploy', 'v3', () => deploy('v3'));

    const [drained] = placesAt('a');
    await phase('a drain', 'v3', () => site.type(`ssh a reknit host drain ${drained}`));
    expect(placesAt('a').filter((host) => host !== drained)).toHaveLength(2);
    await site.type(`ssh a reknit host undrain ${drained}`);
    await reboot('b', 'v3');
    // From here on an instance must stop before it starts elsewhere, and needs the store or the promises of all other agents.
    await phase('a good deploy', 'v4', () => deploy('v4', 'stop'));
    for (const host of ['c', 'a'] as const) await reboot(host, 'v4');

    await phase('a fourth host', 'v4', () => install(ALL, ['d']));
    await untilHealthy('d');
    await sendTo(ALL);
    await phase('a rebalance', 'v4', () => site.type('ssh d reknit rebalance'));
    await phase('a good deploy', 'v5', () => deploy('v5', 'stop'));
    await phase('a stall of the store', 'v5', stallStore);
    await replaceDeadReplica('v5');
    await phase('a good deploy', 'v6', () => deploy('v6', 'stop'));
  },
);
