// A rolling upgrade from the last release without keyspaces, on three hosts under a checked load. The older version would drop the
// shard table, so no keyspace may exist while it can still come back.
import { FEATURES, newestLevel } from '@reknit/base';
import { expect, test } from 'vitest';
import { createClient } from '../../packages/client/src/index.js';
import { startCheckedLoad } from '../support/checked-load.js';
import { Fleet } from '../support/fleet.js';
import { freePortBlock } from '../support/ports.js';
import { COMMAND_PACE, type Ended, LAUNCHER, useBench } from '../support/reknit-command.js';
import { releasedLauncher } from '../support/released-version.js';
import { RELEASES } from '../support/releases.js';

const RELEASED = releasedLauncher(RELEASES['0.1.0']);
const RELEASED_LEVEL = FEATURES.keyspaces - 1;
const HOSTS = ['a', 'b', 'c'] as const;
type Host = (typeof HOSTS)[number];
const KEYS = Array.from({ length: 20 }, (_, at) => `order/${at}`);

test.skipIf(RELEASED === undefined)(
  'a keyspace is refused while the older version can come back, and works after the finish',
  async () => {
    const bench = useBench(new Fleet());
    const port = await freePortBlock(60);
    const endpoints = HOSTS.map((_, at) => `http://127.0.0.${at + 1}:${port + at * 10}`);
    bench.write('reknit.yaml', { fleet: bench.section(HOSTS, port + 40), cluster: { nodes: 3, clientPort: port } });

    const roll = async (launcher: string, ...changed: readonly Host[]): Promise<void> => {
      for (const host of changed) await bench.restartHost(host, launcher);
    };
    const reknit = (words: string, through: readonly string[] = endpoints): Promise<Ended> =>
      bench.command(...words.split(' '), '--endpoints', through.join());
    const create = (through: string): Promise<Ended> => reknit('keyspace create orders --shards 4', [through]);
    const refusal = (cause: RegExp): object => ({ code: 1, errors: expect.stringMatching(cause) });
    const levelTooLow = refusal(/need cluster level 5, and this cluster uses 4.*reknit upgrade finish/s);
    const levelOf = async (endpoint: string): Promise<unknown> =>
      ((await (await fetch(`${endpoint}/version`)).json()) as { reknit: unknown }).reknit;
    const expectLevels = (level: number, knows: number): Promise<void> =>
      expect.poll(() => Promise.all(endpoints.map(levelOf))).toMatchObject(HOSTS.map(() => ({ level, knows })));

    await bench.startHosts(HOSTS, RELEASED);
    await expectLevels(RELEASED_LEVEL, RELEASED_LEVEL);
    const expectCleanHistory = startCheckedLoad(endpoints, 3);

    await roll(LAUNCHER, 'b', 'c');
    expect(await create(endpoints[0]!)).toMatchObject(refusal(/has no keyspaces.*reknit upgrade/s));
    expect(await create(endpoints[1]!)).toMatchObject(levelTooLow);
    expect(await reknit('upgrade finish')).toMatchObject(
      refusal(/^reknit: the upgrade cannot be finished: .*n1.*older version/s),
    );
    await roll(LAUNCHER, 'a');
    expect(await create(endpoints[0]!)).toMatchObject(levelTooLow);
    await expectLevels(RELEASED_LEVEL, newestLevel());

    await roll(RELEASED!, ...HOSTS);
    await expectLevels(RELEASED_LEVEL, RELEASED_LEVEL);

    await roll(LAUNCHER, ...HOSTS);
    // Agents announce their version a moment after their start.
    await expect.poll(() => reknit('upgrade finish'), COMMAND_PACE).toMatchObject({ code: 0 });
    await expectLevels(newestLevel(), newestLevel());
    expect(await create(endpoints[0]!)).toMatchObject({ code: 0 });
    await using client = createClient({ endpoints, timeoutMs: 60_000 });
    const orders = client.keyspace('orders');
    for (const key of KEYS) await orders.put(key, key);
    await roll(LAUNCHER, 'a');
    expect(await Promise.all(KEYS.map((key) => orders.get(key)))).toEqual(KEYS);

    await expectCleanHistory(100);
  },
);
