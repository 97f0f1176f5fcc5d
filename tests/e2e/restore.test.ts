// `reknit restore` with real processes. packages/store/store/test/restore covers the protocols and the crashes.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createClient } from '@reknit/client';
import type { Flags, Member } from '@reknit/drill/kit';
import { saveSnapshotStream, verifySnapshotFile } from '@reknit/etcd-snapshot/node';
import { beforeAll, expect, it } from 'vitest';
import { clientAt } from '../support/clients.js';
import { planMember, planMembers } from '../support/members.js';
import { freePortBlock } from '../support/ports.js';
import { expectFailure, LAUNCHER, useBench } from '../support/reknit-command.js';

const bench = useBench();
const file = bench.path('saved.db');
const source = await planMember();

/** Starts a member without the flags of a first start. */
const start = (member: Member, flags: Flags) =>
  member.start({ name: undefined, 'initial-cluster': undefined, 'initial-advertise-peer-urls': undefined, ...flags });
const inDirectory = (name: string): Flags => ({ 'data-dir': bench.path(name) });

async function read(port: number): Promise<{ keys: number; revision: number }> {
  const { count, header } = await clientAt(`127.0.0.1:${port}`).kv.range({ key: 'k', prefix: true });
  return { keys: count, revision: header!.revision };
}

beforeAll(async () => {
  await start(source, inDirectory('source'));
  await using client = createClient({ endpoints: source.endpoint, timeoutMs: 60_000 });
  await Promise.all(Array.from({ length: 100 }, (_, at) => client.kv.put({ key: `k${at}`, value: 'v'.repeat(60_000) })));
  await saveSnapshotStream(file, client.snapshot());
  await client.kv.put({ key: 'k-after-the-snapshot', value: '' });
});

it('the gateway streams the same format', async () => {
  const response = await fetch(`http://127.0.0.1:${source.clientPort}/v3/maintenance/snapshot`, { method: 'POST', body: '{}' });
  const lines = (await response.text()).trim().split('\n');
  writeFileSync(
    bench.path('gateway.db'),
    Buffer.concat(lines.map((line) => Buffer.from(JSON.parse(line).result.blob, 'base64'))),
  );
  expect(await verifySnapshotFile(bench.path('gateway.db'))).toMatchObject({ keys: 101 });
});

it('a member is replaced only when it is stopped, with --force, and by a whole snapshot', async () => {
  const restore = (snapshot: string, ...more: string[]) => bench.run('restore', snapshot, '--data-dir', 'source', ...more);
  expectFailure(restore(file, '--force'), 2, 'is in use');
  expectFailure(restore('db'), 2, 'or a database with --component');
  expectFailure(restore('source'), 2, 'source is a folder, not a snapshot file; for a backup, run  reknit restore --from source');
  expectFailure(bench.run('restore', '--from', 'absent'), 1, 'absent does not exist');
  await source.kill('SIGTERM');
  expectFailure(restore(file), 2, 'add --force');

  const before = readdirSync(bench.path('source'));
  const damaged = readFileSync(file);
  damaged[100_000]! ^= 1;
  writeFileSync(bench.path('damaged.db'), damaged);
  expectFailure(restore('damaged.db', '--force'), 1, '--skip-hash-check');
  expect(readdirSync(bench.path('source'))).toEqual(before);

  const { keptAside, revision } = JSON.parse(restore(file, '--force', '--issued-revision', String(2 ** 51), '--json').output);
  expect(revision).toBeGreaterThan(2 ** 51);
  const restored = await start(source, inDirectory('source'));
  expect(await read(source.clientPort)).toEqual({ keys: 100, revision });
  await restored.kill('SIGTERM');
  await start(source, { 'data-dir': keptAside });
  expect(await read(source.clientPort)).toEqual({ keys: 101, revision: 102 });
});

it('three members restored one by one form a cluster without further flags', async () => {
  const { members } = await planMembers(3);
  const proposed = members.map(
    ({ restoreWords }) =>
      bench.json<{ revision: number }>('restore', file, ...restoreWords.filter((word) => !word.includes('advertise'))).revision,
  );
  await Promise.all(members.map((member) => start(member, { name: member.name })));
  for (const { clientPort: port } of members) expect(await read(port)).toEqual({ keys: 100, revision: Math.max(...proposed) });
});

