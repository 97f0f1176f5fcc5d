// The backup of a database under three production agents in virtual time. tests/release/redis-backup.test.ts has real servers.
import { backUpDatabase, restoreDatabase } from '@reknit/operations/cluster';
import type { HealthCondition } from '@reknit/recovery';
import { Prng } from '@reknit/runtime/simulated';
import { expect, test } from 'vitest';
import { searchSize } from '../support/search-size.js';
import { BackupChecker, PLACE_FAULTS, SENT_FOR_DATABASE_BACKUPS } from '../truth/database-backup.js';
import { openPages } from '../truth/timeline.js';
import { VirtualWorld } from '../truth/virtual/virtual-world.js';
import { HOSTS, type Host } from '../truth/world.js';

const HOUR_MS = 3_600_000;
const SCHEDULE = { to: '/mnt/db', everyMs: HOUR_MS, keepMs: HOUR_MS, verifyEveryMs: HOUR_MS };

function siteIn(world: VirtualWorld) {
  const databases = world.databases!;
  const { place } = databases;
  const claimOn = async (host: Host) =>
    (await world.status(host)).conditions?.find(({ id }) => id === 'backup/db') as HealthCondition | undefined;
  const checker = new BackupChecker({
    now: () => world.now(),
    wait: (ms) => world.wait(ms),
    claims: () => Promise.all(HOSTS.map(claimOn)),
    completeUntil: async () => world.now() - databases.lostByRestoreMs(),
    breakPlace: (how) => place.break(how),
    mendPlace: () => place.mend(),
    openPages: () =>
      openPages(
        world.pages().filter(({ subject }) => subject === 'backup/db'),
        world.now(),
      ).length,
  });
  return {
    ...{ world, databases, place, checker, claimOn },
    primary: () => databases.all.find(({ takesWrites }) => takesWrites)?.name as Host,
    order: (host: Host, job: Parameters<typeof backUpDatabase>[1]) => world.runOn(host, () => backUpDatabase('db', job)),
    restore: (host: Host, options: object) => world.runOn(host, () => restoreDatabase('db', { by: 'operator', ...options })),
    count: (call: string) => place.calls.filter((each) => each.startsWith(call)).length,
  };
}

async function inSite(schedule: object, scenario: (site: ReturnType<typeof siteIn>) => Promise<void>, seed = 1): Promise<void> {
  const world = new VirtualWorld({
    seed,
    hosts: HOSTS,
    store: 'external',
    workload: seed % 2 === 1 ? 'postgres' : 'redis',
    steps: [],
  });
  const site = siteIn(world);
  site.place.settings = { ...SCHEDULE, ...schedule };
  try {
    await world.time.during(
      world
        .start()
        .then(() => site.checker.awaitVerified())
        .then(() => scenario(site)),
    );
    expect(site.databases.look().breaches).toEqual([]);
  } finally {
    await world.time.during(world.close());
  }
}

const SEEDS = Array.from({ length: searchSize({ short: 1, long: 12 }) }, (_, at) => at + 1);

test.each(SEEDS)(
  'status promises no more than a restore returns, whatever happens to the place (seed %i)',
  (seed) =>
    inSite(
      { everyMs: 40_000, keepMs: 60_000 },
      async ({ world, checker, primary, restore }) => {
        const random = new Prng(`database backup ${seed}`);
        const anyHost = () => HOSTS[random.below(HOSTS.length)]!;
        const restart = async (host: Host, kind: 'kill-agent' | 'lose-hosts', afterMs: number) => {
          await world.apply(kind === 'kill-agent' ? { kind, host } : { kind, hosts: [host] });
          await world.wait(afterMs);
          await world.apply({ kind: 'start-hosts', hosts: [host] });
        };
        const disturbances = [
          () => world.command(anyHost(), { name: 'switchover', component: 'db' }),
          () => restart(primary(), 'kill-agent', 500),
          () => restart(primary(), 'lose-hosts', 15_000),
          // It fails, unless the place is merely full.
          () => restore(anyHost(), { confirm: 'db' }).catch(() => undefined),
        ];
        for (const [at, how] of PLACE_FAULTS.entries())
          await checker.round(how, disturbances[(at + (seed >> 1)) % disturbances.length]);
        expect([...world.sent]).toEqual(expect.arrayContaining([...SENT_FOR_DATABASE_BACKUPS]));
      },
      seed,
    ),
  120_000,
);

