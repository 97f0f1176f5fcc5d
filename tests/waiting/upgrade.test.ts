// A rolling upgrade between two versions for real: the first release, and this one with a next log format that is made up here. Three hosts,
// each with an agent and a member, under a checked load.
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { newestLevel } from '@reknit/base';
import { createNodeRuntime } from '@reknit/runtime/node';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { CheckedLoad } from '../../packages/cli/src/load/checked-load.js';
import { freePortBlock } from '../support/ports.js';
import { killQuietly, LAUNCHER, type Running, Workbench } from '../support/reknit-command.js';
import { releasedLauncher } from '../support/released-version.js';

const RELEASED = releasedLauncher('a98d1f5');
/** The level of this version with the made-up formats. */
const NEXT = newestLevel() + 1;
const HOSTS = ['a', 'b', 'c'] as const;
type Host = (typeof HOSTS)[number];
type Version = 'released' | 'next';

const BASE = new URL('../../packages/base/dist/index.js', import.meta.url).href;
const NEXT_FORMATS = `
import { FORMATS, newestLevel } from ${JSON.stringify(BASE)};
const level = newestLevel() + 1;
for (const known of [FORMATS.log, FORMATS.state]) known.push({ level, format: known.at(-1).format + 1 });
`;

let bench: Workbench;
let port: number;
let endpoints: readonly string[];
const running = new Map<Host, Running>();
beforeEach(async () => {
  bench = new Workbench();
  port = await freePortBlock(60);
  endpoints = HOSTS.map((_, at) => `127.0.0.${at + 1}:${port + at * 10}`);
  writeFileSync(bench.path('secret'), randomBytes(32));
  writeFileSync(bench.path('next.mjs'), NEXT_FORMATS);
  const hosts = HOSTS.map((host, at) => `${host}: "127.0.0.${at + 1}:${port + 40}"`).join(', ');
  const file = [`fleet: { name: shop, hosts: { ${hosts} }, secret: secret }`, `cluster: { nodes: 3, clientPort: ${port} }`];
  writeFileSync(bench.path('reknit.yaml'), file.join('\n'));
});
afterEach(async () => {
  running.clear();
  await bench.close();
});

/** Modules run instead of packed programs: all of them have the same table of formats. */
const environmentOf = (version: Version): NodeJS.ProcessEnv =>
  version === 'next' ? { NODE_OPTIONS: `--import=${bench.path('next.mjs')}`, REKNIT_TRACE: '1' } : {};

async function start(host: Host, version: Version): Promise<void> {
  const launcher = version === 'released' ? RELEASED! : LAUNCHER;
  bench.environment = environmentOf(version);
  const begun = bench.startScript(launcher, 'up', '-f', 'reknit.yaml', '--host', host, '--data', host);
  running.set(host, begun);
  await begun.said(/Ctrl-C stops/);
}

/** As an operator changes the version of a host: stop, start. */
async function change(host: Host, version: Version): Promise<void> {
  running.get(host)!.signal('SIGINT');
  expect(await running.get(host)!.ended()).toMatchObject({ code: 0, errors: '' });
  await start(host, version);
}

const levels = (): Promise<readonly unknown[]> =>
  Promise.all(endpoints.map(async (endpoint) => ((await (await fetch(`http://${endpoint}/version`)).json()) as Versions).reknit));
interface Versions {
  readonly reknit: { readonly level: number; readonly knows: number };
}

const reknit = (...words: readonly string[]): ReturnType<Workbench['run']> =>
  bench.run(...words, '--endpoints', endpoints.join());

test.skipIf(RELEASED === undefined)(
  'two versions work side by side, and the older one comes back with all data until the upgrade is finished',
  async () => {
    await Promise.all(HOSTS.map((host) => start(host, 'released')));
    const { clock } = createNodeRuntime({ log: { log: () => undefined } });
    const load = new CheckedLoad({ endpoints: endpoints.map((endpoint) => `http://${endpoint}`), clock, clients: 3 });
    load.start();

    await change('b', 'next');
    await change('c', 'next');
    expect(await levels()).toEqual([
      { level: 3, knows: 3 },
      { level: 3, knows: NEXT },
      { level: 3, knows: NEXT },
    ]);
    const refused = reknit('upgrade', 'finish');
    expect(refused).toMatchObject({
      code: 1,
      errors: expect.stringMatching(/agent of a, member n1 still run an older version; start/),
    });
    // The agent of each version heals its member, and the other one reads its record.
    for (const host of ['a', 'b'] as const) {
      const member = `n${HOSTS.indexOf(host) + 1}`;
      killQuietly(bench.processes(`/${host}/${member}`)[0]!);
      await running.get(host)!.said(new RegExp(`resolved +${member}`));
    }
    expect(reknit('incidents').output).toMatch(/n1.*resolved[\s\S]*n2.*resolved/);

    await change('a', 'next');
    await expect
      .poll(() => reknit('status').output)
      .toMatch(/every member and agent runs the new version.*reknit upgrade finish/);
    expect(await levels()).toEqual(HOSTS.map(() => ({ level: 3, knows: NEXT })));
    // All at once: what the older version knows then is what it finds on the disks.
    await Promise.all(HOSTS.map((host) => change(host, 'released')));
    expect(await levels()).toEqual(HOSTS.map(() => ({ level: 3, knows: 3 })));

    await load.finish();
    const { operations, clean, ...found } = load.judge();
    expect(operations).toBeGreaterThan(1000);
    expect(clean, JSON.stringify(found)).toBe(true);
    for (const host of HOSTS) running.get(host)!.signal('SIGINT');
    for (const host of HOSTS) expect(await running.get(host)!.ended()).toMatchObject({ code: 0, errors: '' });
  },
);
