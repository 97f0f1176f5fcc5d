// `reknit restore` with real processes. packages/store/test/restore covers the protocols and the crashes.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { type Client, createClient } from '@reknit/client';
import { saveSnapshotStream, verifySnapshotFile } from '@reknit/etcd-snapshot/node';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { killNodeProcesses, NodeProcess } from '../support/node-process.js';
import { freePortBlock, freePorts } from '../support/ports.js';
import { LAUNCHER, Workbench } from '../support/reknit-command.js';

const bench = new Workbench();
const file = bench.path('saved.db');
let source: { readonly flags: readonly string[]; readonly node: NodeProcess; readonly port: number };

function clientOf(port: number): Client {
  return createClient({ endpoints: [`127.0.0.1:${port}`], timeoutMs: 60_000 });
}

const listening = (port: number): string[] => [
  `--listen-client-urls=http://127.0.0.1:${port}`,
  `--advertise-client-urls=http://127.0.0.1:${port}`,
  `--listen-peer-urls=http://127.0.0.1:${port + 1}`,
];

async function read(port: number): Promise<{ keys: number; revision: number }> {
  await using client = clientOf(port);
  const { count, header } = await client.kv.range({ key: 'k', prefix: true });
  return { keys: count, revision: header!.revision };
}

beforeAll(async () => {
  const [port = 0] = await freePorts(2);
  const flags = [`--data-dir=${bench.path('source')}`, ...listening(port)];
  source = { flags, port, node: await new NodeProcess(flags).ready() };
  await using client = clientOf(port);
  await Promise.all(Array.from({ length: 100 }, (_, at) => client.kv.put({ key: `k${at}`, value: 'v'.repeat(60_000) })));
  await saveSnapshotStream(file, client.snapshot());
  await client.kv.put({ key: 'k-after-the-snapshot', value: '' });
});
afterAll(() => killNodeProcesses().then(() => bench.close()));

it('the gateway streams the same format', async () => {
  const response = await fetch(`http://127.0.0.1:${source.port}/v3/maintenance/snapshot`, { method: 'POST', body: '{}' });
  const lines = (await response.text()).trim().split('\n');
  writeFileSync(
    bench.path('gateway.db'),
    Buffer.concat(lines.map((line) => Buffer.from(JSON.parse(line).result.blob, 'base64'))),
  );
  expect(await verifySnapshotFile(bench.path('gateway.db'))).toMatchObject({ keys: 101 });
});

it('a member is replaced only when it is stopped, with --force, and by a whole snapshot', async () => {
  const restore = (snapshot: string, ...more: string[]) => bench.run('restore', snapshot, '--data-dir', 'source', ...more);
  expect(restore(file, '--force')).toMatchObject({ code: 2, errors: expect.stringContaining('is in use') });
  await source.node.stop();
  expect(restore(file)).toMatchObject({ code: 2, errors: expect.stringContaining('add --force') });

  const before = readdirSync(bench.path('source'));
  const damaged = readFileSync(file);
  damaged[100_000]! ^= 1;
  writeFileSync(bench.path('damaged.db'), damaged);
  expect(restore('damaged.db', '--force')).toMatchObject({ code: 1, errors: expect.stringContaining('--skip-hash-check') });
  expect(readdirSync(bench.path('source'))).toEqual(before);

  const { keptAside, revision } = JSON.parse(restore(file, '--force', '--issued-revision', String(2 ** 51), '--json').output);
  expect(revision).toBeGreaterThan(2 ** 51);
  const restored = await new NodeProcess(source.flags).ready();
  expect(await read(source.port)).toEqual({ keys: 100, revision });
  await restored.stop();
  await new NodeProcess([`--data-dir=${keptAside}`, ...listening(source.port)]).ready();
  expect(await read(source.port)).toEqual({ keys: 101, revision: 102 });
});

it('three members restored one by one form a cluster without further flags', async () => {
  const first = await freePortBlock(6);
  const members = ['a', 'b', 'c'].map((name, at) => ({ name, port: first + 2 * at }));
  const cluster = `--initial-cluster=${members.map(({ name, port }) => `${name}=http://127.0.0.1:${port + 1}`).join()}`;
  const identity = (name: string): string[] => [`--name=${name}`, `--data-dir=${bench.path(name)}`];
  const proposed = members.map(
    ({ name }) => bench.json<{ revision: number }>('restore', file, ...identity(name), cluster).revision,
  );
  const nodes = members.map(({ name, port }) => new NodeProcess([...identity(name), ...listening(port)]));
  onTestFinished(killNodeProcesses);
  await Promise.all(nodes.map((node) => node.ready()));
  for (const { port } of members) expect(await read(port)).toEqual({ keys: 100, revision: Math.max(...proposed) });
});

it('a local cluster runs from a snapshot, and the same snapshot later gives higher revisions', async () => {
  const port = await freePortBlock();
  const run = async (): Promise<number> => {
    const up = bench.start('up', '--data', 'local');
    await up.said(/Ctrl-C stops the cluster/);
    const { keys, revision } = await read(port + 10);
    expect(keys).toBe(100);
    expect(bench.run('restore', file, '--data', 'local', '--force').errors).toContain('is in use');
    expect(bench.json('incidents')).toMatchObject({ incidents: [] });
    up.signal('SIGINT');
    await up.ended();
    return revision;
  };
  expect(bench.run('restore', file, '--data', 'local', '--client-port', String(port)).output).toContain('reknit up --data local');
  const first = await run();
  expect(bench.run('restore', file, '--data', 'local', '--force')).toMatchObject({ code: 0, errors: '' });
  expect(await run()).toBeGreaterThan(first + 1000);
});

/** It is loaded into the command, and ends it before its rename with the number KILL_AT. */
const KILLER = `import fs from 'node:fs';
const { renameSync } = fs;
let calls = 0;
fs.renameSync = (from, to) => (++calls === Number(process.env.KILL_AT) ? process.kill(process.pid, 'SIGKILL') : renameSync(from, to));`;

it('a member starts with the old or the new data after its restore was killed', async () => {
  const [port = 0] = await freePorts(2);
  const flags = [`--data-dir=${bench.path('killed')}`, ...listening(port)];
  await (await new NodeProcess(flags).ready()).stop();
  writeFileSync(bench.path('killer.mjs'), KILLER);
  const keys: number[] = [];
  // The first kill comes before the commit, and the second while the old data are moved aside.
  for (const step of [2, 8]) {
    bench.environment = { NODE_OPTIONS: `--import=${bench.path('killer.mjs')}`, KILL_AT: String(step) };
    expect(bench.run('restore', file, '--data-dir', 'killed', '--force').code).not.toBe(0);
    bench.environment = {};
    const node = await new NodeProcess(flags).ready();
    keys.push((await read(port)).keys);
    await node.stop();
  }
  expect(keys).toEqual([0, 100]);
});

it('the printed command starts the cluster, also if a flag has overridden the file', async () => {
  writeFileSync(bench.path('my file.yaml'), 'cluster: { nodes: 1, clientPort: 1 }');
  const port = await freePortBlock();
  const { output } = bench.run('restore', file, '-f', 'my file.yaml', '--data', 'overridden', '--client-port', String(port));
  const words = /Start it with: {2}reknit (.*)/.exec(output)![1];
  await bench.startProgram('sh', '-c', `exec "$0" "$1" ${words}`, process.execPath, LAUNCHER).said(/Ctrl-C stops/);
  expect(await read(port)).toMatchObject({ keys: 100 });
});
