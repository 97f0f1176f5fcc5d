// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is what stands in a reknit.yaml
// A planned change keeps what only the primary has, or is refused until it is confirmed. Production agents run in virtual time.
import { applyFile, restartComponent, rollBack, scaleComponent } from '@reknit/operations/apply';
import { databaseWarnings, switchOver, whyAgentStopLoses } from '@reknit/operations/cluster';
import { changeHosts } from '@reknit/operations/hosts';
import { drainHost } from '@reknit/operations/moves';
import { giveOrder } from '@reknit/operations/orders';
import { startInstances, stopInstances } from '@reknit/operations/stop-start';
import { describe, expect, test } from 'vitest';
import { inFleet, type VirtualFleet } from '../support/virtual-fleet.js';
import { OPERATOR } from '../truth/virtual/commands.js';
import type { Host } from '../truth/world.js';

const ONE_HOST = { hosts: ['a'], store: 'members' } as const;
const POSTGRES = { workload: 'postgres' } as const;
const NEEDS_CONFIRMATION = /would lose .*--confirm db/;
/** Every host has heard of an inspection after this time. */
const INSPECTED_MS = 6000;

const db = (fleet: VirtualFleet, fields: object) => ({ db: { ...fleet.usual.db, ...fields } });
const withNewVariable = (fleet: VirtualFleet) => db(fleet, { env: { ...Object(fleet.usual.db).env, TZ: 'UTC' } });
const primaryOf = ({ world }: VirtualFleet) => world.databases!.all.find(({ takesWrites }) => takesWrites)!;
const processesOf = ({ world }: VirtualFleet) => world.databases!.all.map(({ process }) => process);

function useUnloggedTable(fleet: VirtualFleet) {
  return Object.assign(primaryOf(fleet), { hasUnloggedRows: true });
}

/** Unlike unlogged rows, a slot survives a start as a replica, and no stopped server tells of it. */
function useSlot(fleet: VirtualFleet) {
  return Object.assign(primaryOf(fleet), { unreplicated: ['a slot'] });
}

describe.each([
  ['unlogged rows', 'a fleet', useUnloggedTable, {}],
  ['a slot', 'one host', useSlot, ONE_HOST],
] as const)('a primary with %s on %s', (_what, _where, use, plan) => {
  test('restarts in place for restart, apply and rollback, and switches over once that is confirmed', () =>
    inFleet(
      undefined,
      async (fleet) => {
        const primary = use(fleet);
        const { hasUnloggedRows } = primary;
        for (const change of [
          () => fleet.restart('db'),
          () => fleet.apply(withNewVariable(fleet)),
          () => fleet.run((options) => rollBack(undefined, options)),
        ]) {
          const before = primary.process;
          expect((await change()).rollout?.phase).toBe('applied');
          expect(primary.process).not.toBe(before);
          expect([primaryOf(fleet).name, primary.hasUnloggedRows]).toEqual([primary.name, hasUnloggedRows]);
          await fleet.settled();
        }
        await fleet.run((options) => restartComponent(fleet.world.pathOf('a'), 'db', { ...options, confirm: ['db'] }));
        expect(primaryOf(fleet).name).not.toBe(primary.name);
      },
      { ...POSTGRES, ...plan },
    ));
});

test.each([
  ['unlogged rows', useUnloggedTable],
  ['a slot', useSlot],
])('a primary with %s keeps its role through its own restart, and through a stop and a start of all instances', (_, use) =>
  inFleet(
    undefined,
    async (fleet) => {
      const run = <Result>(operation: () => Promise<Result>) => fleet.world.runOn('a', operation);
      const check = (name: string, kind: 'stop' | 'restart') =>
        run(() => databaseWarnings(fleet.world.pathOf('a'), [name], { kind }));
      await run(() => switchOver('db', { ...OPERATOR, to: 'db-3' }));
      await fleet.settled();
      const primary = use(fleet);
      const { hasUnloggedRows } = primary;
      await expect(check('db-3', 'stop')).rejects.toThrow(NEEDS_CONFIRMATION);
      expect(await check('db-3', 'restart')).toEqual([expect.stringContaining('without a switchover')]);
      await run(() => giveOrder('restart', 'db-3', OPERATOR));
      await fleet.settled();
      expect(await check('db', 'stop')).toEqual([]);
      await run(() => stopInstances('db', OPERATOR));
      await fleet.world.wait(60_000);
      await run(() => startInstances('db', OPERATOR));
      await fleet.settled();
      expect([primaryOf(fleet).name, primary.hasUnloggedRows]).toEqual(['db-3', hasUnloggedRows]);
    },
    { ...POSTGRES, ...ONE_HOST },
  ),
);

test('a scale that removes the primary is undone for new rows, refused for known ones, and goes on once it is confirmed', () =>
  inFleet(
    undefined,
    async (fleet) => {
      const scale = (confirm: readonly string[] = []) => fleet.run((options) => scaleComponent('db', 2, { ...options, confirm }));
      await fleet.world.runOn('a', () => switchOver('db', { ...OPERATOR, to: 'db-3' }));
      await fleet.settled();
      const primary = useUnloggedTable(fleet);
      const { phase, steps = [] } = (await scale()).rollout!;
      expect([phase, steps[0]?.detail]).toEqual(['restored', expect.stringMatching(NEEDS_CONFIRMATION)]);
      await expect(scale()).rejects.toThrow(NEEDS_CONFIRMATION);
      expect([primary.takesWrites, primary.hasUnloggedRows]).toEqual([true, true]);
      expect((await scale(['db'])).rollout?.phase).toBe('applied');
    },
    { ...POSTGRES, ...ONE_HOST },
  ));

