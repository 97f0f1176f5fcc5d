// The last release writes a keyspace and its backup. This version opens both, goes on with them, and restores from them.
import { randomBytes } from 'node:crypto';
import { cpSync, readdirSync } from 'node:fs';
import { createClient } from '@reknit/client';
import { connectAgent } from '@reknit/host/agent';
import { expect, test } from 'vitest';
import { type Keys, keysOfCluster } from '../support/backup-load.js';
import { freePortBlock } from '../support/ports.js';
import { LAUNCHER, useBench } from '../support/reknit-command.js';
import { releasedLauncher } from '../support/released-version.js';
import { LAST_RELEASE } from '../support/releases.js';

const RELEASED = releasedLauncher(LAST_RELEASE);
const KEYS = Array.from({ length: 20 }, (_, at) => `order/${at}`);

test.skipIf(RELEASED === undefined)(
  'the backup of a keyspace goes on through an upgrade, and restores the keys of both versions',
  async () => {
    const bench = useBench();
    const port = await freePortBlock(60);
    const file = [
      `cluster: { nodes: 3, clientPort: ${port}, keyspaces: { orders: { shards: 2, replicas: 3 } } }`,
      'backup: { to: vault, keyFile: key }',
      'data: data',
    ];
    bench.write('key', randomBytes(32).toString('hex'));
    bench.write('reknit.yaml', file.join('\n'));

    const connect = (keyspace: string) => createClient({ endpoints: `127.0.0.1:${port}`, keyspace, timeoutMs: 60_000 });
    const reknit = (words: string, launcher = LAUNCHER) => bench.startScript(launcher, ...words.split(' ')).ended();
    const must = async (words: string, launcher?: string): Promise<void> => {
      const { code, output, errors } = await reknit(words, launcher);
      expect(code, `${words}: ${output}${errors}`).toBe(0);
    };
    const up = async (launcher: string): Promise<() => Promise<unknown>> => {
      const running = bench.startScript(launcher, 'up', '-f', 'reknit.yaml');
      await running.said(/Ctrl-C stops/);
      return () => running.kill('SIGINT');
    };
    const contentOf = (name: string): Promise<Keys[]> =>
      Promise.all(
        [0, 1].map(async (index) => {
          await using shard = connect(`${name}/${index}`);
          return await keysOfCluster(shard);
        }),
      );
    const backedUp = async (): Promise<void> => {
      const [now, agent] = [Date.now(), await connectAgent(bench.path('data'))];
      const promised = async (): Promise<number> => Date.now() - 1000 * ((await agent.status()).backup?.lostSeconds ?? Infinity);
      await expect.poll(promised, { interval: 250 }).toBeGreaterThan(now);
      agent.close();
    };
    const write = async (value: string): Promise<void> => {
      await using orders = connect('orders');
      for (const key of KEYS) await orders.put(key, value);
      await orders.kv.deleteRange({ key: KEYS[0]! });
      await backedUp();
    };
    const shardBranches = (): string[] => readdirSync(bench.path('vault')).filter((name) => name.startsWith('shard-'));

    let stop = await up(RELEASED!);
    await write('first');
    await write('second');
    const [written, branches] = [await contentOf('orders'), shardBranches()];
    expect(written.flatMap(Object.keys)).toHaveLength(KEYS.length - 1);
    await stop();
    cpSync(bench.path('vault'), bench.path('untouched'), { recursive: true });

    stop = await up(LAUNCHER);
    expect(await contentOf('orders')).toEqual(written);
    await write('third');
    expect(shardBranches()).toEqual(branches);
    // During a rolling upgrade the older version must read what this one has added.
    for (const launcher of [LAUNCHER, RELEASED]) await must('backup verify', launcher);

    await expect.poll(() => reknit('upgrade finish')).toMatchObject({ code: 0 });
    await must('keyspace restore orders --as old --storage untouched --key-file key');
    expect(await contentOf('old')).toEqual(written);
    await must('keyspace restore orders --as new');
    expect(await contentOf('new')).toEqual(await contentOf('orders'));
    await stop();

    await must('restore -f reknit.yaml --from untouched --key-file key --force');
    await up(LAUNCHER);
    expect(await contentOf('orders')).toEqual(written);
    await backedUp();
  },
);
