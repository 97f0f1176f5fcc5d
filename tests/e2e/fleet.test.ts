// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is what stands in a reknit.yaml
// Several machines, as agents of several hosts on this one: real processes, one store that they share.
import { createClient } from '@reknit/client';
import { connectAgent } from '@reknit/host/agent';
import { beforeEach, expect, test } from 'vitest';
import { startCheckedLoad } from '../support/checked-load.js';
import { Fleet } from '../support/fleet.js';
import { freePortBlock } from '../support/ports.js';
import { COMMAND_PACE, expectCleanStop, killQuietly, type Status, useBenchForEach } from '../support/reknit-command.js';

const SERVER = `
import http from 'node:http';
process.on('SIGTERM', () => process.exit(0));
http.createServer((_, response) => response.end(process.pid + ' ' + process.env.REKNIT_INSTANCE)).listen(Number(process.env.PORT), '127.0.0.1');
`;
const HOSTS = ['a', 'b', 'c'] as const;
type Host = (typeof HOSTS)[number];

const bench = useBenchForEach(new Fleet());
let port: number;
beforeEach(async () => {
  port = await freePortBlock(60);
  bench.write('server.mjs', SERVER);
  bench.writeSecret();
});

function writeFleet(...component: readonly string[]): void {
  const hosts = HOSTS.map((host, at) => `${host}: "127.0.0.1:${port + 40 + at}"`).join(', ');
  const file = [
    `fleet: { name: shop, hosts: { ${hosts} }, secret: secret, store: ["127.0.0.1:${port}"] }`,
    'components:',
    '  web:',
    '    driver: process',
    `    command: [${JSON.stringify(process.execPath)}, server.mjs]`,
    '    instances: 2',
    `    ports: ${port + 50}`,
    '    detect: [{ http: "http://127.0.0.1:${port}/", every: 200ms }]',
    ...component.map((line) => `    ${line}`),
  ].join('\n');
  bench.write('reknit.yaml', file);
}

interface Serving {
  readonly pid: number;
  readonly host: Host;
}

/** By the directory of the agent that it belongs to. */
async function serving(instance: number): Promise<Serving | undefined> {
  const answer = await fetch(`http://127.0.0.1:${port + 49 + instance}/`).catch(() => undefined);
  const found = /^(\d+) .*\/([abc])\/components$/.exec((await answer?.text()) ?? '');
  return found === null ? undefined : { pid: Number(found[1]), host: found[2] as Host };
}

const hostOf = async (instance: number): Promise<Host | undefined> => (await serving(instance))?.host;

test('an instance whose host is lost appears on another one, and is verified there', async () => {
  const store = await bench.startStore(port);
  writeFleet();
  expect(bench.run('config', 'check')).toMatchObject({ code: 0, output: expect.stringMatching(/3 hosts: a, b, c/) });
  await bench.startHosts(HOSTS);
  expect(await Promise.all([1, 2].map(hostOf))).toEqual(['a', 'b']);
  // The next agent holds what the dead one did, and longer than that one's lease.
  const other = (await serving(2))!;
  killQuietly(bench.processes('/b/agent/config.json')[0]!);
  await bench.loseHost('a', (await serving(1))!.pid);
  await expect.poll(() => hostOf(1), { interval: 200 }).toBeDefined();
  const taker = (await hostOf(1))!;
  expect(taker).not.toBe('a');
  await bench.upOf(taker).said(/resolved +web-1/);
  expect(await serving(2)).toEqual(other);
  for (const host of ['b', 'c']) await expectCleanStop(bench.upOf(host));
  await store.kill('SIGINT');
  expect(bench.processes()).toEqual([]);
});

