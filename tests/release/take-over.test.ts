// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is what stands in a reknit.yaml
// Agents of this version go on with the journals, incidents and places of the last release, on two hosts, one after the other.
import { utf8Decode } from '@reknit/base';
import { createClient } from '@reknit/client';
import { beforeEach, expect, test } from 'vitest';
import { Fleet } from '../support/fleet.js';
import { freePortBlock } from '../support/ports.js';
import { killQuietly, LAUNCHER, type Running, type Status, useBenchForEach } from '../support/reknit-command.js';
import { releasedLauncher } from '../support/released-version.js';
import { LAST_RELEASE } from '../support/releases.js';

const RELEASED = releasedLauncher(LAST_RELEASE);
type Host = 'a' | 'b';

const SERVER = `
import http from 'node:http';
process.on('SIGTERM', () => process.exit(0));
http.createServer((_, response) => response.end()).listen(Number(process.env.PORT), '127.0.0.1');
`;
/** A component that stays down gets an incident of its own a little later. */
const ofInstances = ({ openIncidents }: Status) => openIncidents.filter(({ subject }) => !subject.startsWith('component/'));

const PRIVATE = { argument: 'argument-for-this-host-only', value: 'value-for-this-host-only' };

const bench = useBenchForEach(new Fleet());
let port: number;
/** The hosts that run this version. */
const upgraded = new Set<Host>();
beforeEach(async () => {
  port = await freePortBlock(60);
  bench.write('server.mjs', SERVER);
  bench.writeSecret();
  const server = (ports: number, more: object): object => ({
    driver: 'process',
    command: [process.execPath, bench.path('server.mjs'), PRIVATE.argument],
    env: { TOKEN: PRIVATE.value },
    ports,
    detect: [{ http: 'http://127.0.0.1:${port}/', every: '200ms' }],
    verify: [{ soak: '500ms' }],
    ...more,
  });
  const hosts = { a: `127.0.0.1:${port + 40}`, b: `127.0.0.1:${port + 41}` };
  const components = {
    web: server(port + 50, { instances: 2 }),
    paused: server(port + 52, { hosts: ['a'] }),
    passive: server(port + 53, { hosts: ['a'], recover: { mode: 'passive' } }),
    spent: server(port + 54, { hosts: ['a'], recover: { ladder: ['page'] } }),
  };
  const fleet = { name: 'shop', hosts, secret: 'secret', store: [`127.0.0.1:${port}`] };
  bench.write('reknit.yaml', { fleet, components });
});

/** In the version that runs on that host. */
function begin(host: Host, ...words: readonly string[]): Running {
  bench.environment = { REKNIT_DATA: bench.path(host) };
  return bench.startScript(upgraded.has(host) ? LAUNCHER : RELEASED!, ...words);
}

const status = async (host: Host): Promise<Status> => JSON.parse((await begin(host, 'status', '--json').ended()).output);

const pidsIn = ({ instances }: Status): Readonly<Record<string, number | null>> =>
  Object.fromEntries(instances.filter(({ state }) => state === 'living').map(({ name, pid }) => [name, pid]));

async function move(name: string, { from, to }: Readonly<Record<'from' | 'to', Host>>): Promise<void> {
  expect(await begin(from, 'recreate', name).ended()).toMatchObject({ code: 0 });
  const isThere = (there: Status): boolean => name in pidsIn(there) && there.openIncidents.length === 0;
  await expect.poll(async () => isThere(await status(to)), { interval: 1000 }).toBe(true);
}

async function storedPlacement(): Promise<string> {
  const client = createClient({ endpoints: [`http://127.0.0.1:${port}`] });
  const { kvs } = await client.kv.range({ key: '', prefix: true }).finally(() => client.close());
  const records = kvs.map(({ key, value }) => `${utf8Decode(key)} ${utf8Decode(value)}`);
  return records.filter((record) => record.includes('reknit/placement/')).join('\n');
}

test.skipIf(RELEASED === undefined)('programs, places, a pause and incidents of the last release are taken over', async () => {
  await bench.startStore(port);
  const [old] = await bench.startHosts(['a', 'b'], RELEASED);
  const first = pidsIn(await status('a'));
  // Away from the host on which a new place would begin.
  await move('web-2', { from: 'b', to: 'a' });
  expect(await begin('a', 'pause', 'paused-1', '--for', '1h').ended()).toMatchObject({ code: 0 });
  for (const name of ['passive-1', 'spent-1']) killQuietly(first[name]!);
  const [approval] = await Promise.all([old.said(/reknit (approve \S+ --plan \w+)/), old.said(/escalated +spent-1/)]);
  const before = await status('a');
  expect(Object.keys(pidsIn(before))).toEqual(['web-1', 'web-2', 'paused-1']);
  expect(before.pauses).toHaveLength(1);
  expect(
    ofInstances(before)
      .map(({ phase }) => phase)
      .sort(),
  ).toEqual(['awaiting-approval', 'escalated']);

  // The agent alone, with the old configuration: `up` would also start what has been given up.
  await bench.stopAgent('a');
  bench.start('agent', '--config', bench.path('a/agent/config.json'));
  upgraded.add('a');
  await expect.poll(async () => pidsIn(await status('a')), { interval: 500 }).toEqual(pidsIn(before));
  const after = await status('a');
  expect(ofInstances(after)).toMatchObject(ofInstances(before));
  expect(after.pauses).toMatchObject([{ subject: 'paused-1' }]);
  // The command that the old agent has printed.
  expect(await begin('a', ...approval.split(' ')).ended()).toMatchObject({ code: 0 });
  await bench.stopAgent('a');
  await bench.startHost('a');
  await expect.poll(async () => (await status('a')).openIncidents, { interval: 500 }).toEqual([]);

  // The old agent reads the records of the new one.
  await move('web-1', { from: 'a', to: 'b' });
  const moved = pidsIn(await status('b'));
  expect(Object.keys(moved)).toEqual(['web-1']);
  await bench.stopAgent('b');
  await bench.startHost('b');
  upgraded.add('b');
  await expect.poll(storedPlacement).toMatch(/hosts\/b .*"declares"/);
  expect(pidsIn(await status('b'))).toEqual(moved);
  const { 'web-1': _, ...stayed } = pidsIn(before);
  expect(pidsIn(await status('a'))).toEqual({ ...stayed, 'passive-1': expect.any(Number), 'spent-1': expect.any(Number) });

  const stored = await storedPlacement();
  expect(stored).toMatch(/places\/web-2 .*"host":"a"/);
  expect(stored).toMatch(/places\/web-2 .*"digest":"\w+"/);
  for (const word of [PRIVATE.argument, PRIVATE.value, 'server.mjs', 'TOKEN']) expect(stored).not.toContain(word);
});
