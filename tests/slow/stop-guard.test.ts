// The guard of voluntary stops, with production agents in virtual time. The other instance fails at the last moment before a stop.
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { scaleComponent } from '@reknit/operations/apply';
import { drainHost } from '@reknit/operations/moves';
import { giveOrder } from '@reknit/operations/orders';
import { describe, expect, test } from 'vitest';
import { inFleet, type VirtualFleet, web } from '../support/virtual-fleet.js';
import { OPERATOR } from '../truth/virtual/commands.js';
import { HOSTS, type Host } from '../truth/world.js';

const PASSIVE = { recover: { mode: 'passive' } };
const DRAINED = { rollout: { pause: '1s', drain: ['true', 'drain'], undrain: ['true', 'undrain'] } };
const LISTED = { upstreams: HOSTS.map((host) => ({ file: `web-${host}`, format: 'nginx', reload: ['true'], hosts: [host] })) };

const pidOf = async ({ world }: VirtualFleet, subject: string) => (await world.look()).processes[subject];
const restart = (fleet: VirtualFleet, host: Host, subject: string, force = false) =>
  fleet.world.runOn(host, () => giveOrder('restart', subject, { ...OPERATOR, force }));

/** Each stops `web-2`, which runs on b, before any other. */
const STOPS = {
  'a restart of the component': async (fleet: VirtualFleet) => {
    const restarting = fleet.restart('web');
    await fleet.untilStep('web-2', undefined);
    return { ended: restarting.then(({ rollout }) => rollout?.phase === 'applied') };
  },
  'a removal': async (fleet: VirtualFleet) => ({
    ended: fleet.run((options) => scaleComponent('web', 1, options)).then(({ rollout }) => rollout?.phase === 'applied'),
  }),
  'the drain of its host': async (fleet: VirtualFleet) => ({
    ended: fleet.world.runOn('c', () => drainHost('b', OPERATOR)).then(({ ok }) => ok),
  }),
};

/** On b a command runs either to drain the instance, or to take it out of the proxy. */
async function failOtherMeanwhile(fleet: VirtualFleet): Promise<void> {
  await fleet.until(() => fleet.world.machineOn('b').runs('hook'), 10);
  fleet.world.machineOn('a').setProgram('web-1', '503');
}

describe.each([
  ['its drain command', DRAINED, 'a restart of the component'],
  ['its withdrawal from the proxies', LISTED, 'a removal'],
] as const)('if the other instance fails during %s', (_, fields, rollout) => {
  const declared = web('v1', { ...PASSIVE, ...fields, whenCutOff: 'stop' });

  test.each([rollout, 'the drain of its host'] as const)('%s fails, and leaves the last one serving', (stop) =>
    inFleet(declared, async (fleet) => {
      const before = await pidOf(fleet, 'web-2');
      const { ended } = await STOPS[stop](fleet);
      await failOtherMeanwhile(fleet);
      expect([await ended, await pidOf(fleet, 'web-2'), fleet.outages]).toEqual([false, before, []]);
      await fleet.world.wait(3000);
      const [listed, commands] = [fleet.world.pathOf('web-c'), fleet.world.machineOn('b').commands];
      if (fields === LISTED) expect(readFileSync(listed, 'utf8')).toMatch(/^#.*\nserver b:1112;.*\n$/);
      else expect([commands[0], commands.at(-1)]).toEqual(['drain', 'undrain']);
    }),
  );

  test('a removal goes on once that serves again', () =>
    inFleet(declared, async (fleet) => {
      const { ended } = await STOPS['a removal'](fleet);
      await failOtherMeanwhile(fleet);
      await fleet.world.wait(20_000);
      fleet.world.machineOn('a').setProgram('web-1', 'sound');
      expect([await ended, await fleet.versions(), fleet.outages]).toEqual([true, ['v1'], []]);
    }));
});

test.each([1, 3])('of two restarts that are ordered together on %i hosts, not both take place', (count) =>
  inFleet(
    web('v1'),
    async (fleet) => {
      const orders = [restart(fleet, 'a', 'web-1'), restart(fleet, count === 1 ? 'a' : 'b', 'web-2')];
      const refusals = (await Promise.allSettled(orders)).flatMap((each) => ('reason' in each ? `${each.reason}` : []));
      expect(refusals).toContainEqual(expect.stringMatching(/is left running, because no other instance serves.*--force/));
      expect(fleet.outages).toEqual([]);
    },
    { hosts: HOSTS.slice(0, count) },
  ),
);

test('the last instance that serves is not held from a forced restart, a stop or the stop of its host', () =>
  inFleet(web('v1', { ...PASSIVE, ...LISTED }), async (fleet) => {
    const { world } = fleet;
    world.machineOn('a').setProgram('web-1', '503');
    await expect(restart(fleet, 'b', 'web-2')).rejects.toThrow('reknit why web-1');
    expect(await restart(fleet, 'b', 'web-2', true)).toMatchObject({ ok: true });
    expect(await world.command('b', { name: 'stop', component: 'web' })).toBe(true);
    expect(world.machineOn('b').runs('web-2')).toBe(false);
    expect(await world.command('b', { name: 'start', component: 'web' })).toBe(true);
    await world.apply({ kind: 'stop-host', host: 'b' });
    expect(world.machineOn('b').runs('web-2')).toBe(false);
  }));

test('an only instance is restarted even behind a proxy that cannot follow, but is not moved to another port', () =>
  inFleet(
    web('v1', { instances: 1, upstreams: { file: 'proxy/web', format: 'nginx', reload: ['true'] } }),
    async (fleet) => {
      const directory = fleet.world.pathOf('proxy');
      rmSync(directory, { recursive: true });
      writeFileSync(directory, '');
      await fleet.until(async () => (await fleet.world.status('a')).health !== 'healthy', 1000);
      const before = await pidOf(fleet, 'web-1');
      const moved = { instances: 1, ports: 1121, upstreams: { file: 'proxy/web', format: 'nginx', reload: ['true'] } };
      expect((await fleet.apply(web('v1', moved))).rollout?.phase).toBe('restored');
      expect(await pidOf(fleet, 'web-1')).toBe(before);
      expect(await restart(fleet, 'a', 'web-1')).toMatchObject({ ok: true });
    },
    { hosts: ['a'] },
  ));
