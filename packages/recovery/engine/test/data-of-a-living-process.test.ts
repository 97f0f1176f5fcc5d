// What moves a subject's data away begins once nothing lives on them: whoever asks for it, however often it is tried, and
// whatever life has begun meanwhile.

import type { ActOutcome, Incident } from '@reknit/model';
import { describe, expect, it } from 'vitest';
import { failing } from './support/components.js';
import { answered } from './support/incidents.js';
import { skills } from './support/skills.js';
import { type Agent, World, type WorldOptions } from './support/world.js';

async function scene(outcome: (nth: number) => ActOutcome['kind'] = () => 'done', options: WorldOptions = {}) {
  /** Subjects whose data were moved under a living process. */
  const robbed: string[] = [];
  const ill = new Set<string>();
  const all = skills({
    actions: ['rebuild'],
    checks: ['identity', 'probe', 'soak'],
    policy: () => ({ ladder: [['rebuild'], ['page']] }),
    signals: (subject) => (ill.has(subject) ? [failing(world.clock.wall())] : []),
    outcome: (_action, nth) => outcome(nth),
    onEffect: (subject) => {
      ill.delete(subject);
      if (world.living(subject) !== undefined) robbed.push(subject);
    },
  });
  const world: World = new World({ skills: all, ...options });
  return { world, agent: await world.healthy(), robbed, effects: all.effects, ill };
}

const isOver = ({ phase }: Incident): boolean => phase.kind === 'resolved' || phase.kind === 'escalated';

async function repaired(world: World, agent: Agent, subject: string): Promise<Incident> {
  const { id } = await answered(world, agent.engine.mend(subject, { action: 'repair', by: 'Ada', force: true }), 1);
  await world.clock.until(() => agent.engine.incidents().some((incident) => incident.id === id && isOver(incident)));
  return agent.engine.incident(id)!;
}

describe('a repair that somebody asks for ends first', () => {
  it('what is still starting', async () => {
    const { world, agent, effects, robbed } = await scene(undefined, { bootMs: 5000 });
    void agent.engine.plannedStop('n2', 1000, 'the test');
    await world.clock.until(() => agent.stateOf('n2') === 'parked');
    await world.clock.until(() => agent.stateOf('n2') === 'starting');
    const incident = await repaired(world, agent, 'n2');
    expect(incident).toMatchObject({ phase: { kind: 'resolved' }, request: { action: 'repair' } });
    expect([effects, robbed]).toEqual([['n2 rebuild'], []]);
  });

  it('what somebody has started by hand a moment ago', async () => {
    const { world, agent, effects, robbed } = await scene();
    void agent.engine.plannedStop('n2', 600_000, 'the test');
    await world.clock.until(() => agent.stateOf('n2') === 'parked');
    const byHand = world.launch('n2', 'by hand');
    await world.clock.advance(200);
    expect(agent.stateOf('n2')).toBe('parked');
    const incident = await repaired(world, agent, 'n2');
    expect(incident.phase.kind).toBe('resolved');
    expect([effects, robbed]).toEqual([['n2 rebuild'], []]);
    expect(world.processes.has(byHand.identity.pid)).toBe(false);
  });

  it('what an agent that has just started has not found yet', async () => {
    const { world, agent: first, effects, robbed } = await scene();
    const agent = first.restart();
    expect(agent.stateOf('n2')).toBe('looking');
    await expect(agent.engine.mend('n2', { action: 'repair', by: 'Ada', force: true })).rejects.toThrow(
      /at this moment: ask again/,
    );
    await world.clock.until(() => agent.stateOf('n2') === 'living');
    await repaired(world, agent, 'n2');
    expect([effects, robbed]).toEqual([['n2 rebuild'], []]);
  });
});

describe('a repair of what is down', () => {
  it('waits for a quorum of the store as long as it may take, and is not forgotten', async () => {
    const { world, agent, effects } = await scene();
    void agent.engine.plannedStop('n2', 600_000, 'the test');
    await world.clock.until(() => agent.stateOf('n2') === 'parked');
    world.cutOff.add(agent.name);
    const begun = agent.engine.mend('n2', { action: 'repair', by: 'Ada', force: true });
    await world.clock.advance(8000);
    world.cutOff.clear();
    await world.clock.advance(20_000);
    expect(agent.engine.incident((await begun).id)?.phase.kind).toBe('resolved');
    expect(effects).toEqual(['n2 rebuild']);
  });
});

describe('a rebuild of the engine’s own', () => {
  it('that is tried again leaves alone who was started by hand between two tries', async () => {
    const { world, agent, ill, effects, robbed } = await scene((nth) => (nth === 0 ? 'retry' : 'done'));
    await world.clock.advance(3000);
    ill.add('n2');
    await world.clock.until(() => agent.stateOf('n2') === 'acting');
    await world.clock.advance(100);
    ill.clear();
    world.launch('n2', 'by hand');
    await world.clock.until(() => agent.engine.incidents().some(isOver));
    expect(agent.engine.incidents()).toMatchObject([{ phase: { kind: 'resolved', by: 'operator' } }]);
    expect([effects, robbed]).toEqual([[], []]);
  });
});