test('nothing takes the primary off its host unconfirmed', () =>
  inFleet(
    undefined,
    async (fleet) => {
      const { world } = fleet;
      const [primary, before] = [useUnloggedTable(fleet), processesOf(fleet)];
      const host = fleet.hosts.find((each) => each === primary.name)!;
      const others = fleet.hosts.filter((each) => each !== host);
      const checkDown = (order: object) =>
        world.runOn(host, () => databaseWarnings(world.pathOf(host), 'the host', { kind: 'stop', ...order }));
      await expect(checkDown({})).rejects.toThrow(NEEDS_CONFIRMATION);
      for (const order of [{ isForced: true }, { confirm: ['db'] }])
        expect(await checkDown(order)).toEqual([expect.stringContaining('will not have')]);
      await expect(world.runOn(others[0]!, () => switchOver('db', OPERATOR))).rejects.toThrow(NEEDS_CONFIRMATION);
      await world.wait(INSPECTED_MS);
      for (const fields of [{ hosts: others }, { data: '/elsewhere/${subject}' }])
        await expect(fleet.apply(db(fleet, fields))).rejects.toThrow(NEEDS_CONFIRMATION);
      const { conditions } = await world.status(others[0]!);
      expect(whyAgentStopLoses(host, conditions)).toMatch(NEEDS_CONFIRMATION);
      expect([whyAgentStopLoses(host, conditions, ['db']), whyAgentStopLoses(others[0]!, conditions)]).toEqual([
        undefined,
        undefined,
      ]);
      const drain = (dryRun: boolean) => world.runOn(host, () => drainHost(host, { ...OPERATOR, dryRun }));
      for (const { ok, steps } of [await drain(true), await drain(false)])
        expect([ok, steps.map(({ detail }) => detail).join()]).toEqual([false, expect.stringMatching(NEEDS_CONFIRMATION)]);
      expect([processesOf(fleet), primary.takesWrites]).toEqual([before, true]);
      await world.runOn(others[0]!, () => switchOver('db', { ...OPERATOR, acceptsLoss: true }));
      expect((await drain(false)).ok).toBe(true);
    },
    POSTGRES,
  ));

test('a change of a Redis that would lose what was set at run time is refused, because no restart keeps that', () =>
  inFleet(
    undefined,
    async (fleet) => {
      const before = processesOf(fleet);
      primaryOf(fleet).unreplicated = ['a user'];
      await fleet.world.wait(INSPECTED_MS);
      const file = fleet.write('next.yaml', withNewVariable(fleet));
      await expect(fleet.restart('db')).rejects.toThrow(NEEDS_CONFIRMATION);
      await expect(fleet.run((options) => applyFile(file, options))).rejects.toThrow(NEEDS_CONFIRMATION);
      expect(processesOf(fleet)).toEqual(before);
      expect((await fleet.run((options) => applyFile(file, { ...options, confirm: ['db'] }))).rollout?.phase).toBe('applied');
    },
    { workload: 'redis' },
  ));

test('a change of hosts names an undeployed edit of such a primary, and asks for no flag that it lacks', () =>
  inFleet(
    undefined,
    async (fleet) => {
      useUnloggedTable(fleet);
      await fleet.world.wait(INSPECTED_MS);
      const file = fleet.write('next.yaml', { ...fleet.usual, ...db(fleet, { data: '/elsewhere/${subject}' }) });
      const ignore = (): void => undefined;
      const options = { by: OPERATOR.by, file, dryRun: true, onPlanned: ignore, onAwaited: ignore, onStep: ignore };
      const added = fleet.world.runOn('a', () => changeHosts({ added: 'd=10.0.0.4' }, options));
      await expect(added).rejects.toThrow('differs from what the fleet runs (db would be restarted');
    },
    POSTGRES,
  ));

describe.each([
  ['unlogged rows', useUnloggedTable],
  ['a slot', useSlot],
])('after a stop of the whole fleet, a late primary with %s', (_, use) => {
  const withoutPrimary = (scenario: (fleet: VirtualFleet, primary: ReturnType<typeof use>) => Promise<void>) =>
    inFleet(
      undefined,
      async (fleet) => {
        const { world } = fleet;
        const primary = use(fleet);
        const others = fleet.hosts.filter((each) => each !== primary.name);
        await world.wait(INSPECTED_MS);
        await world.apply({ kind: 'stop-fleet', host: 'a' });
        await world.apply({ kind: 'start-hosts', hosts: others });
        await world.wait(120_000);
        expect(primaryOf(fleet)?.name).toBeUndefined();
        expect(JSON.stringify(world.pages())).toContain('only its return keeps');
        await scenario(fleet, primary);
      },
      { ...POSTGRES, store: 'members' },
    );

  test('is paged and awaited, and returns with all that it had', () =>
    withoutPrimary(async (fleet, primary) => {
      const { hasUnloggedRows } = primary;
      await fleet.world.apply({ kind: 'start-hosts', hosts: [primary.name as Host] });
      await fleet.settled();
      expect([primaryOf(fleet).name, primary.hasUnloggedRows]).toEqual([primary.name, hasUnloggedRows]);
    }));

  test('is replaced once that is approved', () =>
    withoutPrimary(async (fleet) => {
      const { incident, host, text } = fleet.world.pages().find(({ code }) => code === 'page.failover-approval')!;
      expect(text).toMatch(/\nat risk +(its unlogged rows|a slot)/);
      expect(await fleet.world.command(host as Host, { name: 'approve', incident: incident! })).toBe(true);
      expect(primaryOf(fleet).name).toBe(host);
    }));
});
