// The library and the commands with /proc hidden and the platform replaced. The kernel is still Linux.
import { existsSync, mkdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { beforeAll, describe, expect, test } from 'vitest';
import { expectCleanStop, useBench } from '../support/reknit-command.js';

const PRELOAD = fileURLToPath(new URL('../support/other-platform.cjs', import.meta.url));
const built = (path: string): string => JSON.stringify(new URL(`../../packages/${path}`, import.meta.url));

describe.each(['darwin', 'win32'])('on %s', (platform) => {
  const bench = useBench();
  const script = (text: string) => bench.startScript('--input-type=module', '--eval', text);
  beforeAll(() => {
    // A stale checkout is built first, for the real platform.
    bench.run('--version');
    bench.environment = { NODE_OPTIONS: `--require ${JSON.stringify(PRELOAD)}`, TEST_PLATFORM: platform, TEMP: bench.directory };
  });

  test.each(['memory', 'disk'])('startCluster keeps a key in %s across a restart', async (storage) => {
    const running = script(`
      import { startCluster } from ${built('cli/dist/index.js')};
      const cluster = await startCluster({ nodes: 1, storage: '${storage}' });
      await cluster.client().put('platform', process.platform);
      await cluster.nodes[0].kill();
      await cluster.nodes[0].start();
      console.log(await cluster.client().get('platform'));
      await cluster.stop();`);
    expect(await running.ended()).toEqual({ code: 0, output: `${platform}\n`, errors: '' });
  });

  test('a lock excludes other processes until its holder is killed', async () => {
    mkdirSync(bench.path('locked'));
    const lock = `import { createNodeDisk } from ${built('runtime/dist/node/index.js')}; console.log(createNodeDisk().lock('locked/lock'));`;
    const holder = script(`${lock} setInterval(() => {}, 1000);`);
    await holder.said(/true/);
    expect((await script(lock).ended()).output).toContain('false');
    await holder.kill();
    expect((await script(lock).ended()).output).toContain('true');
  });

  test('the demo loses its leader and no write, and commands reach its cluster', async () => {
    const demo = bench.start('demo', '--seconds', '1');
    const endpoints = await demo.said(/--endpoints (\S+)\n/);
    expect(demo.output).toMatch(/is the new leader.*nothing lost/s);
    for (const command of ['status', 'member list', 'keyspace list', 'incidents', 'bundle'])
      expect.soft(bench.run(...command.split(' '), '--endpoints', endpoints), command).toMatchObject({ code: 0 });
    await expectCleanStop(demo);
  });

  test.each(['status', 'down'])('%s does not advise an agent that cannot run', (command) => {
    expect(bench.run(command).errors).toMatch(/only on Linux.*--endpoints/s);
  });

  test('the lab is served and the simulator runs', async () => {
    const url = await bench.start('lab', '--no-open').said(/http:\/\/127\.0\.0\.1:\d+/);
    expect((await fetch(url)).status).toBe(200);
    expect(bench.run('simulate', '--seed', '1')).toMatchObject({ code: 0 });
  });

  test.each(['up -d', 'run sleep 1', 'agent --config absent', 'drill crash', 'demo --shards'])(
    '%s says that it needs Linux',
    (command) => {
      const errors = expect.stringMatching(/^reknit.*only on Linux.*--endpoints\n$/);
      expect(bench.run(...command.split(' '))).toEqual({ code: 1, output: '', errors });
      expect(existsSync(bench.path('.reknit'))).toBe(false);
    },
  );
});
