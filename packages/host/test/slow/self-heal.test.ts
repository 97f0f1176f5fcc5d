import { mkdirSync, readdirSync, renameSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { createClient } from '@reknit/client';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../../../tests/support/ports.js';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { directoryStorage, startEmbeddedMember } from '../../src/embedded/index.js';

test('embedded members with the same options begin, return after lost and damaged data, and stay out after a removal', async () => {
  const [directory, ports] = [scratchDirectory(), await freePorts(4)];
  const cluster = Object.fromEntries(['a', 'b', 'c'].map((name, at) => [name, `127.0.0.1:${ports[at]}`]));
  const probes = `http://127.0.0.1:${ports[3]}`;
  const start = async (name: string) => {
    const [storage, flags] = [directoryStorage(`${directory}/${name}`), name === 'c' ? [`--listen-metrics-urls=${probes}`] : []];
    const member = await startEmbeddedMember({
      name,
      cluster,
      storage,
      flags,
      clientAddress: '127.0.0.1:0',
      secret: 'shared',
      selfHeal: true,
    });
    onTestFinished(() => member.stop('at-once'));
    return member;
  };
  const [first, second] = [await start('a'), await start('b')];
  let third = await start('c');
  await Promise.all([first.ready, second.ready, third.ready]);
  await using writer = createClient({ endpoints: first.endpoint });
  await writer.put('order', 'paid');

  const cutLog = (): void => {
    for (const file of readdirSync(`${directory}/c/wal`)) truncateSync(`${directory}/c/wal/${file}`, 10);
  };
  for (const strike of [() => rmSync(`${directory}/c`, { recursive: true }), cutLog]) {
    await third.stop();
    strike();
    third = await start('c');
    await third.ready;
    await using reader = createClient({ endpoints: third.endpoint });
    expect(await reader.get('order')).toBe('paid');
  }
  expect(readdirSync(`${directory}/c`).filter((name) => name.startsWith('set-aside-'))).toHaveLength(1);

  const { ended } = third;
  await first.remove('c');
  expect(await ended).toMatchObject({ reason: 'removed' });
  third = await start('c');
  await expect.poll(async () => (await fetch(`${probes}/readyz`)).text(), { timeout: 30_000 }).toContain('reknit member add');
  expect((await fetch(`${probes}/livez`)).status).toBe(200);
  await third.stop();
  expect(await third.ended).toEqual({ reason: 'stopped' });
});

test('an empty member founds no cluster beside a backup or an unreadable one, but does once the destination is empty', async () => {
  const [directory, [peer, metrics]] = [scratchDirectory(), await freePorts(2)];
  const [backup, probes] = [`${directory}/backup`, `http://127.0.0.1:${metrics}`];
  const why = async (): Promise<string> => (await fetch(`${probes}/readyz`)).text();
  writeFileSync(backup, 'not a folder');
  const member = await startEmbeddedMember({
    ...{ name: 'a', cluster: { a: `127.0.0.1:${peer}` }, clientAddress: '127.0.0.1:0', secret: 'shared' },
    ...{ storage: directoryStorage(`${directory}/a`), flags: [`--listen-metrics-urls=${probes}`], backup, selfHeal: true },
  });
  onTestFinished(() => member.stop('at-once'));
  await expect.poll(why, { timeout: 60_000 }).toMatch(/their backup cannot be read .*ENOTDIR/);

  const branch = `${backup}/1-0123456789abcdef-01234567`;
  rmSync(backup);
  mkdirSync(branch, { recursive: true });
  writeFileSync(`${branch}/snapshot-0000000000000007-20260101T000000000Z.rkb`, 'damaged, or under another key');
  await expect.poll(why, { timeout: 60_000 }).toMatch(/holds a backup: .*reknit restore --from .*begin anew/);

  renameSync(backup, `${backup}-earlier`);
  await member.ready;
}, 180_000);
