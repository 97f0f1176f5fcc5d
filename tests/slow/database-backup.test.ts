// Restores of a database in virtual time. tests/release/redis-backup.test.ts has real servers.
import { expect, test } from 'vitest';
import { SENT_FOR_DATABASE_BACKUPS } from '../truth/database-backup.js';
import { inSite } from '../truth/virtual/backed-up-site.js';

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
    expect(await restore('b', { into: '/copy', history: 'main' })).toMatchObject({ outcome: 'copied', time });
    expect(primary()).toBe('a');

    place.hanging.add('trial');
    const restored = await restore('b', { to: time, confirm: 'db' });
    expect(restored).toMatchObject({ outcome: 'restored', time, warnings: [] });
    expect(place.folder.snapshots.findLast((each) => each.time <= restored.undoTo!)?.log).toContain(mistake);
    expect(place.folder.snapshots.at(-1)!.log).not.toContain(mistake);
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
    expect([...world.sent]).toEqual(expect.arrayContaining([...SENT_FOR_DATABASE_BACKUPS]));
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
    await expect(restore('a', { confirm: 'db', force: true })).rejects.toThrow(/may lack the newest writes.*--accept-loss/);
    const { newHistory } = await restore('a', { confirm: 'db', force: true, acceptLoss: true });
    await checker.awaitVerified();
    expect(databases.all.map(({ log }) => log[0])).toEqual([-1, -1, -1]);
    await world.wait(25_000);
    expect(place.folder).toEqual({ ...theirs, histories: { [newHistory!]: expect.anything() } });
    expect(await restore('b', {})).toMatchObject({ history: newHistory, isOtherDatabase: false });
    expect((await order('c', 'list')).otherHistories).toEqual([{ name: 'main', from: 5, to: 5 }]);
    await expect(restore('b', { from: '/mnt/db' })).rejects.toThrow(/several histories.*--history main/s);
    await expect(restore('b', { history: 'main', confirm: 'db' })).rejects.toThrow('--force');

    const { undoTo, undoHistory } = await restore('b', { history: 'main', confirm: 'db', force: true });
    expect(await order('c', 'list')).toMatchObject({ undoTo, undoHistory: newHistory });
    await restore('c', { history: undoHistory, to: undoTo, confirm: 'db', force: true });
    const { log } = place.folderOf(newHistory!).snapshots.at(-1)!;
    expect(databases.all[2]!.log.slice(0, log.length)).toEqual(log);
  }));

test('a bad page is paged, causes no extra backup, and keeps the last clean one until the database is mended', () =>
  inSite({ everyMs: 30_000, keepMs: 30_000 }, async ({ world, place, checker, claimOn, order }) => {
    const clean = (await order('a', 'verify')).verified!.backup;
    place.damage = 'a page has a wrong checksum';
    expect((await order('b', 'now')).problem).toMatch(/wrong checksum. The last clean backup, of .* is kept/);
    await expect(order('b', 'verify')).rejects.toThrow('wrong checksum');
    await world.wait(80_000);
    expect(await claimOn('c')).toMatchObject({ state: 'degraded', backup: { problem: 'damaged' } });
    expect(world.pages()).toContainEqual(expect.objectContaining({ subject: 'backup/db' }));
    expect(place.folder.snapshots.map(({ id, damage }) => damage ?? id)).toEqual([clean, ...Array(3).fill(place.damage)]);
    place.damage = undefined;
    await order('a', 'now');
    await checker.awaitVerified();
  }));
