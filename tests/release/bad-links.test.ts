// Three hosts in network namespaces, whose router drops a program's port, and then every packet of one host again and again.

import { readlinkSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { attempt } from '@reknit/base';
import { findProcesses, killQuietly, Namespace } from '@reknit/drill/rig';
import { expect, onTestFailed, onTestFinished, test } from 'vitest';
import { PATIENCE } from '../support/changing-fleet.js';
import { OWN_REDIS } from '../support/redis-choices.js';
import { LAUNCHER, Workbench } from '../support/reknit-command.js';

const HOSTS = ['a', 'b', 'c'];
const [WEB_PORTS, ONE_PORT] = [[8001, 8002, 8003], 8000];
const WEB = `require('http').createServer((_, answer) => answer.end('ok')).listen(process.env.PORT)`;
/** Prints how many of 30 requests fail, and how many wait for an instance that is out of reach. */
const CLIENT = `(async () => { const counts = [0, 0];
for (let turn = 0; turn < 30; turn++) await new Promise((next) => { const began = Date.now();
  require('http').get({ port: ${ONE_PORT}, host: '127.0.0.1', agent: false }, (answer) => next(answer.resume(), (counts[1] += Date.now() - began > 1400))).on('error', () => next(counts[0]++)) });
console.log(JSON.stringify(counts)) })()`;

const addressOf = (host: string): string => `10.0.${HOSTS.indexOf(host)}.2`;
const networkOf = (pid: number): string | undefined => attempt(() => readlinkSync(`/proc/${pid}/ns/net`));

async function openFleet() {
  const bench = new Workbench();
  const router = await Namespace.create([], 'echo 1 > /proc/sys/net/ipv4/ip_forward');
  const places = await Promise.all(HOSTS.map(() => Namespace.create()));
  onTestFinished(async () => {
    await bench.close();
    // The proxies of a database name no directory.
    const networks = places.map(({ pid }) => networkOf(pid) ?? 'gone');
    const isLeft = (pid: number): boolean => networks.includes(networkOf(pid) ?? '') && places.every((each) => each.pid !== pid);
    for (const pid of findProcesses(isLeft)) killQuietly(pid);
    for (const each of [router, ...places]) await each.close();
  });
  for (const [at, place] of places.entries()) {
    router.connect(`port${at}`, place, addressOf(HOSTS[at]!));
    router.ip(`address add 10.0.${at}.1/24 dev port${at}`);
    place.ip(`route add default via 10.0.${at}.1`);
  }
  const start = (host: string, ...words: string[]) => bench.startProgram(...places[HOSTS.indexOf(host)]!.wrapper, ...words);
  const reknit = (host: string, ...words: string[]) => start(host, LAUNCHER, ...words, '--data', host);
  bench.writeSecret();
  bench.write('pages');
  const hosts = Object.fromEntries(HOSTS.map((host) => [host, `${addressOf(host)}:7400`]));
  bench.write('reknit.yaml', {
    fleet: { hosts, secret: 'secret', insecure: true },
    cluster: { nodes: 'per-host' },
    pages: [{ command: ['sh', '-c', `cat >> ${bench.path('pages')}; echo >> ${bench.path('pages')}`] }],
    components: {
      db: {
        ...OWN_REDIS,
        hosts: HOSTS,
        data: `\${subject}`,
        env: { REDIS_PASSWORD: 'a-password' },
        replication: { proxy: 6380 },
      },
      web: {
        ...{
          command: [process.execPath, '-e', WEB],
          instances: 3,
          hosts: HOSTS,
          ports: WEB_PORTS,
          proxy: ONE_PORT,
          whenCutOff: 'run',
        },
        detect: [{ http: `http://127.0.0.1:\${port}/` }],
      },
    },
  });
  const ups = HOSTS.map((host) => reknit(host, 'up', '-f', 'reknit.yaml', '--host', host));
  onTestFailed(() => console.error(ups.map(({ output }, at) => `${HOSTS[at]}:\n${output.slice(-4000)}`).join('\n')));
  await Promise.all(ups.map((up) => up.said(/Ctrl-C stops/)));
  const conditions = async (host: string) => JSON.parse((await reknit(host, 'status', '--json').ended()).output).conditions;
  const untilHealthy = () =>
    expect.poll(async () => (await conditions('a')).filter(({ state }) => state !== 'ok'), PATIENCE).toEqual([]);
  await untilHealthy();
  return {
    conditions,
    untilHealthy,
    requestsOn: async (host: string) => JSON.parse((await start(host, process.execPath, '-e', CLIENT).ended()).output),
    pages: () => bench.lines('pages').flatMap((line) => (line === '' || JSON.parse(line).resolved ? [] : JSON.parse(line).text)),
    drop(...selectors: string[]): () => void {
      router.ip(...selectors.map((each) => `rule add ${each} blackhole`));
      return () => router.ip(...selectors.map((each) => `rule del ${each} blackhole`));
    },
  };
}

test('the one port avoids an instance that its host cannot reach, and one page names the path', {
  timeout: 400_000,
}, async () => {
  const fleet = await openFleet();
  const undo = fleet.drop(`from ${addressOf('b')} to ${addressOf('a')} ipproto tcp dport ${WEB_PORTS[0]}-${WEB_PORTS[2]}`);
  expect(await fleet.requestsOn('b')).toEqual([0, 1]);
  await expect.poll(fleet.pages, PATIENCE).toEqual([expect.stringMatching(/b cannot reach web on a at 10\.0\.0\.2:800\d/)]);
  expect(await fleet.requestsOn('b')).toEqual([0, 0]);
  undo();
  await fleet.untilHealthy();
  expect(fleet.pages()).toHaveLength(1);
});

test('a flapping link gives one page, and the primary ends up on a steady host', async () => {
  const fleet = await openFleet();
  const primaryFrom = async (host: string) =>
    (await fleet.conditions(host)).find(({ id }) => id === 'component/db').roles.find(({ role }) => role === 'primary')?.host;
  const first = await primaryFrom('a');
  // A cut is a second longer than a report stays fresh, so a busy agent may not notice it. The primary leaves once both other hosts
  // have noticed three. Longer cuts would fence it instead.
  for (let flap = 0; flap < 4 || (flap < 10 && (await primaryFrom('a')) === first); flap++) {
    const undo = fleet.drop(`from ${addressOf(first)}`, `to ${addressOf(first)}`);
    await sleep(6000);
    undo();
    await sleep(14_000);
  }
  await fleet.untilHealthy();
  expect(fleet.pages()).toEqual([expect.stringMatching(`host ${first} is degraded: .* lost contact with it`)]);
  expect(await primaryFrom('a')).not.toBe(first);
});
