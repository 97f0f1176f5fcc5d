// This version beside real processes of 0.7.0 whose cluster is below level 10. A release that stops at level 9 is made up from 0.7.0.
import { globSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { newestLevel } from '@reknit/base';
import { createClient } from '@reknit/client';
import { verifySnapshotFile } from '@reknit/etcd-snapshot/node';
import { expect, test } from 'vitest';
import { Fleet } from '../support/fleet.js';
import { freePortBlock } from '../support/ports.js';
import { COMMAND_PACE, expectCleanStop, expectFailure, LAUNCHER, useBenchForEach } from '../support/reknit-command.js';
import { releasedLauncher } from '../support/released-version.js';
import { RELEASES } from '../support/releases.js';

const HOSTS = ['a', 'b', 'c'] as const;
const RELEASED = releasedLauncher(RELEASES['0.7.0']);
const bench = useBenchForEach(new Fleet());
const port = await freePortBlock(60);
const ENDPOINTS = HOSTS.map((_, at) => `127.0.0.${at + 1}:${port + at * 10}`);

/** Modules run instead of packed programs, so that all of them have the same table of features. */
async function atLevelNine<T>(start: () => Promise<T>): Promise<T> {
  const base = new URL('../../base/dist/index.js', pathToFileURL(RELEASED!));
  const cap = 'for (const name in FEATURES) FEATURES[name] = Math.min(9, FEATURES[name]);';
  bench.write('nine.mjs', `import { FEATURES } from '${base}'; ${cap}`);
  bench.environment = { NODE_OPTIONS: `--import=${bench.path('nine.mjs')}`, REKNIT_TRACE: '1' };
  return await start().finally(() => (bench.environment = {}));
}

const expectLevel = (endpoints: readonly string[], level: number, knows: number): Promise<void> =>
  expect
    .poll(() => Promise.all(endpoints.map(async (each) => (await (await fetch(`http://${each}/version`)).json()).reknit)))
    .toMatchObject(endpoints.map(() => ({ level, knows })));

const expectHealthy = (...flags: readonly string[]): Promise<void> =>
  expect.poll(async () => await bench.command('status', ...flags), COMMAND_PACE).toMatchObject({ code: 0 });

async function expectSnapshotOf(keys: number): Promise<void> {
  const files = globSync('{*,.reknit}/*/before-upgrade-level-9.db', { cwd: bench.directory });
  expect(files).not.toEqual([]);
  for (const file of files) expect(await verifySnapshotFile(bench.path(file))).toMatchObject({ keys });
}

test.skipIf(RELEASED === undefined)(
  'a fleet at level 9 refuses a rolling upgrade, outlasts one by hand, and opens after a stop of all',
  async () => {
    const stopAll = () => Promise.all(HOSTS.map((host) => expectCleanStop(bench.upOf(host))));
    const components = { worker: { driver: 'process', command: ['sleep', '3600'], hosts: HOSTS } };
    bench.write('reknit.yaml', { fleet: bench.section(HOSTS, port + 40), cluster: { nodes: 3, clientPort: port }, components });
    await atLevelNine(() => bench.startHosts(HOSTS, RELEASED));
    await expectLevel(ENDPOINTS, 9, 9);
    await using client = createClient({ endpoints: ENDPOINTS });
    await client.put('first', 'by the older version');
    bench.environment = { REKNIT_DATA: bench.path('a') };
    expectFailure(await bench.command('upgrade'), 1, /beside one before 0.7.0; upgrade to 0.7.0 first.*; or stop all members/s);

    await stopAll();
    await bench.startHosts(HOSTS, RELEASED);
    await expectLevel(ENDPOINTS, 9, 10);
    expectFailure(await bench.command('upgrade'), 1, /uses level 9.*reknit upgrade finish {2}of version 0.7.0/s);

    await bench.restartHost('c', LAUNCHER);
    await expect.poll(async () => (await bench.on('c', 'why', 'n3')).output, COMMAND_PACE).toMatch(/n1, n2 run an older version/);
    await expect.poll(() => bench.read('c/agent/agent.log')).toContain('the store has level 9');
    await client.put('second', 'beside a new host');
    await bench.restartHost('c', RELEASED!);
    await expectLevel(ENDPOINTS, 9, 10);
    await expectHealthy();

    await stopAll();
    await bench.startHosts(HOSTS);
    await expectLevel(ENDPOINTS, newestLevel(), newestLevel());
    await expectSnapshotOf(2);
    await expectHealthy();
    expect((await client.kv.range({ key: '', prefix: true })).count).toBe(2);
    await stopAll();
  },
  400_000,
);

test.skipIf(RELEASED === undefined)(
  'a single machine before 0.7.0 is left running by upgrade, and opens after a stop',
  async () => {
    const endpoints = [`127.0.0.1:${port}`];
    bench.write('reknit.yaml', { cluster: { nodes: 1, clientPort: port } });
    const old = await atLevelNine(async () => bench.startScript(RELEASED!, 'up', '-f', 'reknit.yaml'));
    await old.said(/Ctrl-C stops/);
    await expectLevel(endpoints, 9, 9);
    await using client = createClient({ endpoints });
    await client.put('first', 'by the older version');
    const processes = bench.processes();
    expectFailure(await bench.command('upgrade'), 1, /beside one before 0.7.0/);
    expectFailure(await bench.command('upgrade', 'finish'), 1, /beside one before 0.7.0/);
    expect(bench.processes()).toEqual(processes);

    await expectCleanStop(old);
    expectFailure(await bench.command('upgrade'), 3, /nothing was upgraded.*reknit up/s);
    const up = await bench.begin();
    await expectLevel(endpoints, newestLevel(), newestLevel());
    await expectSnapshotOf(1);
    await expectHealthy();
    await expectCleanStop(up);
  },
  200_000,
);
