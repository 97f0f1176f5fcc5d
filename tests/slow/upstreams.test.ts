// The upstream files of three production agents in virtual time. tests/peers/proxies.test.ts gives such files to the real programs.
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { VirtualWorld } from '../truth/virtual/virtual-world.js';
import { FIRST_EDITION, HOSTS, type Host } from '../truth/world.js';

const ALL = ['a:1111', 'b:1112', 'c:1113'];
/** The reload command takes 300 ms here, and the proxy then gets 500 ms to settle. */
const RELOAD_MS = 750;

class UpstreamSite {
  readonly world = new VirtualWorld({ seed: 1, hosts: HOSTS, store: 'external', workload: 'programs', steps: [] });

  declare(web: object = {}): void {
    this.world.writeFile(FIRST_EDITION);
    const path = this.world.pathOf('reknit.yaml');
    const file = JSON.parse(readFileSync(path, 'utf8'));
    const upstreams = HOSTS.map((host) => ({ file: `proxy-${host}/web`, format: 'nginx', reload: ['true'], hosts: [host] }));
    writeFileSync(path, JSON.stringify({ ...file, components: { web: { ...file.components.web, upstreams, ...web } } }));
  }

  listed(host: Host): string[] {
    const text = readFileSync(this.world.pathOf(`proxy-${host}/web`), 'utf8');
    return [...text.matchAll(/^server (\S+);/gm)].map(([, address]) => address!);
  }

  async serving(): Promise<string[]> {
    const { serving } = await this.world.look();
    return Object.entries(serving).map(([subject, host]) => `${host}:111${subject.at(-1)}`);
  }

  async watch<Result>(work: Promise<Result>, check: () => unknown): Promise<Result> {
    let isOver = false;
    const ended = work.finally(() => {
      isOver = true;
    });
    for (; !isOver; await this.world.wait(50)) await check();
    return await ended;
  }

  /** Every address that a proxy may still use must serve throughout. */
  harmless<Result>(work: Promise<Result>, hosts: readonly Host[] = HOSTS): Promise<Result> {
    const listedAt = new Map<string, number>();
    return this.watch(work, async () => {
      for (const host of hosts) {
        expect(this.listed(host)).not.toEqual([]);
        for (const address of this.listed(host)) listedAt.set(address, this.world.now());
      }
      const used = [...listedAt].filter(([, at]) => this.world.now() - at < RELOAD_MS).map(([address]) => address);
      expect(await this.serving()).toEqual(expect.arrayContaining(used));
    });
  }
}

function scenario(title: string, web: object, run: (site: UpstreamSite, world: VirtualWorld) => Promise<void>): void {
  test(title, async () => {
    const site = new UpstreamSite();
    const { world } = site;
    site.declare(web);
    try {
      await world.time.during(world.start().then(() => world.wait(15_000)));
      await world.time.during(run(site, world));
    } finally {
      await world.time.during(world.close());
    }
  });
}

scenario('no proxy lists an instance that does not serve during deploys, a restart and a stop', {}, async (site, world) => {
  expect(HOSTS.map((host) => site.listed(host))).toEqual([ALL, ALL, ALL]);
  for (const version of ['next', '503', 'crash']) {
    site.declare({ env: { VERSION: version }, rollout: { failAfter: '3s' } });
    expect(await site.harmless(world.command('b', { name: 'apply' })), version).toBe(version === 'next');
    expect(site.listed('a')).toEqual(ALL);
  }
  expect(await site.harmless(world.command('c', { name: 'order', order: 'restart', subject: 'web-3' }))).toBe(true);
  await site.harmless(world.command('a', { name: 'stop', component: 'web' }));
  expect(site.listed('b')).toEqual(ALL.slice(1));
});

scenario(
  'a host that may not run the component keeps its file, and a rollout needs no pause',
  { hosts: ['a'] },
  async (site, world) => {
    expect(site.listed('c')).toEqual(['a:1111', 'a:1112', 'a:1113']);
    expect(await world.status('c')).toMatchObject({ health: 'healthy' });
    const begun = world.now();
    expect(await site.harmless(world.command('a', { name: 'restart', component: 'web' }))).toBe(true);
    expect(world.now() - begun).toBeLessThan(15_000);
    await world.command('a', { name: 'scale', component: 'web', instances: 0 });
    expect(site.listed('c')).toEqual([]);
  },
);

scenario('the instances of a dead agent stay listed, and those of a dead host do not', {}, async (site, world) => {
  const unchanged = () => expect(HOSTS.map((host) => site.listed(host))).toEqual([ALL, ALL, ALL]);
  for (const host of ['a', 'b'] as const) await world.apply({ kind: 'kill-agent', host });
  for (const host of ['a', 'b'] as const) {
    await site.watch(world.wait(2500), unchanged);
    await site.watch(world.apply({ kind: 'start-hosts', hosts: [host] }), unchanged);
  }
  await site.watch(world.wait(5000), unchanged);
  await world.apply({ kind: 'lose-hosts', hosts: ['c'] });
  await world.wait(6000);
  expect(site.listed('a')).toEqual(ALL.slice(0, 2));
  await site.harmless(world.wait(40_000), ['a', 'b']);
  expect(site.listed('a')).toHaveLength(3);
});

scenario(
  'a restart is refused if the host of the sibling is lost while the instance leaves the lists',
  { instances: 2 },
  async (site, world) => {
    const restarting = world.command('b', { name: 'order', order: 'restart', subject: 'web-2' });
    while (site.listed('b').includes('b:1112')) await world.wait(20);
    await world.apply({ kind: 'lose-hosts', hosts: ['a'] });
    const serves = async () => expect(await site.serving()).not.toEqual([]);
    await site.watch(world.wait(7000), serves);
    expect(site.listed('c')).toEqual(['b:1112']);
    expect(await site.watch(restarting, serves)).toBe(false);
    await site.watch(world.wait(40_000), serves);
    expect(await site.watch(world.command('b', { name: 'order', order: 'restart', subject: 'web-2' }), serves)).toBe(true);
  },
);

scenario('no list is emptied when the instances are fenced for a lost store', { whenCutOff: 'stop' }, async (site, world) => {
  await world.apply({ kind: 'lose-store' });
  await world.apply({ kind: 'cut-off', host: 'c' });
  await site.watch(world.wait(40_000), () => expect(HOSTS.map((host) => site.listed(host))).not.toContainEqual([]));
  expect(await site.serving()).toEqual([]);
  expect(site.listed('a')).toEqual(ALL);
});

scenario('a proxy that cannot follow is paged, and no rollout stops what it depends on', {}, async (site, world) => {
  const directory = world.pathOf('proxy-c');
  renameSync(directory, `${directory}.away`);
  writeFileSync(directory, '');
  await world.wait(70_000);
  expect((await world.status('a')).conditions.filter(({ state }) => state !== 'ok')).toMatchObject([
    { id: 'proxy/c', state: 'degraded', reason: expect.stringContaining('cannot be written'), nextOn: 'c' },
  ]);
  expect(world.pages()).toHaveLength(1);
  const { processes } = await world.look();
  site.declare({ env: { VERSION: 'next' } });
  expect(await world.command('a', { name: 'apply' })).toBe(false);
  expect(await world.look()).toMatchObject({ processes });
  rmSync(directory);
  await world.wait(17_000);
  expect(await site.harmless(world.command('a', { name: 'apply' }))).toBe(true);
});
