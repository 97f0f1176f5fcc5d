// Hosts come and go on real processes. Three agents on this machine, each with a member of the store, stand for three hosts.
import { expect } from 'vitest';
import { type ApplySite, test } from '../support/apply-site.js';
import { requireShape } from '../support/json-shapes.js';
import { expectFailure, killQuietly } from '../support/reknit-command.js';
import { releasedLauncher } from '../support/released-version.js';
import { LAST_RELEASE } from '../support/releases.js';

const RELEASED = releasedLauncher(LAST_RELEASE);

/** It notes its start and its exit, and takes a second to stop. */
const worker = (name: string, more: object): object => ({
  driver: 'process',
  command: ['sh', '-c', `trap 'sleep 1; echo -${name} >> events; exit' TERM; echo +${name} >> events; sleep 1000 & wait`],
  verify: [{ soak: '200ms' }],
  ...more,
});

async function answer(site: ApplySite, schema: 'hosts' | 'down', host: string, ...words: readonly string[]): Promise<object> {
  const { code, output, errors } = await site.on(host, ...words, '--json');
  expect(output, errors).not.toBe('');
  requireShape(schema, JSON.parse(output));
  return { code, ...JSON.parse(output) };
}

const whenHealthy = (site: ApplySite, host: string): Promise<void> =>
  expect.poll(async () => (await site.on(host, 'status')).code, { timeout: 60_000 }).toBe(0);

test('instances follow a drain, a rebalance and the stops of hosts', async ({ site }) => {
  const hosts = ['a', 'b', 'c'];
  const events = (name: string = ''): string[] =>
    site
      .read('events')
      .split('\n')
      .filter((line) => line !== '' && line.endsWith(name));
  const steer = (word: string): string[] => ['sh', '-c', `echo ${word} twice >> events`];
  site.declare(
    {
      web: site.web('v1', { instances: 3, whenCutOff: 'run' }),
      once: worker('once', { recover: { dependsOn: ['twice'] } }),
      twice: worker('twice', { whenCutOff: 'run', rollout: { drain: steer('drain'), undrain: steer('undrain') } }),
    },
    {
      fleet: { ...site.section(hosts, site.port + 4), remoteCommands: true },
      cluster: { nodes: 'per-host', clientPort: site.port + 6 },
    },
  );
  await site.startHosts(hosts);
  await whenHealthy(site, 'b');
  expectFailure(await site.on('b', 'host', 'drain', 'x'), 2, /there are a, b, c/);
  const all = (state: string): object[] => [{ state }, { state }, { state }];
  expect(await answer(site, 'down', 'a', 'down', '--dry-run')).toMatchObject({ code: 0, moves: all('planned') });
  expect(await answer(site, 'hosts', 'b', 'host', 'drain', 'a')).toMatchObject({ code: 0, moves: all('moved') });
  expect(events('once')).toEqual(['+once', '-once', '+once']);
  expect(events('twice').toSpliced(1, 2)).toEqual(['+twice', 'drain twice', '-twice', 'undrain twice']);
  expect((await site.on('a', 'status')).output).toContain('reknit host undrain a');
  expect(await answer(site, 'hosts', 'a', 'host', 'undrain')).toMatchObject({ code: 0, host: 'a', wasDrained: true });
  expect(await site.on('c', 'rebalance')).toMatchObject({
    code: 0,
    output: expect.stringMatching(/web-\d +[bc] → a: it serves/),
  });

  expect(await site.on('a', 'down')).toMatchObject({ code: 0, output: expect.stringMatching(/a → [bc]: it is handed over/) });
  expect(await site.versions(3)).toEqual(['v1', 'v1', 'v1']);
  await site.startHost('a');
  await whenHealthy(site, 'a');

  // A service manager may signal all processes of a host at once.
  const { instances } = JSON.parse((await site.on('b', 'status', '--json')).output);
  const pids = [...site.processes(`${site.path('b')}/`), ...instances.flatMap(({ pid }: { pid: number | null }) => pid ?? [])];
  const ended = site.upOf('b').kill('SIGTERM');
  for (const pid of pids) killQuietly(pid, 'SIGTERM');
  expect(await ended).toMatchObject({ code: 0, output: expect.stringContaining('it is handed over') });
  await expect.poll(() => site.versions(3)).toEqual(['v1', 'v1', 'v1']);
  await expect.poll(() => events('once').at(-1)).toBe('+once');

  const outcomes = ['stopped', 'not-running', 'stopped'].map((outcome) => ({ outcome }));
  expect(await answer(site, 'down', 'a', 'down', '--fleet')).toMatchObject({ code: 0, hosts: outcomes });
  expect(events().slice(-2)).toEqual(['-once', '-twice']);
  await expect.poll(() => site.processes()).toEqual([]);
});

test.skipIf(RELEASED === undefined)('a host hands over to an agent of the last release', async ({ site }) => {
  await site.startStore(site.port + 6);
  const fleet = { ...site.section(['a', 'b'], site.port + 4), store: `127.0.0.1:${site.port + 6}`, remoteCommands: true };
  site.declare({ web: site.web('v1') }, { fleet });
  await site.startHost('b', RELEASED);
  await site.startHost('a');
  await whenHealthy(site, 'a');
  expect(await site.on('a', 'down')).toMatchObject({ code: 0 });
  await expect.poll(() => site.versions()).toEqual(['v1', 'v1']);
  await site.startHost('a');
  expect(await site.on('a', 'down', '--fleet')).toMatchObject({ code: 0 });
  expect(await site.versions()).toEqual([undefined, undefined]);
});