test('a restore needs an approval, keeps the old data until a trial passes, and reaches a host that was away', () =>
  inSite({}, async ({ world, databases, place, checker, primary, order, restore }) => {
    const { time } = (await order('b', 'now')).backups.at(-1)!;
    await world.wait(3000);
    await world.apply({ kind: 'lose-hosts', hosts: ['c'] });
    const mistake = databases.all[0]!.log.at(-10);
    await expect(restore('b', { to: 1 })).rejects.toThrow('the backup begins after');
    await expect(restore('b', { confirm: 'other' })).rejects.toThrow('--confirm names "other"');
    expect(await restore('b', { to: time + 500 })).toMatchObject({
      outcome: 'planned',
      to: time,
      loss: expect.stringMatching(/^every write/),
    });
    expect(await restore('b', { into: '/copy' })).toMatchObject({ outcome: 'copied', time });
    expect(primary()).toBe('a');

    place.hanging.add('trial');
    expect(await restore('b', { to: time, confirm: 'db' })).toMatchObject({ outcome: 'restored', time, warnings: [] });
    expect(
      place.folder.snapshots.some(({ log }) => log.includes(mistake!)),
      'another restore could undo this one',
    ).toBe(true);
    await world.apply({ kind: 'start-hosts', hosts: ['c'] });
    await world.wait(20_000);
    expect(databases.all.map(({ hasDataAside, log }) => hasDataAside && log.length > 0 && !log.includes(mistake!))).toEqual([
      true,
      true,
      true,
    ]);
    place.hanging.clear();
    await checker.awaitVerified();
    await world.wait(2000);
    expect(databases.all.map(({ hasDataAside }) => hasDataAside)).toEqual([false, false, false]);
  }));

test('the place of another database is neither written to nor pruned, and is restored only with force', () =>
  inSite({ everyMs: 10_000, keepMs: 10_000 }, async ({ world, databases, place, checker, claimOn, order, restore }) => {
    const theirs = {
      place: 'p',
      origin: 'lost',
      snapshots: [{ id: '5', time: 5, dataset: 'lost', log: [-1], isDamaged: false }],
    };
    await order('a', 'now');
    await world.wait(3000);
    place.folder = structuredClone(theirs);
    await world.wait(25_000);
    expect(await claimOn('c')).toMatchObject({
      state: 'down',
      backup: { problem: 'foreign', lostSeconds: null, verifiedAt: null },
    });
    for (const job of ['now', 'new-place', 'verify'] as const) await expect(order('b', job)).rejects.toThrow('another database');
    await expect(restore('a', { confirm: 'db' })).rejects.toThrow(/--force +to lose ALL DATA/);
    expect(place.folder).toEqual(theirs);
    await restore('a', { confirm: 'db', force: true });
    await checker.awaitVerified();
    expect(databases.all.map(({ log }) => log[0])).toEqual([-1, -1, -1]);
  }));

test('while trials fail nothing expires, and extra backups come to an end', () =>
  inSite({ keepMs: 1000 }, async ({ world, place, claimOn, order, count }) => {
    place.spoils = true;
    await order('a', 'now');
    await expect(order('c', 'verify')).rejects.toThrow(/on [bc]: the snapshot is damaged/);
    place.calls.length = 0;
    await world.wait(60_000);
    expect([count('expire'), place.folder.snapshots.length]).toEqual([0, 5]);
    expect(count('trial')).toBeLessThan(8);
    expect(await claimOn('b')).toMatchObject({ state: 'down', backup: { problem: 'damaged' } });
    place.spoils = false;
    await order('a', 'now');
    const { verified } = await order('a', 'verify');
    await world.wait(3000);
    expect(place.folder.snapshots.map(({ id }) => id)).toEqual([verified?.backup]);
  }));

test('an unshared folder is named, an emptied one needs a word, and a backup that hangs holds no switchover up', () =>
  inSite({}, async ({ world, place, claimOn, order, count }) => {
    place.unshared.add('c');
    place.break('swap');
    await expect(order('b', 'now')).rejects.toThrow('--new-place');
    expect((await order('b', 'new-place')).backups).toHaveLength(1);
    await world.wait(10_000);
    expect(await claimOn('b')).toMatchObject({ state: 'degraded', reason: expect.stringMatching(/on c: .*one shared folder/) });
    place.calls.length = 0;
    place.hanging.add('backUp');
    const cancelled = order('a', 'now').catch(String);
    await world.wait(2000);
    expect(count('backUp on a')).toBe(1);
    expect(await world.command('a', { name: 'switchover', component: 'db' })).toBe(true);
    await world.wait(1000);
    place.hanging.clear();
    expect(await cancelled).toContain('cancelled');
  }));
