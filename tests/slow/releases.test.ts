// Withdrawn releases behind a link, with production agents in virtual time.
import { mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { basename } from 'node:path';
import { applyFile, rollBack } from '@reknit/operations/apply';
import { expect, test } from 'vitest';
import { inFleet, type VirtualFleet, web } from '../support/virtual-fleet.js';

const LINKED = web('v1', { cwd: 'current' });

function link({ world }: VirtualFleet, name: string): void {
  for (const each of ['current', name]) world.makeDirectory(world.pathOf(each));
  mkdirSync(world.pathOf(name));
  rmSync(world.pathOf('current'), { force: true });
  symlinkSync(name, world.pathOf('current'));
}

const releases = (fleet: VirtualFleet): string =>
  fleet.hosts.map((host) => basename(fleet.configOf(host).components![0]!.release!)).join();

test.each([['a'], ['a', 'b']] as const)('a rollback of the fleet also undoes a trial on some hosts (%#)', (...trying) =>
  inFleet({}, async (fleet) => {
    link(fleet, 'r1');
    await fleet.apply(LINKED);
    link(fleet, 'r2');
    for (const host of trying)
      await fleet.run((options) => applyFile(fleet.write('next.yaml', LINKED), { ...options, fleet: false }), host);
    await fleet.apply(LINKED);
    expect(await fleet.run((options) => rollBack(undefined, options), 'c')).toMatchObject({ releases: [{ name: 'r1' }] });
    expect([releases(fleet), fleet.warnings]).toEqual(['r1,r1,r1', []]);
    await fleet.run((options) => rollBack(undefined, options));
    expect([releases(fleet), fleet.warnings]).toEqual(['r2,r2,r2', [expect.stringContaining('withdrawn release r2')]]);
  }),
);

test('a release that only another host has rolled back returns only when that is asked for', () =>
  inFleet({}, async (fleet) => {
    for (const name of ['r1', 'r2']) {
      link(fleet, name);
      await fleet.apply(LINKED);
    }
    await fleet.run((options) => rollBack(undefined, { ...options, fleet: false }), 'b');
    await expect(fleet.apply(LINKED)).rejects.toThrow(/nothing was changed.*withdrawn release r2/);
    expect(releases(fleet)).toBe('r2,r1,r2');
    await fleet.run((options) => applyFile(fleet.write('next.yaml', LINKED), { ...options, yes: true }));
    expect([releases(fleet), fleet.warnings]).toEqual(['r2,r2,r2', [expect.stringContaining('withdrawn release r2')]]);
  }));

test('a release whose deploy has failed is tried again without a confirmation', () =>
  inFleet({}, async (fleet) => {
    link(fleet, 'r1');
    await fleet.apply(LINKED);
    link(fleet, 'r2');
    expect((await fleet.apply(web('crash', { cwd: 'current' }))).rollout?.phase).toBe('restored');
    await fleet.apply(LINKED);
    expect([releases(fleet), fleet.warnings.at(-1)]).toEqual(['r2,r2,r2', expect.stringContaining('its deploy was undone')]);
  }));
