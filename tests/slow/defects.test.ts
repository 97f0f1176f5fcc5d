// An error in the handling of one instance, in a fleet in virtual time. The run fails if an agent ends.
import { ProcessDriver } from '@reknit/programs';
import { afterEach, expect, test, vi } from 'vitest';
import { Supervisor } from '../../packages/recovery/engine/src/supervisor.js';
import { RoleMachine } from '../../packages/recovery/failover/src/replication/machine.js';
import { INJECTED, VirtualWorld } from '../truth/virtual/virtual-world.js';
import { HOSTS } from '../truth/world.js';

afterEach(() => void vi.restoreAllMocks());

/** Makes a method throw whenever `isHit` says so. */
function inject({ prototype }, method: string, isHit) {
  const original = prototype[method];
  return vi.spyOn(prototype, method).mockImplementation(function (...args) {
    if (isHit(this, ...args)) throw new Error(INJECTED);
    return original.apply(this, args);
  });
}

async function inFleet(workload, scenario: (world: VirtualWorld) => Promise<void>) {
  const world = new VirtualWorld({ seed: 1, hosts: HOSTS, store: 'external', workload, steps: [] });
  const run = async () => {
    await world.start();
    await world.wait(15_000);
    await scenario(world);
  };
  await world.time.during(run()).finally(() => world.time.during(world.close()));
}

const pagesOf = (world: VirtualWorld) => world.pages().filter(({ text }) => text.includes(INJECTED));

test('a driver that throws for one instance is reported, that instance runs on, and the others are still repaired', () =>
  inFleet('programs', async (world) => {
    const before = await world.look();
    const beside = ['web-1', 'web-2', 'web-3'].find((each) => before.serving[each] === before.serving['orders-1']);
    const spy = inject(ProcessDriver, 'signals', (_, subject) => subject === beside);
    await world.apply({ kind: 'kill-instance', instance: 'orders-1' });
    await world.wait(20_000);
    expect(await world.look()).toMatchObject({ serving: before.serving, processes: { [beside]: before.processes[beside] } });
    const { conditions } = await world.status(before.serving[beside]);
    expect(conditions.find(({ id }) => id === 'component/web')).toMatchObject({
      state: 'degraded',
      reason: expect.stringContaining(INJECTED),
    });
    expect(pagesOf(world)).toHaveLength(1);
    spy.mockRestore();
    await world.wait(60_000);
    expect((await world.status('a')).health).toBe('healthy');
    expect((await world.look()).processes[beside]).toBe(before.processes[beside]);
  }));

test('a crash whose handling has failed is repaired by the next supervisor', () =>
  inFleet('programs', async (world) => {
    inject(Supervisor, 'step', (_, input) => input.kind === 'exit');
    await world.apply({ kind: 'kill-instance', instance: 'web-1' });
    await world.wait(5000);
    expect((await world.look()).serving).toHaveProperty('web-1');
  }));

test.each(['cut-off', 'stop-host'])('a singleton whose supervisor always fails does not run twice after %s', (kind) =>
  inFleet('programs', async (world) => {
    const host = (await world.look()).serving['orders-1'];
    const isHere = (view) => view.memory.process?.pid === processes['orders-1'];
    const { processes } = await world.look();
    inject(Supervisor, 'step', ({ subject }, _, view) => subject === 'orders-1' && isHere(view));
    const step = world.apply({ kind, host });
    const running = () => HOSTS.filter((each) => world.machineOn(each).runs('orders-1'));
    for (let looks = 0; looks < 900 && [host, undefined].includes(running()[0]); looks++) {
      await world.wait(100);
      expect(running().length).toBeLessThan(2);
    }
    await step;
    expect(running()).toEqual([expect.not.stringMatching(host)]);
    expect(pagesOf(world).length).toBeGreaterThan(0);
  }),
);

test('a primary outlives one error of its role, and is fenced and replaced if the error lasts', () =>
  inFleet('postgres', async (world) => {
    const { processes, data } = await world.look();
    let errors = 1;
    inject(RoleMachine, 'step', (_, __, view) => view.self.subject === data.primary && errors-- > 0);
    await world.wait(15_000);
    expect(await world.look()).toMatchObject({ processes, data });
    expect(pagesOf(world)).toHaveLength(1);
    errors = Number.POSITIVE_INFINITY;
    await world.wait(20_000);
    expect((await world.look()).data).toMatchObject({
      serves: 'writes',
      breaches: [],
      primary: expect.not.stringMatching(data.primary),
    });
  }));
