// An instance that keeps files on its host stays there, with three engines in virtual time. n3 begins on host c.

import type { Engine } from '@reknit/engine';
import type { SubjectStatus } from '@reknit/health';
import type { OpenFiles, Policy } from '@reknit/model';
import { expect, it } from 'vitest';
import { type Fleet, fleet, hostsOf, stored } from '../../../engine/test/support/fleet.js';
import { bearKilledAgents } from '../../../engine/test/support/killed-rejections.js';
import { movable, placementHosts } from '../../../engine/test/support/placement-hosts.js';

bearKilledAgents();

const by = 'Ada';
const DATA: OpenFiles = { paths: ['/srv/data/ibdata1'], isComplete: true };
const NOTHING: OpenFiles = { paths: [], isComplete: true };

const engineOf = ({ agents }: Fleet, host: string): Engine => agents.get(host)!.engine;
const statusOn = (all: Fleet, host: string): SubjectStatus =>
  engineOf(all, host)
    .status()
    .subjects.find(({ subject }) => subject === 'n3')!;

const withFiles = (ofN3: () => OpenFiles, policy: () => Pick<Policy, 'files' | 'ladder'> = () => ({})): Promise<Fleet> =>
  fleet(policy, { actions: [], openFiles: async (subject) => (subject === 'n3' ? ofN3() : NOTHING) });

async function lose({ world, agents }: Fleet, host: string): Promise<void> {
  world.loseHost(agents.get(host)!);
  await world.clock.advance(25_000);
}

it.each([
  ['has had a file open for writing', DATA, undefined, /keeps files on its host: \/srv\/data\/ibdata1/],
  ['cannot be inspected', { paths: [], isComplete: false }, undefined, /could not be inspected/],
  ['is declared to have local files', NOTHING, 'local', /files: local/],
] as const)('an instance that %s stays on its lost host, and runs there again', async (_, open, files, reason) => {
  const all = await withFiles(
    () => open,
    () => (files ? { files } : {}),
  );
  const { world } = all;
  await lose(all, 'c');
  engineOf(all, 'b').resume({ subject: 'n3', by });
  await world.clock.advance(60_000);
  expect(hostsOf(world, 'n3')).toEqual([]);
  expect(statusOn(all, 'a')).toMatchObject({ heldBy: [expect.stringMatching(reason)], next: 'reknit resume n3 --accept-loss' });
  expect(stored(world)).toMatchObject([{ subject: 'n3', phase: { kind: 'escalated', reason: expect.stringMatching(reason) } }]);
  world.startAgent('c');
  await world.clock.advance(10_000);
  expect([hostsOf(world, 'n3'), stored(world)[0]!.phase.kind]).toEqual([['c'], 'expired']);
});

it.each([
  ['has no files open', NOTHING, undefined],
  ['has shared files', DATA, 'shared'],
  ['has disposable files', DATA, 'disposable'],
] as const)('an instance that %s moves from its lost host', async (_, open, files) => {
  const all = await withFiles(
    () => open,
    () => (files ? { files } : {}),
  );
  await lose(all, 'c');
  expect(hostsOf(all.world, 'n3')).toHaveLength(1);
});

it('a file that was opened late and closed again counts after a restart of the program and of its agent', async () => {
  let open = NOTHING;
  const all = await withFiles(() => open);
  const { world, agents } = all;
  await world.clock.advance(60_000);
  open = DATA;
  await world.clock.advance(6000);
  open = NOTHING;
  world.kill('n3');
  await world.clock.advance(5000);
  await Promise.all([engineOf(all, 'c').stop(), world.clock.advance(500)]);
  agents.set('c', agents.get('c')!.restart());
  await world.clock.advance(20_000);
  expect(statusOn(all, 'c')).toMatchObject({ state: 'living', files: { kind: 'seen' } });
  await lose(all, 'c');
  expect(hostsOf(world, 'n3')).toEqual([]);
});

it('an approved move starts it elsewhere, where it stays, and its old host names the files that were left', async () => {
  let open = DATA;
  const all = await withFiles(() => open);
  const { world, agents } = all;
  await lose(all, 'c');
  open = NOTHING;
  engineOf(all, 'b').resume({ subject: 'n3', by, acceptLoss: true });
  await world.clock.until(() => hostsOf(world, 'n3').length === 1, 10_000);
  const [host = ''] = hostsOf(world, 'n3');
  agents.set('c', world.startAgent('c'));
  await world.clock.advance(20_000);
  expect(hostsOf(world, 'n3')).toEqual([host]);
  const told = engineOf(all, 'c')
    .why()
    .decisions.filter(({ text }) => text.includes('without its files on c: /srv/data/ibdata1'));
  expect(told).toHaveLength(1);
  // The files on c are outdated now, so it does not go back there by itself.
  await lose(all, host);
  expect(hostsOf(world, 'n3')).toEqual([]);
});

it('a declaration that comes after the loss lets it move', async () => {
  let policy: Pick<Policy, 'files'> = {};
  const all = await withFiles(
    () => DATA,
    () => policy,
  );
  await lose(all, 'c');
  policy = { files: 'shared' };
  for (const host of ['a', 'b']) void engineOf(all, host).refreshSubjects();
  await all.world.clock.until(() => hostsOf(all.world, 'n3').length === 1, 10_000);
});

it('no repair moves it to another host', async () => {
  const all = await withFiles(
    () => DATA,
    () => ({ ladder: [['relocate'], ['restart'], ['page']] }),
  );
  for (const subject of ['n2', 'n3']) all.world.kill(subject);
  await all.world.clock.advance(20_000);
  expect(hostsOf(all.world, 'n2')).toEqual([expect.not.stringMatching('b')]);
  expect(hostsOf(all.world, 'n3')).toEqual(['c']);
});

it('an instance that is scaled away and declared again returns to its files', async () => {
  const all = await placementHosts({ a: [], b: [], c: [] });
  const declare = async (hosts: readonly string[] | undefined): Promise<void> => {
    for (const host of ['a', 'b', 'c']) all.on(host).declare(hosts ? [movable('db-1', { hosts })] : []);
    await all.world.clock.advance(5000);
  };
  all.filesOn.set('c', { kind: 'seen', paths: DATA.paths });
  await declare(['c', 'a', 'b']);
  await declare(undefined);
  await declare(['a', 'b', 'c']);
  expect(all.hostsOf('db-1')).toEqual(['c']);
});

it('the other hosts wait for its host after the store has lost its place', async () => {
  const all = await withFiles(() => DATA);
  const { world } = all;
  await lose(all, 'c');
  // Without its files, it would start on another host once c had been awaited for a minute.
  world.store.delete('_system/reknit/placement/places/n3');
  await world.clock.advance(120_000);
  expect(hostsOf(world, 'n3')).toEqual([]);
  world.startAgent('c');
  await world.clock.until(() => hostsOf(world, 'n3').join() === 'c', 10_000);
});