it('a local cluster runs from a snapshot, and the same snapshot later gives higher revisions', async () => {
  const port = await freePortBlock();
  const run = async (): Promise<number> => {
    const up = await bench.begin('--data', 'local');
    const { keys, revision } = await read(port + 10);
    expect(keys).toBe(100);
    expect(bench.run('restore', file, '--data', 'local', '--force').errors).toContain('is in use');
    expect(bench.json('incidents')).toMatchObject({ incidents: [] });
    await up.kill('SIGINT');
    return revision;
  };
  expect(bench.run('restore', file, '--data', 'local', '--client-port', String(port)).output).toContain('reknit up --data local');
  const first = await run();
  expect(bench.run('restore', file, '--data', 'local', '--force')).toMatchObject({ code: 0, errors: '' });
  expect(await run()).toBeGreaterThan(first + 1000);
});

it('a trial that wrote to the backup while the original was stopped does not pass for it', async () => {
  const runAndBackUp = async (name: string): Promise<void> => {
    const member = await planMember();
    await start(member, inDirectory(name));
    await clientAt(member.endpoint).put('owner', name);
    expect(bench.run('backup', 'now', '--storage', 'vault', '--endpoints', member.endpoint)).toMatchObject({ code: 0 });
    await member.kill('SIGTERM');
  };
  const restore = (name: string, ...more: string[]) =>
    bench.run('restore', '--from', 'vault', '--data-dir', name, '--force', ...more);
  await runAndBackUp('original');
  expect(restore('trial').code).toBe(0);
  await runAndBackUp('trial');
  const [, own = 'none'] = /--branch (\S+) .*\(this cluster\)/.exec(restore('original').errors) ?? [];
  expect(restore('original', '--branch', own).code).toBe(0);
  expect(restore('empty').errors).toMatch(new RegExp(`--branch ${own} .*the one that it has replaced`));
  expect(restore('empty', '--branch', own).code).toBe(0);
});

/** It is loaded into the command, and ends it before its rename with the number KILL_AT. */
const KILLER = `import fs from 'node:fs';
const { renameSync } = fs;
let calls = 0;
fs.renameSync = (from, to) => (++calls === Number(process.env.KILL_AT) ? process.kill(process.pid, 'SIGKILL') : renameSync(from, to));`;

it('a member starts with the old or the new data after its restore was killed', async () => {
  const member = await planMember();
  await (await start(member, inDirectory('killed'))).kill('SIGTERM');
  bench.write('killer.mjs', KILLER);
  const keys: number[] = [];
  // The first kill comes before the commit, and the second while the old data are moved aside.
  for (const step of [2, 8]) {
    bench.environment = { NODE_OPTIONS: `--import=${bench.path('killer.mjs')}`, KILL_AT: String(step) };
    expect(bench.run('restore', file, '--data-dir', 'killed', '--force').code).not.toBe(0);
    bench.environment = {};
    const node = await start(member, inDirectory('killed'));
    keys.push((await read(member.clientPort)).keys);
    await node.kill('SIGTERM');
  }
  expect(keys).toEqual([0, 100]);
});

it('the printed command starts the cluster, also if a flag has overridden the file', async () => {
  bench.write('my file.yaml', 'cluster: { nodes: 1, clientPort: 1 }');
  const port = await freePortBlock();
  const { output } = bench.run('restore', file, '-f', 'my file.yaml', '--data', 'overridden', '--client-port', String(port));
  const words = /Start it with: {2}reknit (.*)/.exec(output)![1];
  await bench.startProgram('sh', '-c', `exec "$0" "$1" ${words}`, process.execPath, LAUNCHER).said(/Ctrl-C stops/);
  expect(await read(port)).toMatchObject({ keys: 100 });
});

it('a first start that waits names the members that it lacks', async () => {
  const [first] = (await planMembers(2)).members;
  await first.spawn().logged('needs all its members');
  expect(first.output).toContain('"missing":"n2"');
});
