// Which revision a rollback undoes, with production agents in virtual time.
import { rollBack, scaleComponent } from '@reknit/operations/apply';
import { describe, expect, test } from 'vitest';
import { inFleet, migrated, type VirtualFleet, web } from '../support/virtual-fleet.js';
import { HOSTS } from '../truth/world.js';

const both = (ofWeb: string, ofOrders: string) => ({ ...web(ofWeb), orders: web(ofOrders, { ports: 1101, instances: 1 }).web! });
const declared = (fleet: VirtualFleet): string =>
  fleet
    .configOf('a')
    .components!.map(({ name, env, instances }) => `${instances} ${name} ${env.VERSION}`)
    .join(', ');
const back = (fleet: VirtualFleet, revision?: number) => fleet.run((options) => rollBack(revision, options));

test('a rollback to the empty fleet from before the first deploy needs a confirmation', () =>
  inFleet({}, async (fleet) => {
    await fleet.apply(both('v1', 'v1'));
    await expect(back(fleet)).rejects.toThrow(/revision 1 lacks web, orders, .*--confirm web,orders/);
    expect(declared(fleet)).toBe('2 web v1, 1 orders v1');
    await fleet.run((options) => rollBack(undefined, { ...options, confirm: ['web', 'orders'] }));
    expect(fleet.configOf('a').components ?? []).toEqual([]);
  }));

describe.each([
  ['one machine', { hosts: ['a'], store: 'members' }],
  ['a fleet', { hosts: HOSTS }],
] as const)('on %s', (_, plan) => {
  test('a rollback undoes a scale, looks past a restart, and is undone by the next', () =>
    inFleet(
      both('v1', 'v1'),
      async (fleet) => {
        await fleet.apply(both('v2', 'v1'));
        await fleet.run((options) => scaleComponent('web', 3, options));
        await fleet.restart('orders');
        await back(fleet);
        expect(declared(fleet)).toBe('2 web v2, 1 orders v1');
        await back(fleet);
        expect(declared(fleet)).toBe('3 web v2, 1 orders v1');
      },
      plan,
    ));

  test('after a failed deploy, a rollback takes back no release of another component', () =>
    inFleet(
      both('v1', 'v1'),
      async (fleet) => {
        await fleet.apply(both('v2', 'v1'));
        await fleet.apply(both('v2', 'crash'));
        await expect(back(fleet)).rejects.toThrow(/revision 3 has failed, and is undone already; to take web back, .*rollback 1/);
        await back(fleet, 1);
        expect(declared(fleet)).toBe('2 web v1, 1 orders v1');
      },
      plan,
    ));

  test('after a deploy of only a job, a rollback takes back no earlier release', () =>
    inFleet(
      migrated('v1', plan.hosts),
      async (fleet) => {
        await fleet.apply(migrated('v2', plan.hosts));
        await fleet.apply({ ...migrated('v2', plan.hosts), migrate: migrated('v3', plan.hosts).migrate! });
        await expect(back(fleet)).rejects.toThrow('revision 3 has changed only what a rollback leaves as it is (migrate)');
      },
      plan,
    ));
});
