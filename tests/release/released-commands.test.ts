// A fleet in the middle of an upgrade: host `new` runs this version, and host `old` the last release.
import { beforeAll, describe, expect, test } from 'vitest';
import { DashboardClient } from '../support/dashboard-client.js';
import { requireShape } from '../support/json-shapes.js';
import { freePortBlock } from '../support/ports.js';
import { LAUNCHER, useBench } from '../support/reknit-command.js';
import { releasedLauncher } from '../support/released-version.js';
import { LAST_RELEASE } from '../support/releases.js';

const LAUNCHERS = { new: LAUNCHER, old: releasedLauncher(LAST_RELEASE) };
type Host = keyof typeof LAUNCHERS;
const BOTH_WAYS = [
  ['new', 'old'],
  ['old', 'new'],
] as const;
const WITHIN = { timeout: 60_000, interval: 200 };

describe.skipIf(LAUNCHERS.old === undefined)('a fleet of this version and the last release', () => {
  const bench = useBench();
  const pages = {} as Record<Host, DashboardClient>;
  const json = async (version: Host, words: string) => {
    const { code, output, errors } = await bench.startScript(LAUNCHERS[version]!, ...words.split(' '), '--json').ended();
    expect(code, `${words}: ${output}${errors}`).toBe(0);
    return JSON.parse(output);
  };
  const overviewOf = (host: Host) => pages[host].ask('GET /api/overview');

  beforeAll(async () => {
    const port = await freePortBlock();
    const command = ['sh', '-c', `test ! -e ${bench.path('broken')} && exec sleep 1000`];
    const on = (...hosts: Host[]) => ({
      driver: 'process',
      command,
      hosts,
      instances: hosts.length,
      verify: [{ soak: '2s' }],
    });
    const file = {
      cluster: { nodes: 1, clientPort: port },
      fleet: { hosts: { old: `127.0.0.1:${port + 4}`, new: `127.0.0.2:${port + 5}` }, secret: 'secret', remoteCommands: true },
      components: { 'on-new': on('new'), 'on-old': on('old'), both: on('old', 'new') },
    };
    bench.writeSecret();
    bench.write('reknit.yaml', file);
    await Promise.all(
      BOTH_WAYS.map(async ([host, other]) => {
        await bench.startScript(LAUNCHERS[host]!, 'up', '-f', 'reknit.yaml', '--host', host, '--data', host).said(/Ctrl-C/);
        pages[host] = new DashboardClient(await json(other, `dashboard --data ${host}`));
      }),
    );
  });

  test.each(BOTH_WAYS)('the %s command directs the %s agent through its socket, and from another host', async (from, to) => {
    await expect.poll(async () => (await overviewOf(from)).health, WITHIN).toBe('healthy');
    const schemas = { status: 'status', why: 'why', [`restart on-${to}-1`]: 'restart', [`restart on-${to}`]: 'apply' };
    for (const [words, schema] of Object.entries(schemas)) requireShape(schema, await json(from, `${words} --data ${to}`));
    expect(await json(from, `restart on-${to}-1 --data ${from}`)).toMatchObject({ incident: { phase: { kind: 'resolved' } } });
  });

  test.each(BOTH_WAYS)('the %s dashboard acts on the %s host', async (from, to) => {
    const pauses = async () => (await overviewOf(to)).pauses;
    await pages[from].act({ kind: 'pause', target: `on-${to}`, forMs: 600_000 });
    await expect
      .poll(pauses, WITHIN)
      .toMatchObject([{ subject: `on-${to}-1`, by: expect.stringContaining(`(dashboard)@${from}`) }]);
    await pages[from].act({ kind: 'resume', target: `on-${to}` });
    await expect.poll(pauses, WITHIN).toEqual([]);
  });

  test('the new dashboard restarts one host after the other, and stops at a late failure on the old one', async () => {
    const restart = { kind: 'restart', target: 'both' } as const;
    expect(await pages.new.complete(restart)).toMatchObject({
      state: 'succeeded',
      message: expect.stringMatching(/^host old: .*; host new: /),
    });
    const { rollout } = await overviewOf('new');
    bench.write('broken', '');
    expect(await pages.new.complete(restart)).toMatchObject({
      state: 'failed',
      message: expect.stringMatching(/^host old: .*has failed.*not changed: host new$/),
    });
    expect((await overviewOf('new')).rollout).toEqual(rollout);
  });
});
