// The backup of a database while its place fails, in virtual time.
import { Prng } from '@reknit/runtime/simulated';
import { expect, test } from 'vitest';
import { searchSize, seedsFrom } from '../support/search-size.js';
import { PLACE_FAULTS, SENT_FOR_DATABASE_BACKUPS } from '../truth/database-backup.js';
import { inSite } from '../truth/virtual/backed-up-site.js';
import { HOSTS, type Host } from '../truth/world.js';

const SEEDS = seedsFrom(1, searchSize({ short: 2, long: 12 }));

test.each(SEEDS)('status promises no more than a restore returns, whatever happens to the place (seed %i)', (seed) =>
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
      await restore(anyHost(), { confirm: 'db', history: 'main' });
      await checker.awaitVerified(world.now());
      expect([...world.sent]).toEqual(expect.arrayContaining([...SENT_FOR_DATABASE_BACKUPS]));
    },
    seed,
  ),
);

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
