// The driver of examples/custom-driver under `reknit up`, with real processes.
import { cpSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Incident } from '@reknit/model';
import { test as base, describe, vi } from 'vitest';
import { type Applied, ApplySite } from '../support/apply-site.js';
import type { Running } from '../support/reknit-command.js';

const inRepository = (path: string): string => fileURLToPath(new URL(`../../${path}`, import.meta.url));
const example = (name: string): string => readFileSync(inRepository(`examples/custom-driver/${name}`), 'utf8');
const PATIENCE = { timeout: 90_000, interval: 200 };

/** A kind for the site's own server, which is unhealthy while a file exists. */
const REBUILDING = `
import { rmSync, writeFileSync } from 'node:fs';
import * as v from 'valibot';
const health = ({ port, signal }) => fetch('http://127.0.0.1:' + port + '/health', { signal });
export default {
  fields: { version: v.string() },
  process: ({ version }, { directory }) => ({ command: ['node', directory + '/server.cjs', '\${subject}'], env: { VERSION: version } }),
  probe: async (instance) => ({ ok: (await health(instance)).ok }),
  actions: {
    async rebuild(instance) {
      writeFileSync(instance.cwd + '/rebuilt', await health(instance).then(() => 'running', () => 'stopped'));
      rmSync(instance.cwd + '/hold-' + instance.settings.version + '-' + instance.subject, { force: true });
      return { ok: true };
    },
  },
};`;

/** The server's path is absolute, so that closing the site finds its process. */
function declare(site: ApplySite, from = '', to = ''): void {
  const text = `${example('reknit.yaml')}    command: [node, ${site.path('server.mjs')}]\n`;
  site.write('reknit.yaml', text.replace('7811', `${site.port}`).replace(from, to));
}

const test = base.extend<{ site: ApplySite }>({
  site: async ({ task: _ }, use) => {
    const site = await ApplySite.create();
    for (const name of ['driver.mjs', 'server.mjs']) cpSync(inRepository(`examples/custom-driver/${name}`), site.path(name));
    symlinkSync(inRepository('node_modules'), site.path('node_modules'));
    declare(site);
    await use(site);
    await site.close();
  },
});

const stats = async ({ port }: ApplySite): Promise<{ pid: number; garbage: number }> =>
  (await fetch(`http://127.0.0.1:${port}/stats`)).json();

async function overwrite({ port }: ApplySite, times: number): Promise<void> {
  for (let at = 0; at < times; at++) await fetch(`http://127.0.0.1:${port}/key`, { method: 'PUT', body: 'value' });
}

const incidents = async (site: ApplySite): Promise<readonly Incident[]> =>
  JSON.parse((await site.command('incidents', '--json')).output).incidents;
const actionsOf = (all: readonly Incident[]): readonly string[] =>
  all.map(({ runs, phase }) => `${runs.map(({ action }) => action).join()} ${phase.kind}`).toSorted();
const apply = (site: ApplySite): Promise<Applied> => site.change('apply', '-f', 'reknit.yaml');
const agentLog = (site: ApplySite): string => site.read('.reknit/agent/agent.log');

/** Returns when the incident that `cause` leads to is resolved. */
async function repaired(up: Running, cause: () => unknown): Promise<void> {
  const from = up.output.length;
  await cause();
  await up.said(/resolved +cache-1/, from);
}

