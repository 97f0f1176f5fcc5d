// The upgrade of a cluster on one host from the last release, and both ways back, as docs/upgrading.md describes them.
import { newestLevel } from '@reknit/base';
import { createClient } from '@reknit/client';
import { connectAgent } from '@reknit/host/agent';
import { expect, test } from 'vitest';
import { freePortBlock } from '../support/ports.js';
import { LAUNCHER, useBench } from '../support/reknit-command.js';
import { releasedLauncher } from '../support/released-version.js';
import { LAST_RELEASE, levelOfRelease } from '../support/releases.js';

const RELEASED = releasedLauncher(LAST_RELEASE);

test.skipIf(RELEASED === undefined)('on one host the upgrade takes one command, and says truly what leads back', async () => {
  const bench = useBench();
  const port = await freePortBlock(60);
  const cluster = { nodes: 3, clientPort: port, keyspaces: { orders: { shards: 2, replicas: 3 } } };
  bench.write('reknit.yaml', { cluster, backup: 'vault', data: 'data' });

  const reknit = (words, launcher = LAUNCHER) => bench.startScript(launcher, ...words.split(' ')).ended();
  const must = async (words, launcher = LAUNCHER) => {
    const { code, output, errors } = await reknit(words, launcher);
    expect(code, `${words}: ${output}${errors}`).toBe(0);
    return output;
  };
  const up = async (launcher) => {
    const running = bench.startScript(launcher, 'up', '-f', 'reknit.yaml');
    await running.said(/Ctrl-C stops/);
    return running;
  };
  const inEach = (keyspaces, call) =>
    Promise.all(
      keyspaces.map(async (keyspace) => {
        await using client = createClient({ endpoints: `127.0.0.1:${port}`, keyspace, timeoutMs: 60_000 });
        return await call(client);
      }),
    );
  const read = (...keyspaces) => inEach(keyspaces, (client) => client.get('key'));
  const write = async (value, ...keyspaces) => {
    await inEach(keyspaces, (client) => client.put('key', value));
    const [now, agent] = [Date.now(), await connectAgent(bench.path('data'))];
    const promised = async () => Date.now() - 1000 * ((await agent.status()).backup?.lostSeconds ?? Infinity);
    await expect.poll(promised, { interval: 250 }).toBeGreaterThan(now);
    agent.close();
  };
  const level = async () => (await (await fetch(`http://127.0.0.1:${port}/version`)).json()).reknit.level;

  let running = await up(RELEASED);
  await write('before', 'default', 'orders');
  expect(await level()).toBe(levelOfRelease(LAST_RELEASE));
  const steps = await must('upgrade --snapshot before.db');
  expect(steps).toMatch(/finishes the upgrade by itself.*replacing the agent(.*restarting the member n\d){3}.*Every host runs/s);
  expect(steps).not.toContain('upgrade finish');
  expect(await must('upgrade')).not.toMatch(/replacing|restarting/);
  await expect.poll(level).toBe(newestLevel());
  expect(await reknit('upgrade --back')).toMatchObject({
    code: 1,
    errors: expect.stringMatching(/restore a continuous backup; .*\.db .* holds only the keyspace default, and not orders/),
  });

  await must('keyspace restore orders --as copy');
  await write('after', 'default', 'orders');
  await running.kill('SIGINT');
  await must('restore --from vault -f reknit.yaml --force', RELEASED);
  running = await up(RELEASED);
  expect(await read('default', 'orders', 'copy')).toEqual(['after', 'after', 'before']);

  await running.kill('SIGINT');
  await must('restore before.db -f reknit.yaml --force', RELEASED);
  await up(RELEASED);
  expect(await read('default', 'orders')).toEqual(['before', undefined]);
});
