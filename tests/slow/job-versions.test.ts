// A migration never goes backwards, with production agents in virtual time. It may run on every host, and begins on b.
import { mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { askAgent } from '@reknit/operations/cluster';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { searchSize } from '../support/search-size.js';
import { inFleet, migrated, type VirtualFleet } from '../support/virtual-fleet.js';
import { rollOutInFleet, runCommand } from '../truth/virtual/commands.js';
import { HOSTS, type Host, type Step, UNMIGRATED } from '../truth/world.js';

const ONCE = { oncePerFleet: true };

function release(version: string, job: object = {}) {
  const { migrate, web } = migrated(version);
  return { migrate: { ...migrate, hosts: ['b', 'c', 'a'], ...job }, web: web! };
}

/** @param scenario gets the versions that have begun after the first start, on all hosts */
const withRuns = (job: object, scenario: (fleet: VirtualFleet, runs: string[]) => Promise<void>, seed = 1) =>
  inFleet(
    release('v1', job),
    (fleet) => {
      const runs: string[] = [];
      for (const host of HOSTS) fleet.world.machineOn(host).jobRuns = runs;
      return scenario(fleet, runs);
    },
    { seed },
  );

async function failOver(fleet: VirtualFleet, ...hosts: Host[]): Promise<void> {
  await fleet.world.apply({ kind: 'lose-hosts', hosts });
  await fleet.world.wait(25_000);
  expect(await fleet.versions()).toHaveLength(2);
}

async function restartFleet(fleet: VirtualFleet): Promise<void> {
  await fleet.world.apply({ kind: 'stop-fleet', host: 'a' });
  await fleet.world.apply({ kind: 'start-hosts', hosts: HOSTS });
  await fleet.settled();
}

const problemsOn = async ({ world }: VirtualFleet, host: Host) =>
  (await world.status(host)).conditions.filter(({ state }) => state !== 'ok').map(({ id }) => id);

describe('a failover', () => {
  test('runs the current version again, as a start does, so that it prepares its host', () =>
    withRuns({}, async (fleet, runs) => {
      await fleet.apply(release('v2'));
      await restartFleet(fleet);
      await failOver(fleet, 'b');
      expect(runs).toEqual(['v2', 'v2', 'v2']);
    }));

  test.each(['crash', UNMIGRATED])('does not go back behind the undone %s, twice and without a history', (version) =>
    withRuns({}, async (fleet, runs) => {
      expect((await fleet.apply(release(version))).rollout?.phase).toBe('restored');
      for (const host of HOSTS) rmSync(fleet.world.pathOf(`${host}/agent/history.json`));
      await failOver(fleet, 'b');
      expect(await problemsOn(fleet, 'a')).toEqual(['host/b']);
      await fleet.world.apply({ kind: 'start-hosts', hosts: ['b'] });
      await fleet.settled();
      await failOver(fleet, 'a', 'c');
      expect(runs).toEqual([version]);
      await fleet.apply(release('v3'), 'b');
      expect(runs).toEqual([version, 'v3']);
    }),
  );

  test('does not run the release of a host that is behind', () =>
    withRuns({}, async (fleet, runs) => {
      const { world } = fleet;
      const linked = release('v1', { cwd: world.pathOf('current') });
      const link = (name: string): void => {
        mkdirSync(world.pathOf(name), { recursive: true });
        rmSync(world.pathOf('current'), { force: true });
        symlinkSync(name, world.pathOf('current'));
      };
      for (const host of HOSTS)
        for (const name of ['current', '41']) world.machineOn(host).machine.disk.tree.makeDirectory(world.pathOf(name));
      link('41');
      await fleet.apply(linked);
      await failOver(fleet, 'c');
      link('42');
      await fleet.apply(linked);
      expect(runs).toHaveLength(2);
      await world.apply({ kind: 'lose-hosts', hosts: ['a', 'b'] });
      link('41');
      await world.apply({ kind: 'start-hosts', hosts: ['c'] });
      await fleet.until(async () => (await problemsOn(fleet, 'c')).join() === 'host/a,host/b', 1000);
      expect(runs).toHaveLength(2);
    }));

  test('does not wait for the earlier version that a reboot has started', () =>
    withRuns({ hosts: ['c'] }, async (fleet) => {
      const { world } = fleet;
      await fleet.apply(release('crash', { hosts: ['c'] }));
      await world.apply({ kind: 'stop-host', host: 'c' });
      world.machineOn('c').jobMs = 600_000;
      await world.apply({ kind: 'start-hosts', hosts: ['c'] });
      await failOver(fleet, 'a', 'b');
      expect(world.machineOn('c').runs('migrate-1')).toBe(true);
    }));
});

test('a rollback after an undone deploy does not run the earlier version', () =>
  withRuns({}, async (fleet, runs) => {
    await fleet.apply(release('v2'));
    await fleet.apply(release('crash'));
    const { changes } = await fleet.run(() => rollOutInFleet({ name: 'rollback', fleet: true }, '')!);
    expect(changes.map(({ component }) => component)).toEqual(['web']);
    expect([runs, await fleet.versions()]).toEqual([
      ['v2', 'crash'],
      ['v1', 'v1'],
    ]);
  }));

describe('a job that runs once for the fleet', () => {
  test('is repeated only by an order, or by a start with a changed file', () =>
    withRuns(ONCE, async (fleet, runs) => {
      await restartFleet(fleet);
      await fleet.apply(release('crash', ONCE));
      await restartFleet(fleet);
      expect(runs).toEqual(['crash']);
      for (const version of ['v2', 'v1']) {
        fleet.write('reknit.yaml', release(version, ONCE));
        await restartFleet(fleet);
      }
      await failOver(fleet, 'b');
      expect([runs, [...fleet.early]]).toEqual([['crash', 'v2', 'v1'], []]);
      await fleet.run(() => rollOutInFleet({ name: 'restart', component: 'migrate', fleet: true }, '')!);
      expect(runs).toEqual(['crash', 'v2', 'v1', 'v1']);
    }));

  test('is not run again by a deploy of the release that a rollback has restored', () =>
    withRuns(ONCE, async (fleet, runs) => {
      await fleet.apply(release('v2', ONCE));
      await fleet.run(() => rollOutInFleet({ name: 'rollback', fleet: true }, '')!);
      expect((await fleet.apply(release('v1', ONCE))).rollout?.phase).toBe('applied');
      expect((await fleet.apply(release('v1', ONCE))).changes).toEqual([]);
      await fleet.apply(release('v3', ONCE));
      expect(runs).toEqual(['v2', 'v3']);
    }));

  test('is announced with a warning if it goes back behind a failed version', () =>
    withRuns(ONCE, async (fleet, runs) => {
      await fleet.apply(release(UNMIGRATED, ONCE));
      await fleet.apply(release(UNMIGRATED, ONCE));
      expect(fleet.warnings.join()).not.toContain('earlier version');
      await fleet.apply(release('v1', ONCE));
      expect([runs.at(-1), fleet.warnings.join()]).toEqual(['v1', expect.stringContaining('runs an earlier version of migrate')]);
      await fleet.settled();
    }));

  test('runs to its end on the next host if its own is lost halfway', () =>
    withRuns(ONCE, async (fleet, runs) => {
      fleet.world.machineOn('b').jobMs = 600_000;
      const deploy = fleet.apply(release('v2', ONCE));
      await fleet.until(() => runs.length > 0);
      await fleet.world.apply({ kind: 'lose-hosts', hosts: ['b'] });
      expect([(await deploy).rollout?.phase, [...fleet.early]]).toEqual(['applied', []]);
    }));
});

test.each<[string, (fleet: VirtualFleet) => Promise<unknown>]>([
  ['apply --cancel', ({ world }) => world.runOn('a', () => runCommand({ name: 'cancel' }, world.pathOf('reknit.yaml')))],
  ['down', ({ world }) => world.apply({ kind: 'stop-host', host: 'b' })],
  ['fencing', ({ world }) => world.apply({ kind: 'cut-off', host: 'b' })],
])('%s ends a running job, and nothing runs its earlier version then', (_, end) =>
  withRuns({}, async (fleet, runs) => {
    const machine = fleet.world.machineOn('b');
    machine.jobMs = 3_600_000;
    const deploy = fleet.apply(release('v2'));
    await fleet.until(() => runs.length > 0);
    await end(fleet);
    await fleet.world.wait(20_000);
    expect(machine.runs('migrate-1')).toBe(false);
    await deploy;
    expect([runs.includes('v1'), [...fleet.early]]).toEqual([false, []]);
  }),
);

test('stop ends a running job, and no deploy goes on without it', () =>
  withRuns(ONCE, async (fleet) => {
    const { world } = fleet;
    world.machineOn('b').jobMs = 3_600_000;
    await world.runOn('b', () =>
      askAgent(undefined, undefined, (agent) => agent.restart('migrate-1', { by: 'operator', force: false })),
    );
    await fleet.until(() => world.machineOn('b').runs('migrate-1'));
    await world.runOn('b', () => runCommand({ name: 'stop', component: 'migrate' }, ''));
    expect(world.machineOn('b').runs('migrate-1')).toBe(false);
    expect([(await fleet.apply(release('v2', ONCE))).rollout?.phase, [...fleet.early]]).toEqual(['restored', []]);
  }));

const round = fc.record({
  isBroken: fc.boolean(),
  fault: fc.constantFrom('lose-hosts', 'cut-off', 'kill-agent'),
  host: fc.constantFrom<Host>('b', 'c'),
  afterMs: fc.integer({ min: 0, max: 8000 }),
  forMs: fc.constantFrom(3000, 30_000),
});

const deployUnderFaults = (seed, oncePerFleet, rounds) =>
  withRuns(
    { oncePerFleet },
    async (fleet, runs) => {
      const { world } = fleet;
      for (const host of HOSTS) world.machineOn(host).jobMs = 2000;
      for (const [at, { isBroken, fault, host, afterMs, forMs }] of rounds.entries()) {
        const next = release(`v${at + 2}`, { oncePerFleet });
        const deploy = fleet.apply(isBroken ? { ...next, web: release('crash').web } : next).catch(() => undefined);
        await world.wait(afterMs);
        await world.apply({ kind: fault, host, hosts: [host] } as Step);
        await world.wait(forMs);
        await world.apply(fault === 'cut-off' ? { kind: 'reconnect', host } : { kind: 'start-hosts', hosts: [host] });
        await deploy;
        await fleet.until(async () => (await fleet.versions()).length === 2);
      }
      expect([runs, [...fleet.early]]).toEqual([runs.toSorted(), []]);
    },
    seed,
  );

test('versions begin in the order of their deploys, wherever a fault hits', { timeout: 3_600_000 }, () =>
  fc.assert(fc.property(fc.nat(), fc.boolean(), fc.array(round, { minLength: 3, maxLength: 4 }), deployUnderFaults), {
    endOnFailure: true,
    ...searchSize<object>({ short: { numRuns: 2, seed: 1 }, long: { numRuns: 60 } }),
  }),
);

test('a loss of power right after an undone deploy does not run the earlier version', () =>
  deployUnderFaults(15, false, [
    { isBroken: true, fault: 'lose-hosts', host: 'b', afterMs: 7553, forMs: 30_000 },
    { isBroken: true, fault: 'lose-hosts', host: 'c', afterMs: 7992, forMs: 3000 },
    { isBroken: true, fault: 'cut-off', host: 'c', afterMs: 4779, forMs: 30_000 },
  ]));

test('a run that a loss of power has cut off is not resumed in the version of the way back', () =>
  withRuns({ hosts: ['b'] }, async (fleet, runs) => {
    const { world } = fleet;
    world.machineOn('b').jobMs = 600_000;
    const deploy = fleet.apply(release('v2', { hosts: ['b'] }));
    await fleet.until(() => runs.length > 0);
    await world.apply({ kind: 'lose-hosts', hosts: ['b'] });
    await world.runOn('a', () => runCommand({ name: 'cancel' }, world.pathOf('reknit.yaml')));
    await deploy;
    for (const kind of ['start-hosts', 'lose-hosts', 'start-hosts'] as const) {
      await world.apply({ kind, hosts: ['b'] });
      await world.wait(10_000);
    }
    expect(runs).not.toContain('v1');
  }));

test.each([ONCE, {}])('a job (%j) still counts as finished after its host was stopped', (job) =>
  withRuns(job, async ({ world }) => {
    await world.apply({ kind: 'stop-host', host: 'b' });
    await world.wait(20_000);
    const { conditions } = await world.status('a');
    expect(conditions.find(({ id }) => id === 'component/migrate')).toMatchObject({ state: 'ok' });
  }),
);