describe.concurrent('a custom driver', () => {
  test('detects a fault by its probe, repairs it in place by its action, and verifies the repair', async ({ site, expect }) => {
    const up = await site.begin();
    const { pid } = await stats(site);
    await repaired(up, () => overwrite(site, 20));
    const all = await incidents(site);
    expect(actionsOf(all)).toEqual(['compact resolved']);
    expect(all[0]!.cause.evidence).toContain('driver probe: 19 old versions');
    expect(all[0]!.readings).toContainEqual(expect.objectContaining({ ok: true, detail: 'answered well: driver verify' }));
    expect((await stats(site)).pid).toBe(pid);
  });

  test('goes on to the next rung if its action does not help', async ({ site, expect }) => {
    site.write('driver.mjs', example('driver.mjs').replace("'/compact'", "'/other'"));
    const up = await site.begin();
    await repaired(up, () => overwrite(site, 20));
    expect(actionsOf(await incidents(site))).toEqual(['compact,restart resolved']);
  });

  test('takes a changed field and a new agent without a restart, and ends with its agent', async ({ site, expect }) => {
    declare(site, 'maxGarbage: 10', 'maxGarbage: 100');
    const up = await site.begin();
    const { pid } = await stats(site);
    declare(site);
    expect(await apply(site)).toMatchObject({ outcome: 'applied', changes: [{ causes: ['maxGarbage'] }] });
    await repaired(up, () => overwrite(site, 20));

    const [module] = site.processes('module-main');
    expect(module).toBeDefined();
    process.kill(site.agent(), 'SIGKILL');
    await up.said(/the agent is back/);
    await vi.waitUntil(() => !site.processes('module-main').includes(module!), PATIENCE);
    await repaired(up, () => overwrite(site, 20));
    expect(actionsOf(await incidents(site))).toEqual(['compact resolved', 'compact resolved']);
    expect((await stats(site)).pid).toBe(pid);
  });

  test('restarts for a field that changes its process, and rebuilds a stopped instance', async ({ site, expect }) => {
    site.write('driver.mjs', REBUILDING);
    const cache = (version: string): object => ({
      driver: './driver.mjs',
      version,
      ports: site.port,
      recover: { ladder: ['rebuild', 'page'] },
      verify: [{ soak: '200ms' }],
    });
    site.declare({ cache: cache('v1') });
    const up = await site.begin();
    expect(await site.apply({ cache: cache('v2') })).toMatchObject({ outcome: 'applied' });
    expect(await site.versions(1)).toEqual(['v2']);
    await repaired(up, () => site.write('hold-v2-cache-1'));
    expect(site.read('rebuilt')).toBe('stopped');
  });

  test('does not verify a new version whose answers make its probe throw', async ({ site, expect }) => {
    site.write(
      'driver.mjs',
      REBUILDING.replace(
        'probe: async (instance) => (',
        "probe: async (instance) => instance.env.VERSION === 'v2' ? JSON.parse('<html>') : (",
      ),
    );
    const cache = (version: string): object => ({
      driver: './driver.mjs',
      version,
      ports: site.port,
      verify: [{ soak: '200ms' }],
      // On a busy machine the driver's first answer takes several seconds.
      rollout: { failAfter: '15s' },
    });
    site.declare({ cache: cache('v1') });
    await site.begin();
    const { outcome, steps } = await site.apply({ cache: cache('v2') });
    expect([outcome, steps[0]!.detail]).toEqual(['restored', expect.stringContaining('the driver failed')]);
    expect(await site.versions(1)).toEqual(['v1']);
  });

  test('that cannot be used is refused at its line, and nothing changes', async ({ site, expect }) => {
    await site.begin();
    const { pid } = await stats(site);
    declare(site, './driver.mjs', './other.mjs');
    for (const [text, why] of [
      [undefined, 'there is no such file'],
      ['throw new Error("broken")', 'cannot be used: broken'],
      ['export default 7', 'its default export is not a component kind'],
      ['for (;;);', 'did not answer within 10 s'],
    ] as const) {
      if (text !== undefined) site.write('other.mjs', text);
      const { code, errors } = await site.command('apply', '-f', 'reknit.yaml');
      expect(errors).toMatch(new RegExp(`reknit.yaml:3:\\d+ +components.cache.driver is "./other.mjs".*${why}`));
      expect(code).toBe(2);
    }
    declare(site, 'maxGarbage: 10', 'maxGarbage: many');
    expect((await site.command('apply', '-f', 'reknit.yaml')).errors).toMatch(
      /yaml:4:\d+ +components.cache.maxGarbage is invalid/,
    );
    expect(site.processes('other.mjs')).toEqual([]);
    expect((await stats(site)).pid).toBe(pid);
  });

  test('that breaks under the agent is skipped until it works again', async ({ site, expect }) => {
    const up = await site.begin();
    const { pid } = await stats(site);
    const count = (text: string): number => agentLog(site).split(text).length - 1;
    const breakages = [
      () => rmSync(site.path('driver.mjs')),
      () => site.write('driver.mjs', example('driver.mjs').replace('async probe(instance) {', '$& for (;;);')),
    ];
    for (const [at, breakIt] of breakages.entries()) {
      breakIt();
      await vi.waitUntil(() => count('the driver failed') > at, PATIENCE);
      expect(await site.command('status')).toMatchObject({ code: 1, output: expect.stringContaining('the driver failed') });
      site.write('driver.mjs', example('driver.mjs'));
      await vi.waitUntil(() => count('driver probe works again') > at, PATIENCE);
    }
    expect(await incidents(site)).toEqual([]);
    await repaired(up, () => overwrite(site, 20));
    expect((await stats(site)).pid).toBe(pid);
  });
});
