// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is what stands in a reknit.yaml
// One fleet on three real members of etcd, with TLS, client certificates and users. The tests run in order, and each leaves it healthy.
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { copyFileSync, readdirSync, readFileSync } from 'node:fs';
import { beforeAll, expect, test } from 'vitest';
import { testAuthority } from '../support/certificates.js';
import { clientAt } from '../support/clients.js';
import { etcdctlAt } from '../support/etcdctl.js';
import { Fleet } from '../support/fleet.js';
import { ETCD, planMember, restoreEtcd, useMembers, withClientTls } from '../support/members.js';
import { freePortBlock } from '../support/ports.js';
import { expectFailure, type Status, useBench } from '../support/reknit-command.js';

const SERVER = `
import http from 'node:http';
http.createServer((_, response) => response.end(process.pid + ' ' + process.env.REKNIT_INSTANCE)).listen(Number(process.env.PORT), '127.0.0.1');
`;
const PREFIX = '/teams/shop/';
const PASSWORD = `pw-${randomBytes(8).toString('hex')}`;
const HOSTS = ['a', 'b', 'c'] as const;
type Host = (typeof HOSTS)[number];
const SLOWLY = { interval: 1000, timeout: 60_000 };

const bench = useBench(new Fleet());
const port = await freePortBlock(10);
const [servers, clients] = [await testAuthority(bench.directory, 'servers'), await testAuthority(bench.directory, 'clients')];
const etcd = await useMembers(3, { ...ETCD, ...withClientTls(await servers.issue('etcd'), clients.caFile) });
const { members } = etcd;
const endpoints = (): string[] => members.map(({ clientUrl }) => clientUrl);
const { certFile: cert, keyFile: key } = await clients.issue('root', { purpose: 'client' });
const root = clientAt(endpoints(), { tls: { ca: servers.caFile, cert, key }, timeoutMs: undefined });

/** Acts as etcd's root, whom the certificate names. */
const asRoot = [`--cacert=${servers.caFile}`, `--cert=${cert}`, `--key=${key}`];
const etcdctl = etcdctlAt(endpoints(), ...asRoot);

function writeFleet(changes: object = {}): void {
  const tls = { ca: 'ca.pem', cert: 'cert.pem', key: 'key.pem' };
  const store = { endpoints: endpoints(), prefix: PREFIX, tls, user: 'shop', passwordFile: 'password', ...changes };
  const addresses = Object.fromEntries(HOSTS.map((host, at) => [host, `127.0.0.1:${port + at}`]));
  const web = {
    driver: 'process',
    command: [process.execPath, bench.path('server.mjs')],
    hosts: ['a', 'b'],
    ports: port + 5,
    detect: [{ http: 'http://127.0.0.1:${port}/' }],
  };
  const file = { fleet: { name: 'shop', hosts: addresses, secret: 'secret', store }, components: { web } };
  bench.write('reknit.yaml', file);
}

function useCertificate(name: string): void {
  copyFileSync(bench.path(`${name}.pem`), bench.path('cert.pem'));
  copyFileSync(bench.path(`${name}-key.pem`), bench.path('key.pem'));
}

const status = async (host: Host): Promise<Status> =>
  JSON.parse((await bench.command('status', '--json', '--data', host)).output);
const storeOn = async (host: Host) => (await status(host)).conditions.find(({ id }) => id === 'store');
const expectStore = (host: Host, state: string, reason: RegExp) =>
  expect.poll(() => storeOn(host), SLOWLY).toMatchObject({ state, reason: expect.stringMatching(reason) });
const expectHealthy = () => expect.poll(() => status('c'), SLOWLY).toMatchObject({ health: 'healthy' });
const apply = (host: Host, ...flags: readonly string[]) => bench.command('apply', '-f', 'reknit.yaml', '--data', host, ...flags);

async function serving(): Promise<{ readonly pid: number; readonly host: string } | undefined> {
  const answer = await fetch(`http://127.0.0.1:${port + 5}/`).then((response) => response.text(), String);
  const found = /^(\d+) .*\/([abc])\/components$/.exec(answer);
  return found === null ? undefined : { pid: Number(found[1]), host: found[2]! };
}

beforeAll(async () => {
  await servers.issue('stranger', { purpose: 'client' });
  await clients.issue('agent', { purpose: 'client' });
  await etcdctl('user', 'add', 'root:root');
  await etcdctl('user', 'grant-role', 'root', 'root');
  await etcdctl('user', 'add', `shop:${PASSWORD}`);
  await etcdctl('role', 'add', 'shop');
  await etcdctl('user', 'grant-role', 'shop', 'shop');
  await etcdctl('auth', 'enable');
  bench.write('server.mjs', SERVER);
  bench.writeSecret();
});

test('a missing file is refused before anything starts', async () => {
  writeFleet();
  const { code, errors } = await bench.command('up', '-f', 'reknit.yaml', '--host', 'c', '--data', 'c');
  expect([code, errors]).toEqual([2, expect.stringContaining(bench.path('password'))]);
});

