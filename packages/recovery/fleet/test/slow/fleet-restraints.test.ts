// What forbids an action on a host binds the controller too; and every host can tell where an instance is, and why.

import type { Engine } from '@reknit/engine';
import type { SubjectStatus } from '@reknit/health';
import type { SwitchState } from '@reknit/repair';
import { describe, expect, it } from 'vitest';
import { controllerOf, type Fleet, fleet, hostsOf, stored } from '../../../engine/test/support/fleet.js';
import { bearKilledAgents } from '../../../engine/test/support/killed-rejections.js';

bearKilledAgents();

const by = 'Ada';
const engineOf = ({ agents }: Fleet, host: string): Engine => agents.get(host)!.engine;
const statusOf = (all: Fleet, host: string, wanted: string): SubjectStatus =>
  engineOf(all, host)
    .status()
    .subjects.find(({ subject }) => subject === wanted)!;

/** Host c, with n3; then time enough for a move. */
async function loseC({ world, agents }: Fleet): Promise<void> {
  await world.clock.advance(1500);
  world.loseHost(agents.get('c')!);
  await world.clock.advance(25_000);
}

describe('an instance of a lost host', () => {
  const restraints: Readonly<Record<string, (all: Fleet) => unknown>> = {
    'its host is paused': (all) => engineOf(all, 'c').pause({ forMs: 40_000, by }),
    'its host is in maintenance': (all) =>
      engineOf(all, 'c').setMode({ mode: { kind: 'maintenance', until: all.world.clock.wall() + 40_000 }, by }),
    'it is stopped on purpose': (all) => engineOf(all, 'c').plannedStop('n3', 40_000, by),
    'it is paused by name on another host': (all) => engineOf(all, 'b').pause({ subject: 'n3', forMs: 40_000, by }),
  };

  it.each(Object.keys(restraints))('stays while %s, and moves when that is over', async (name) => {
    const all = await fleet();
    expect(controllerOf(all).name).toBe('a');
    restraints[name]!(all);
    await loseC(all);
    expect([hostsOf(all.world, 'n3'), stored(all.world)]).toEqual([[], []]);
    expect(engineOf(all, 'a').why().now.join()).toMatch(/n3: elsewhere: was last on c, .* by Ada.*reknit resume n3$/);
    await all.world.clock.until(() => hostsOf(all.world, 'n3').length === 1, 20_000);
  });

  it.each(['observe', 'passive', 'kill switch'] as const)(
    'stays under %s, until an operator names it on another host',
    async (mode) => {
      const killSwitch = { state: 'absent' as SwitchState, onlyOn: 'c' };
      const all = await fleet({}, { killSwitch });
      if (mode === 'kill switch') killSwitch.state = 'present';
      else engineOf(all, 'c').setMode({ mode, by });
      await loseC(all);
      engineOf(all, 'b').resume({ by });
      await all.world.clock.advance(5000);
      expect(hostsOf(all.world, 'n3')).toEqual([]);
      engineOf(all, 'b').resume({ subject: 'n3', by });
      await all.world.clock.until(() => hostsOf(all.world, 'n3').length === 1, 10_000);
    },
  );

  it('is not ordered to a host that would refuse to start it', async () => {
    const all = await fleet();
    for (const host of ['a', 'b'])
      engineOf(all, host).setMode({ mode: { kind: 'maintenance', until: all.world.clock.wall() + 600_000 }, by });
    await loseC(all);
    expect(stored(all.world)).toEqual([]);
    expect(statusOf(all, 'a', 'n3').heldBy).toHaveLength(2);
    engineOf(all, 'b').resume({ by });
    await all.world.clock.advance(5000);
    expect(hostsOf(all.world, 'n3')).toEqual(['b']);
  });

  it('is passed on by a host that was paused after the order', async () => {
    const all = await fleet({ hosts: ['c', 'b', 'a'] });
    const { world } = all;
    world.loseHost(all.agents.get('c')!);
    await world.clock.until(() => world.store.get('_system/reknit/placement/places/n1')!.value.includes('"to":"b"'));
    engineOf(all, 'b').pause({ forMs: 600_000, by });
    await world.clock.advance(10_000);
    expect(hostsOf(world, 'n1')).toEqual(['a']);
  });
});

it('a pause that the store has not taken is reported, and copied once the store answers', async () => {
  const all = await fleet();
  const engine = engineOf(all, 'c');
  all.world.cutOff.add('c');
  engine.pause({ forMs: 600_000, by });
  await Promise.all([engine.shareRestraints(), all.world.clock.advance(100)]);
  expect(engine.status().unsharedRestraints).toMatch(/connection refused/);
  all.world.cutOff.clear();
  await all.world.clock.advance(2000);
  expect(engine.status().unsharedRestraints).toBeUndefined();
  await loseC(all);
  expect(hostsOf(all.world, 'n3')).toEqual([]);
});

it('a host forgets the planned stop of an instance that was moved while it was cut off', async () => {
  const all = await fleet();
  const { world } = all;
  await Promise.all([engineOf(all, 'c').plannedStop('n3', 600_000, by), world.clock.advance(2000)]);
  world.cutOff.add('c');
  await world.clock.advance(25_000);
  engineOf(all, 'b').resume({ subject: 'n3', by });
  await world.clock.until(() => hostsOf(world, 'n3').length === 1, 10_000);
  world.cutOff.clear();
  await world.clock.advance(8000);
  expect(statusOf(all, 'c', 'n3').state).toBe('elsewhere');
  expect(world.store.get('_system/reknit/placement/restraints/c/planned-stop/n3')).toBeUndefined();
});

describe('a replacement on another host', () => {
  const replace = (all: Fleet) => engineOf(all, 'c').mend('n3', { action: 'replace', by, force: false });
  const relayed = ({ world }: Fleet): readonly string[] =>
    world.events.flatMap(({ about }) => ('relay' in about ? [`${about.relay} ${about.incident.phase.kind}`] : []));

  it('is told to its end where it was ordered, and every host shows the new place', async () => {
    const all = await fleet({}, { actions: [] });
    await replace(all);
    await all.world.clock.advance(6000);
    expect(relayed(all).at(-1)).toBe('follows resolved');
    expect(['b', 'c'].map((host) => statusOf(all, host, 'n3').reason)).toEqual(['runs on a', 'runs on a']);
  });

  it('is carried out though every host is paused', async () => {
    const all = await fleet({}, { actions: [] });
    for (const { engine } of all.agents.values()) engine.pause({ forMs: 600_000, by });
    await all.world.clock.advance(3000);
    await replace(all);
    await all.world.clock.advance(6000);
    expect(stored(all.world)).toMatchObject([{ phase: { kind: 'resolved' } }]);
  });

  it('is refused before anything is stopped where the only other host has its kill switch thrown', async () => {
    const all = await fleet({ hosts: ['c', 'b'] }, { actions: [], killSwitch: { state: 'present', onlyOn: 'b' } });
    await expect(replace(all)).rejects.toThrow(/no other port or host/);
  });

  it('is not waited for without end when the store falls silent', async () => {
    const all = await fleet({}, { actions: [] });
    await replace(all);
    await all.world.clock.until(() => statusOf(all, 'c', 'n3').state === 'elsewhere');
    all.world.cutOff.add('c');
    await all.world.clock.advance(185_000);
    expect(relayed(all)).toEqual(['gives-up recovering']);
    expect(statusOf(all, 'c', 'n1').reason).toBe('runs on a (when a quorum last answered)');
  });
});
