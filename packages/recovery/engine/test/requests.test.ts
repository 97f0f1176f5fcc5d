// What operators say and ask for holds, whatever becomes of the agent meanwhile.
import { describe, expect, it } from 'vitest';
import { components, PASSIVE } from './support/components.js';
import { bearKilledAgents } from './support/killed-rejections.js';
import { healthyWorld, World } from './support/world.js';

bearKilledAgents();

describe('a rejection', () => {
  it('leaves the watch on a component that an agent has just adopted, and does not take it for down', async () => {
    const { world, agent, ill } = await components(PASSIVE, () => false);
    ill.add('n2');
    await world.clock.until(() => agent.engine.incidents().some(({ phase }) => phase.kind === 'awaiting-approval'));
    const { id } = agent.engine.incidents()[0]!;
    const next = agent.restart();
    await world.clock.until(() => next.stateOf('n2') === 'starting');
    next.engine.reject(id, { by: 'Ada' }, 'it is busy');
    expect(next.stateOf('n2')).toBe('starting');
    world.kill('n2');
    await world.clock.advance(10);
    expect(next.engine.incidents().map(({ phase }) => phase.kind)).not.toEqual(['rejected']);
  });
});

describe('a restart that somebody asks for', () => {
  it('of a member that is silent is finished by the next agent', async () => {
    const { world, agent: first } = await healthyWorld();
    await world.clock.advance(3000);
    world.living('n2')!.silent = true;
    const { id } = await first.engine.restart('n2', { by: 'Ada', force: true });
    const agent = first.restart();
    await world.clock.advance(60_000);
    expect(agent.engine.incident(id)).toMatchObject({ request: { action: 'restart' }, phase: { kind: 'resolved' } });
    expect(world.starts.filter(({ subject }) => subject === 'n2')).toHaveLength(2);
  });
});

describe('a restart of what cannot start any more', () => {
  const broken = async () => {
    const { world, agent } = await healthyWorld({ failing: (subject, nth) => subject === 'n2' && nth > 0 });
    world.logs.set('n2', ['Error: app.conf not found']);
    const asked = agent.engine.restart('n2', { by: 'Ada', force: true });
    await world.clock.advance(2);
    return { world, agent, incident: await asked };
  };

  it('ends after a few tries, with its last words', async () => {
    const { world, agent, incident } = await broken();
    await world.clock.until(() => agent.engine.incident(incident.id)?.phase.kind === 'escalated');
    expect(agent.engine.incident(incident.id)?.phase).toMatchObject({ reason: expect.stringMatching(/app\.conf not found$/) });
    expect(world.starts.filter(({ subject }) => subject === 'n2').length).toBeLessThanOrEqual(6);
  });

  it('fails with its last words when a pause comes during a back-off', async () => {
    const { world, agent, incident } = await broken();
    await world.clock.until(() => agent.stateOf('n2') === 'waiting');
    agent.engine.pause({ forMs: 600_000, by: 'Ada' });
    await world.clock.advance(3000);
    expect(agent.engine.incident(incident.id)?.phase).toMatchObject({
      reason: expect.stringMatching(/paused by Ada.*not found$/),
    });
  });

  it('fails after one start where the program had crashed during a pause', async () => {
    const world = new World({ failing: (_subject, nth) => nth > 0 });
    const { engine } = await world.healthy();
    engine.pause({ forMs: 600_000, by: 'Ada' });
    world.kill('n2');
    await world.clock.advance(1000);
    const { id } = await engine.restart('n2', { by: 'Ada', force: false });
    await world.clock.advance(3000);
    expect([engine.incident(id)?.phase.kind, world.starts.length]).toEqual(['escalated', 4]);
  });

  it('ends after a few tries too where each life answers for a moment', async () => {
    const { world, agent } = await components({ actions: [] }, () => false);
    world.onStart = (subject) => void world.clock.after(200, () => world.kill(subject));
    const { id } = await agent.engine.restart('n2', { by: 'Ada', force: false });
    await world.clock.until(() => agent.engine.incident(id)?.phase.kind === 'escalated', 30_000);
    await world.clock.advance(60_000);
    expect(world.starts.filter(({ subject }) => subject === 'n2').length).toBeLessThan(15);
  });

  it('is not tried again while healing is paused', async () => {
    const { world, agent, incident } = await broken();
    agent.engine.pause({ forMs: 600_000, by: 'Ada' });
    await world.clock.advance(1000);
    const { length } = world.starts;
    await world.clock.advance(300_000);
    expect(world.starts).toHaveLength(length);
    expect(agent.engine.incident(incident.id)?.phase.kind).toBe('escalated');
  });
});

describe('an acknowledgement', () => {
  it('ends the pages of an incident that is still open', async () => {
    const pages: string[] = [];
    const { world, agent, ill } = await components(PASSIVE, () => false, {
      pages: [{ name: 'the test', send: ({ key }) => Promise.resolve(void pages.push(key)) }],
      settings: { approvalMs: 5000 },
    });
    ill.add('n2');
    await world.clock.until(() => pages.length === 1);
    const { id } = agent.engine.incidents()[0]!;
    agent.engine.acknowledge(id, 'Ada');
    agent.restart();
    await world.clock.advance(60_000);
    expect(pages).toHaveLength(1);
  });
});