test('status names each refusal with its cure, and the cure needs no restart', async () => {
  copyFileSync(bench.path('clients.pem'), bench.path('ca.pem'));
  useCertificate('stranger');
  bench.write('password', 'wrong\n');
  await bench.startHost('c');
  await expectStore('c', 'down', /certificate is not signed by .*ca\.pem.*fleet\.store\.tls\.ca/);
  copyFileSync(bench.path('servers.pem'), bench.path('ca.pem'));
  await expectStore('c', 'down', /refuses the client certificate .*cert\.pem.*fleet\.store\.tls\.cert/);
  useCertificate('agent');
  await expectStore('c', 'down', /refuses the password of user shop .trailing white space.*\/password$/);
  bench.write('password', `${PASSWORD}\n`);
  await expectStore('c', 'down', /user shop has no permission .* readwrite \/teams\/shop\/$/);
  await etcdctl('role', 'grant-permission', 'shop', '--prefix=true', 'readwrite', PREFIX);
  await expectStore('c', 'ok', /serves/);
});

test('a new fleet is healthy, has no upgrade to finish, and writes only under its prefix', async () => {
  await Promise.all([bench.startHost('a'), bench.startHost('b')]);
  await expectHealthy();
  expect(await serving()).toMatchObject({ host: 'a' });
  expect((await status('a')).upgrade).toBeNull();
  const { kvs } = await root.kv.range({ key: '', prefix: true, keysOnly: true });
  const keys = kvs.map(({ key }) => Buffer.from(key).toString());
  expect(keys).toContain(`${PREFIX}reknit/controller`);
  expect(keys.filter((key) => !key.startsWith(PREFIX))).toEqual([]);
});

test('a permission to read is not enough', async () => {
  await etcdctl('role', 'grant-permission', 'shop', '--prefix=true', 'read', PREFIX);
  await expect.poll(async () => (await storeOn('c'))?.reason, SLOWLY).toMatch(/no permission/);
  await etcdctl('role', 'grant-permission', 'shop', '--prefix=true', 'readwrite', PREFIX);
  await expectHealthy();
});

test('apply changes the endpoints without a restart, and refuses settings that would fail or split the fleet', async () => {
  const before = await serving();
  const other = await planMember(ETCD);
  await other.start();
  writeFleet({ endpoints: [other.clientUrl], tls: undefined });
  const split = await apply('a').finally(() => other.kill());
  expectFailure(split, 2, 'another etcd cluster');
  writeFleet({ user: 'nobody' });
  expectFailure(await apply('a'), 2, 'password of user nobody');
  writeFleet({ endpoints: endpoints().slice(1) });
  expect(JSON.parse((await apply('a', '--json')).output)).toMatchObject({ outcome: 'applied', store: endpoints().slice(1) });
  expect((await status('a')).agent.store).toEqual(endpoints().slice(1));
  expect(JSON.parse((await apply('a', '--json')).output)).toMatchObject({ outcome: 'unchanged' });
  writeFleet();
  for (const host of ['a', 'c'] as const) expect(await apply(host)).toMatchObject({ code: 0 });
  expect(await serving()).toEqual(before);
});

test("the loss of etcd's leader restarts nothing, and a lost host's instance still moves", async () => {
  const before = (await serving())!;
  await etcdctlAt(endpoints()[0]!, ...asRoot)('snapshot', 'save', bench.path('snapshot.db'));
  const states = await Promise.all(endpoints().map((endpoint) => root.maintenance.status(endpoint)));
  await members[states.findIndex(({ header, leader }) => header?.memberId === leader)]!.kill();
  await expect.poll(() => root.kv.put({ key: 'elected', value: '' }).then(Boolean, () => false), SLOWLY).toBe(true);
  await expectHealthy();
  expect(await serving()).toEqual(before);
  await bench.loseHost('a', before.pid);
  await expect.poll(serving, SLOWLY).toMatchObject({ host: 'b' });
  await bench.upOf('b').said(/resolved +web-1/);
  const { output } = await bench.command('incidents', '--json', '--data', 'c');
  expect(JSON.parse(output)).toMatchObject({
    source: 'store',
    incidents: expect.arrayContaining([expect.objectContaining({ subject: 'web-1' })]),
  });
  await bench.startHost('a');
});

test('the fleet goes on after etcd is restored from an older snapshot', async () => {
  const before = (await serving())!;
  const printed = bench.upOf(before.host).output.length;
  await etcd.kill();
  await expectStore('c', 'down', /the etcd at .* does not serve/);
  await bench.upOf(before.host).said(/the instances here keep running/, printed);
  expect(await serving()).toEqual(before);
  for (const member of members) restoreEtcd(member, bench.path('snapshot.db'));
  await etcd.start();
  await expectHealthy();
  expect(bench.processes('server.mjs')).toEqual([(await serving())?.pid]);
});

test('the password is in no argument list, environment, file, record or bundle', async () => {
  expect(await bench.command('bundle', '--data', 'b', '--output', 'bundle.tar.gz')).toMatchObject({ code: 0 });
  const bundle = execFileSync('tar', ['-xzOf', bench.path('bundle.tar.gz')], { encoding: 'latin1', maxBuffer: 2 ** 26 });
  const files = HOSTS.flatMap((host) => readdirSync(bench.path(host), { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => `${parentPath}/${name}`);
  const ofProcesses = bench.processes('/agent/').flatMap((pid) => [`/proc/${pid}/cmdline`, `/proc/${pid}/environ`]);
  const records = (await root.kv.range({ key: PREFIX, prefix: true })).kvs.map(({ value }) => Buffer.from(value).toString());
  const outputs = HOSTS.map((host) => bench.upOf(host).output);
  expect(bundle).toContain('passwordFile');
  expect([...files, ...ofProcesses].filter((path) => readFileSync(path, 'latin1').includes(PASSWORD))).toEqual([]);
  expect([bundle, ...records, ...outputs].filter((text) => text.includes(PASSWORD))).toEqual([]);
});