test('replace follows an instance to another host, in maintenance too, and status shows where it is', async () => {
  await bench.startStore(port);
  writeFleet();
  // The agent that starts last knows the other one from its first look on.
  for (const host of ['b', 'a']) {
    await bench.startHost(host);
    expect(bench.run('mode', 'maintenance', '--for', '10m')).toMatchObject({ code: 0 });
  }
  expect(bench.run('recreate', 'web-1')).toMatchObject({ code: 0, output: expect.stringMatching(/web-1 is replaced, verified/) });
  expect(await hostOf(1)).toBe('b');
  await expect.poll(() => bench.run('status').output, COMMAND_PACE).toMatch(/elsewhere +web-1 +runs on b/);
  const pids = await Promise.all([1, 2].map(serving));
  for (const each of pids) killQuietly(each!.pid);
});

test('an instance stays down where the surviving host declares it otherwise, until an operator accepts that', async () => {
  await bench.startStore(port);
  writeFleet('env: { RELEASE: old }');
  await bench.startHost('b');
  writeFleet('env: { RELEASE: new }');
  const survivor = await bench.startHost('a');
  await bench.loseHost('b', (await serving(2))!.pid);
  await survivor.said(/escalated +web-2/);
  for (const words of [['status'], ['why', 'web-2']])
    await expect
      .poll(() => bench.run(...words).output, COMMAND_PACE)
      .toMatch(/web-2 is declared differently than on b; .*reknit apply -f/);
  expect(await serving(2)).toBeUndefined();
  expect(bench.run('resume', 'web-2')).toMatchObject({ code: 0 });
  await survivor.said(/resolved +web-2/);
  expect(await hostOf(2)).toBe('a');
  await expectCleanStop(survivor);
});

test('why calls a member down that status calls down, although its host has never reported', async () => {
  bench.write('reknit.yaml', { fleet: bench.section(HOSTS, port + 40), cluster: { nodes: 'per-host', clientPort: port } });
  await bench.startHosts(['a', 'b']);
  const stateIn = (command: string) => () =>
    bench.json<Status>(command, '--data', 'a').conditions.find(({ id }) => id === 'member/c')?.state;
  await expect.poll(stateIn('status'), { interval: 1000 }).toBe('down');
  expect(stateIn('why')()).toBe('down');
});

test('a node of the store whose host is lost is replaced on a spare host, under a checked load; the old one stays out', async () => {
  const hosts = [...HOSTS, 'd'];
  bench.write('reknit.yaml', {
    fleet: bench.section(hosts, port + 40),
    cluster: { nodes: 3, clientPort: port, replaceAfter: '1s' },
  });
  await bench.startHosts(hosts);
  const endpoints = [`http://127.0.0.1:${port}`, `http://127.0.0.3:${port + 20}`];
  // A member follows a leader before it has published its client URL, and until then it cannot be asked.
  const client = createClient({ endpoints });
  const published = async () => (await client.cluster.memberList()).members.map(({ name }) => name).toSorted();
  await expect.poll(published).toEqual(['n1', 'n2', 'n3']);
  client.close();
  const expectCleanHistory = startCheckedLoad(endpoints, 6);
  await bench.loseHost('b');
  const agent = await connectAgent(bench.path('a'));
  await expect(agent.restart('n1', { by: 'the test' })).rejects.toThrow(/would leave 1 of 3, no majority: n2 does not answer/);
  await expect(agent.restart('n1', { by: 'the test' })).rejects.toThrow('--force');
  agent.close();
  await bench.upOf('d').said(/resolved +n2/);
  await expectCleanHistory(1000, 'once reached');
  const members = () => bench.json<{ members: { name: string; role: string; peerUrls: string[] }[] }>('member', 'list').members;
  const isVoting = { role: 'voter', peerUrls: [`http://127.0.0.4:${port + 11}`] };
  expect(members()).toEqual(expect.arrayContaining([expect.objectContaining({ name: 'n2', ...isVoting })]));
  expect(members()).toHaveLength(3);
  await bench.startHost('b');
  expect(bench.run('status').output).toMatch(/elsewhere +n2 +runs on d/);
  expect(bench.processes('/b/n2')).toEqual([]);
  await Promise.all(hosts.map((host) => expectCleanStop(bench.upOf(host))));
});
