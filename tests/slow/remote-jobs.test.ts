// A start waits for a job on another host, with production agents in virtual time. The migration runs on c.
import { applyFile } from '@reknit/operations/apply';
import { expect, test } from 'vitest';
import { inFleet, migrated, type VirtualFleet } from '../support/virtual-fleet.js';
import { HOSTS, UNMIGRATED } from '../truth/world.js';

/** Stops the fleet, and starts a and b from a file with another version. */
async function startWithoutJob(fleet: VirtualFleet, version: string): Promise<void> {
  await fleet.world.apply({ kind: 'stop-fleet', host: 'a' });
  fleet.write('reknit.yaml', migrated(version));
  await fleet.world.apply({ kind: 'start-hosts', hosts: ['a', 'b'] });
}

const untilServing = (fleet: VirtualFleet) => fleet.until(async () => (await fleet.versions()).length === 2);

test('a start waits for a job whose host starts later, and a later run of the job holds nothing back', () =>
  inFleet(migrated('v1'), async (fleet) => {
    const { world } = fleet;
    await startWithoutJob(fleet, 'v2');
    await world.wait(20_000);
    expect(await fleet.versions()).toEqual([]);
    expect(JSON.stringify((await world.status('a')).conditions)).toContain('it waits for the host of the job migrate');
    await world.apply({ kind: 'start-hosts', hosts: ['c'] });
    await untilServing(fleet);
    expect([await fleet.versions(), [...fleet.early]]).toEqual([['v2', 'v2'], []]);

    await world.apply({ kind: 'stop-host', host: 'c' });
    fleet.write('reknit.yaml', { ...migrated('v2'), migrate: migrated(UNMIGRATED).migrate! });
    await world.apply({ kind: 'start-hosts', hosts: ['c'] });
    await world.wait(5000);
    await world.apply({ kind: 'lose-hosts', hosts: ['a'] });
    await world.apply({ kind: 'kill-instance', instance: 'web-2' });
    await untilServing(fleet);
  }));

test('a job that fails on another host keeps its dependants down', () =>
  inFleet(migrated('v1'), async (fleet) => {
    await startWithoutJob(fleet, UNMIGRATED);
    await fleet.world.apply({ kind: 'start-hosts', hosts: ['c'] });
    await fleet.world.wait(70_000);
    expect([...fleet.served]).not.toContain(UNMIGRATED);
    const { conditions } = await fleet.world.status('a');
    expect(conditions.find(({ id }) => id === 'component/web')).toMatchObject({ state: 'down', causedBy: 'component/migrate' });
  }));

test.each(['c', 'a'])('after a loss of power, a changed file runs its job on %s before the new program', (host) => {
  const components = (version: string) => {
    const { migrate, web } = migrated(version);
    return { migrate: { ...migrate, hosts: [host] }, web: web! };
  };
  return inFleet(components('v1'), async (fleet) => {
    await fleet.world.apply({ kind: 'lose-hosts', hosts: HOSTS });
    fleet.write('reknit.yaml', components('v2'));
    for (const each of HOSTS) fleet.world.machineOn(each).jobMs = 5000;
    await fleet.world.apply({ kind: 'start-hosts', hosts: HOSTS });
    await untilServing(fleet);
    await fleet.world.wait(1000);
    expect([await fleet.versions(), [...fleet.early]]).toEqual([['v2', 'v2'], []]);
  });
});

test("a job's host that never starts is awaited for a minute, and not at all after a loss of power", () =>
  inFleet(migrated('v1'), async (fleet) => {
    const { world } = fleet;
    await startWithoutJob(fleet, 'v1');
    const began = world.now();
    await untilServing(fleet);
    expect(world.now() - began).toBeGreaterThan(50_000);
    expect(world.now() - began).toBeLessThan(70_000);

    await world.apply({ kind: 'lose-hosts', hosts: ['a', 'b'] });
    const lostAt = world.now();
    await world.apply({ kind: 'start-hosts', hosts: ['a', 'b'] });
    await untilServing(fleet);
    expect(world.now() - lostAt).toBeLessThan(20_000);
  }));

test('a job can be restarted again once the file from before its failure has been applied', () =>
  inFleet(migrated('v1'), async (fleet) => {
    const restart = () => fleet.restart('migrate');
    await fleet.apply(migrated(UNMIGRATED));
    await expect(restart()).rejects.toThrow(/was undone.*--fleet/);
    expect((await fleet.apply(migrated('v1'))).rollout?.phase).toBe('applied');
    expect((await restart()).rollout?.phase).toBe('applied');
  }));

test('a second deploy waits for the migration of the first, and says whose it is', () =>
  inFleet(migrated('v1'), async (fleet) => {
    const { world } = fleet;
    world.machineOn('c').jobMs = 8000;
    const first = fleet.apply(migrated('v2')).catch(() => undefined);
    await fleet.until(() => world.machineOn('c').runs('migrate-1'));
    const waits: string[] = [];
    const onProgress = (_, { waitingFor }) => waits.push(waitingFor);
    const file = fleet.write('later.yaml', migrated('v3'));
    const second = await fleet.run((options) => applyFile(file, { ...options, by: 'colleague', onProgress }), 'b');
    await first;
    expect([second.rollout.phase, world.machineOn('c').migrated, [...fleet.early]]).toEqual(['applied', ['v1', 'v2', 'v3'], []]);
    expect(waits.join()).toContain('the run that operator has started to finish');
  }));
