// Of one group of voters one at a time is taken from service by choice, whoever asks for it and on whichever host.

import type { Incident } from '@reknit/model';
import { describe, expect, it } from 'vitest';
import { components } from '../../engine/test/support/components.js';
import { bearKilledAgents } from '../../engine/test/support/killed-rejections.js';
import { type Agent, healthyWorld, World } from '../../engine/test/support/world.js';

bearKilledAgents();

/** An agent on each host. */
async function hosts(): Promise<{ world: World; agents: readonly Agent[] }> {
  const world = new World();
  const agents = world.subjects.map((subject) => world.startAgent(`host-of-${subject}`, [subject]));
  await world.clock.until(() => agents.every((agent) => agent.stateOf(agent.subjects[0]!) === 'living'));
  await world.clock.until(() => agents.every((agent) => agent.engine.status().controller !== undefined));
  return { world, agents };
}

/** How many members served at the worst moment. */
async function fewest(world: World, ms: number): Promise<number> {
  let least = world.serving().length;
  for (let at = 0; at < ms; at += 10) {
    await world.clock.advance(10);
    least = Math.min(least, world.serving().length);
  }
  return least;
}

const restart = (agent: Agent, subject: string): Promise<Incident> => {
  const asked = agent.engine.restart(subject, { by: 'Ada', force: false });
  asked.catch(() => undefined);
  return asked;
};

describe('two restarts that are asked for at the same moment', () => {
  it('of members on different hosts never cost the majority', async () => {
    const { world, agents } = await hosts();
    const [first, second] = [restart(agents[0]!, 'n1'), restart(agents[1]!, 'n2')];
    expect(await fewest(world, 20_000)).toBe(2);
    const outcomes = await Promise.allSettled([first, second]);
    for (const outcome of outcomes)
      if (outcome.status === 'rejected') expect(String(outcome.reason)).toContain('could cost the majority');
    expect(outcomes.some(({ status }) => status === 'fulfilled')).toBe(true);
  });

  it('of members on one host never cost it either', async () => {
    const { world, agent } = await healthyWorld();
    const asked = [restart(agent, 'n1'), restart(agent, 'n2')];
    expect(await fewest(world, 20_000)).toBe(2);
    await Promise.allSettled(asked);
  });

  it('may follow each other at once, host by host', async () => {
    const { world, agents } = await hosts();
    for (const [at, agent] of agents.entries()) {
      const asked = restart(agent, world.subjects[at]!);
      await world.clock.until(() => agent.engine.incidents().some(({ phase }) => phase.kind === 'resolved'));
      expect((await asked).subject).toBe(world.subjects[at]);
    }
  });
});

describe('a turn', () => {
  it('ends with the agent that had it, so that the next one is not refused for ever', async () => {
    const { world, agents } = await hosts();
    const begun = restart(agents[0]!, 'n1');
    await world.clock.until(() => world.living('n1') === undefined);
    await begun;
    agents[0]!.kill();
    world.launch('n1', 'by hand');
    await world.clock.advance(15_000);
    const asked = restart(agents[1]!, 'n2');
    await world.clock.advance(10);
    expect((await asked).subject).toBe('n2');
  });
});

describe('two rebuilds that the engine begins at the same moment', () => {
  it('come one after the other, though both wait for the store first', async () => {
    let together = 0;
    const all = await components(
      {
        actions: ['rebuild'],
        policy: () => ({ group: 'web', voters: undefined, ladder: [['rebuild'], ['page']] }),
        onEffect: (subject) => {
          if (all.world.serving().length < 2) together++;
          all.ill.delete(subject);
        },
      },
      () => false,
    );
    for (const subject of ['n2', 'n3']) all.ill.add(subject);
    await all.world.clock.until(() => all.skills.effects.length === 2);
    expect(together).toBe(0);
  });
});
