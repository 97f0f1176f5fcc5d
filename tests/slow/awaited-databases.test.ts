// A program waits for the writes of the database in its `dependsOn`, with production agents in virtual time.
import { expect, test } from 'vitest';
import { inFleet, type VirtualFleet, web } from '../support/virtual-fleet.js';
import { HOSTS } from '../truth/world.js';

const APP = web('v1', { instances: 1, hosts: ['a'], whenCutOff: undefined, recover: { dependsOn: ['db'] } });

const isServing = async (fleet: VirtualFleet): Promise<boolean> => (await fleet.versions()).length > 0;

/** Returns how long that has taken. */
async function untilServing(fleet: VirtualFleet): Promise<number> {
  const began = fleet.world.now();
  await fleet.until(() => isServing(fleet));
  return fleet.world.now() - began;
}

const withApp = (scenario: (fleet: VirtualFleet) => Promise<void>): Promise<void> =>
  inFleet(
    undefined,
    async (fleet) => {
      const components = { db: fleet.usual.db!, ...APP };
      fleet.write('reknit.yaml', components);
      expect((await fleet.apply(components)).rollout?.phase).toBe('applied');
      await scenario(fleet);
    },
    { workload: 'postgres' },
  );

test('a first start waits for as long as the instances of its database are only replicas', () =>
  withApp(async (fleet) => {
    const { world } = fleet;
    await world.apply({ kind: 'stop-fleet', host: 'a' });
    await world.apply({ kind: 'lose-store' });
    await world.apply({ kind: 'start-hosts', hosts: HOSTS });
    await world.wait(150_000);
    expect(await isServing(fleet)).toBe(false);
    expect(JSON.stringify((await world.status('a')).conditions)).toContain('it depends on db, which takes no writes yet');
    await world.apply({ kind: 'start-store' });
    await untilServing(fleet);
    expect(world.databases!.look().primary).toBeDefined();
  }));

test('a primary that refuses writes holds a first start back only for a while, and a restart not at all', () =>
  withApp(async (fleet) => {
    const { world } = fleet;
    for (const each of world.databases!.all) each.refusal = 'it has reached maxmemory';
    await world.wait(15_000);
    await world.apply({ kind: 'kill-instance', instance: 'web-1' });
    expect(await untilServing(fleet)).toBeLessThan(10_000);

    await world.apply({ kind: 'stop-fleet', host: 'a' });
    await world.apply({ kind: 'start-hosts', hosts: HOSTS });
    expect(await untilServing(fleet)).toSatisfy((ms: number) => ms > 15_000 && ms < 60_000);
  }));

test('a program that crashes while there is no primary is started again after a while', () =>
  withApp(async (fleet) => {
    const { world } = fleet;
    await world.apply({ kind: 'lose-store' });
    await world.apply({ kind: 'kill-instance', instance: world.databases!.look().primary! });
    await world.wait(60_000);
    await world.apply({ kind: 'kill-instance', instance: 'web-1' });
    expect(await untilServing(fleet)).toSatisfy((ms: number) => ms > 15_000 && ms < 60_000);
    expect(world.databases!.look().primary).toBeUndefined();
  }));
