// A program waits for the writes of the database in its `dependsOn`, with production agents in virtual time.
import { failedClosingSteps } from '@reknit/host/agent';
import { expect, test } from 'vitest';
import { inFleet, stepsOf, type VirtualFleet, web } from '../support/virtual-fleet.js';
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

test('a first start that waits for the first write of a primary is no outage', () =>
  withApp(async (fleet) => {
    const { world } = fleet;
    for (const each of world.databases!.all) each.refusal = 'it has reached maxmemory';
    await world.apply({ kind: 'stop-fleet', host: 'a' });
    await world.apply({ kind: 'start-hosts', hosts: HOSTS });
    await world.wait(14_000);
    const { conditions } = await world.status('a');
    expect(conditions.find(({ id }) => id === 'component/web')).toMatchObject({ state: 'down', expected: true });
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

const COPY_MS = 70_000;

const app = (version: string, dependsOn: readonly string[] = []) =>
  web(version, { instances: 1, whenCutOff: undefined, recover: { dependsOn } });

/** Applies three instances whose copies are slow, and returns once the new version of the program serves. */
async function addReplicas(fleet: VirtualFleet): Promise<{ readonly applying: ReturnType<VirtualFleet['apply']> }> {
  const { world } = fleet;
  const { all } = world.databases!;
  for (const each of all) each.slowCopyMs = COPY_MS;
  const applying = fleet.apply({ db: fleet.usual.db!, ...app('v2', ['db']) });
  await fleet.until(async () => (await fleet.versions()).includes('v2'));
  expect([world.databases!.look().serves, all.filter(({ isStreaming }) => isStreaming)]).toEqual(['writes', []]);
  return { applying };
}

const outcomesOf = (steps: readonly string[]): readonly string[] =>
  steps.flatMap((step) => /(db|web)-\d .*: (\w+)/.exec(step)?.slice(1).join(' ') ?? []);

test('a rollout changes a program at the first write of its new database, and ends once the replicas stream', () =>
  inFleet(
    app('v1'),
    async (fleet) => {
      const result = await (await addReplicas(fleet)).applying;
      expect(fleet.world.databases!.all.filter(({ isStreaming }) => isStreaming)).toHaveLength(2);
      const outcomes = outcomesOf(stepsOf(result));
      expect(outcomes.slice(0, 3).sort()).toEqual(['db done', 'db skipped', 'db skipped']);
      expect([result.rollout?.phase, ...outcomes.slice(3)]).toEqual(['applied', 'web done', 'db done', 'db done']);
    },
    { workload: 'postgres' },
  ));

test('on one machine a program does not wait for added replicas, and keeps running if they cannot be copied', () =>
  inFleet(
    undefined,
    async (fleet) => {
      const { all } = fleet.world.databases!;
      await fleet.apply({ db: { ...fleet.usual.db, instances: 1 }, ...app('v1', ['db']) });
      for (const each of all.slice(1)) each.wipe();
      const { applying } = await addReplicas(fleet);
      for (const each of all) each.isDiskFull = !each.isPrimary;
      const result = await applying;
      expect(outcomesOf(stepsOf(result))).toEqual(['db skipped', 'db skipped', 'web done', 'db failed', 'db failed']);
      expect([result.rollout?.phase, await fleet.versions()]).toEqual(['applied', ['v2']]);
      expect(failedClosingSteps(result.rollout!).map(({ subject }) => subject)).toEqual(['db-2', 'db-3']);
    },
    { workload: 'postgres', hosts: ['a'], store: 'members' },
  ));
