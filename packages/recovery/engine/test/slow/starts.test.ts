// What cannot start, ends again and again, or hangs while it starts.
import { describe, expect, it, vi } from 'vitest';
import { components } from '../support/components.js';
import { killAndSettle, only, restart, whyNow } from '../support/incidents.js';
import { type Agent, healthyWorld, World, type WorldOptions } from '../support/world.js';

const loops: WorldOptions = { failing: (subject, nth) => subject === 'n3' && nth > 0 && nth < 6 };

async function looping(logs: readonly string[] = [], options: WorldOptions = {}): Promise<{ world: World; agent: Agent }> {
  const world = new World({ ...loops, ...options });
  world.logs.set('n3', logs);
  const agent = await world.healthy();
  world.kill('n3');
  await world.clock.until(() => agent.stateOf('n3') === 'halted');
  return { world, agent };
}

describe('a crash loop', () => {
  it('is named after five ends alike and told to a human, and is back by itself once it can start', async () => {
    const pages: string[] = [];
    const { agent } = await looping([], { pages: [{ name: 'test', send: async ({ key }) => void pages.push(key) }] });
    const incident = only(agent.engine.incidents());
    expect(incident).toMatchObject({ phase: { kind: 'escalated' }, diagnosis: { verdict: 'crash-loop' } });
    expect(whyNow(agent, 'n3')).toMatch(
      /^n3: down: crash loop: 5 times exit code 1 without a stable run in between: the next start comes in/,
    );
    await agent.settled();
    expect(only(agent.engine.incidents())).toMatchObject({ id: incident.id, phase: { kind: 'resolved', by: 'engine' } });
    expect(pages).toHaveLength(1);
  });

  it('costs at most one start a minute, and one page, however long it lasts', async () => {
    const pages: string[] = [];
    const world = new World({
      failing: (subject, nth) => subject === 'n3' && nth > 0,
      pages: [{ name: 'test', send: async ({ key }) => void pages.push(key) }],
    });
    await world.healthy();
    world.kill('n3');
    await world.clock.advance(10 * 60_000);
    const before = world.starts.length;
    await world.clock.advance(60 * 60_000);
    expect(world.starts.length - before).toBeGreaterThan(50);
    expect(world.starts.length - before).toBeLessThan(130);
    expect(pages).toHaveLength(1);
  });

  it('is told with what it said before it ended, once, and kept in the incident', async () => {
    const { world, agent } = await looping(['starting', 'Error: port 3000 is in use']);
    const { kept, phase } = only(agent.engine.incidents());
    expect(kept?.map(({ source, text }) => `${source} ${text}`)).toEqual(['log starting', 'log Error: port 3000 is in use']);
    expect(phase).toMatchObject({
      reason: expect.stringMatching(/crash loop: 5 times exit code 1.*Error: port 3000 is in use$/),
    });
    expect(world.events.filter(({ text }) => text === 'n3: last log line: Error: port 3000 is in use')).toHaveLength(1);
  });

  it('is remembered over the agent’s own restart: the pauses go on, and nobody is told again', async () => {
    const { world, agent: first } = await looping();
    const starts = world.starts.length;
    const agent = first.restart();
    await world.clock.advance(1000);
    expect(agent.stateOf('n3')).toBe('halted');
    expect(world.starts).toHaveLength(starts);
  });

  it('ends with a restart that somebody asks for: verified, closed as mended by operator', async () => {
    const { world, agent } = await looping();
    const asked = await restart(world, agent, 'n3');
    await agent.settled();
    const incident = only(agent.engine.incidents());
    expect(incident.id).toBe(asked.id);
    expect(incident.phase).toMatchObject({ kind: 'resolved', by: 'operator', boot: { bootId: world.living('n3')?.bootId } });
  });

  it('ends with a start by hand, which is recognised', async () => {
    const { world, agent } = await looping();
    world.launch('n3', 'by hand');
    await world.clock.advance(3000);
    await agent.settled();
    expect(only(agent.engine.incidents()).phase).toMatchObject({ kind: 'resolved', by: 'operator' });
    expect(world.collisions).toBe(0);
  });

  it('is none when a soak was held in between', async () => {
    const { world, agent } = await healthyWorld();
    for (let round = 0; round < 8; round++) {
      await killAndSettle(world, agent, 'n3');
    }
    expect(agent.engine.incidents().map(({ phase }) => phase.kind)).toEqual(Array(8).fill('resolved'));
    expect(agent.engine.status().subjects.find(({ subject }) => subject === 'n3')?.restarts).toBe(8);
  });

  it('starts anew after a stop of all: whoever stops and starts everything has looked', async () => {
    const { world, agent: first } = await looping();
    void first.engine.stopAll('reknit down');
    await world.clock.advance(100);
    void first.engine.stop();
    first.kill();
    await world.healthy();
  });
});

describe('the budget of restarts', () => {
  it('is spent by ends of ever other kinds too; then a human is asked', async () => {
    const { agent } = await looping([], { failing: (subject, nth) => subject === 'n3' && nth > 0, exitCode: (nth) => nth });
    expect(only(agent.engine.incidents())).toMatchObject({
      attempt: 10,
      phase: { kind: 'escalated', reason: 'the budget of 10 restarts without a stable run is spent' },
      diagnosis: { verdict: 'crash' },
    });
  });
});

describe('a declared budget', () => {
  it('counts what dies again after each soak, too: then a human is asked', async () => {
    const budget = { repairs: 2, withinMs: 600_000 };
    const { world } = await components({ actions: [], policy: () => ({ group: 'web', voters: undefined, budget }) }, () => false);
    const before = world.starts.length;
    for (let minute = 0; minute < 9; minute++) {
      world.kill('n2');
      await world.clock.advance(60_000);
    }
    expect(world.starts.length - before).toBe(2);
  });
});

describe('a later start that hangs', () => {
  it('is told to a human, ended and tried again: the program was ready before', async () => {
    const told: string[] = [];
    const { world, agent } = await components({ actions: [], policy: () => ({ group: 'web', voters: undefined }) }, () => false, {
      pages: [{ name: 'test', send: async ({ text }) => void told.push(text) }],
    });
    world.kill('n2');
    await world.clock.until(() => agent.stateOf('n2') === 'starting');
    world.living('n2')!.silent = true;
    await world.clock.advance(70_000);
    await agent.settled();
    expect(told).toEqual([expect.stringMatching(/is running but has not been ready for.*raise start\.within/)]);
    expect(world.collisions).toBe(0);
  });

  it('of a store member is told to a human, and left alone: it may be replaying its log', async () => {
    const { world, agent } = await healthyWorld();
    world.kill('n2');
    await world.clock.until(() => agent.stateOf('n2') === 'starting');
    const { identity } = world.living('n2')!;
    world.living('n2')!.silent = true;
    await world.clock.advance(10 * 60_000);
    expect(world.living('n2')?.identity).toEqual(identity);
  });
});

describe('a first start that hangs', () => {
  it('is told to a human, though nothing was well before', async () => {
    const told: string[] = [];
    const pages = [{ name: 'test', send: async ({ text }: { text: string }) => void told.push(text) }];
    const world = new World({ bootMs: Number.POSITIVE_INFINITY, pages });
    const agent = world.startAgent();
    await world.clock.advance(180_000);
    expect(agent.stateOf('n1')).toBe('starting');
    expect(agent.engine.incidents().map(({ phase }) => phase.kind)).toEqual(['escalated', 'escalated', 'escalated']);
    expect(told.join()).toMatch(/is running but has not been ready for/);
    // Members have no such field.
    expect(told.join()).not.toContain('start.within');
  });
});

describe('the limit of a later start', () => {
  async function hanging() {
    const all = await components({ actions: [] }, () => false, { settings: { readyTimeoutMs: 5000 } });
    all.world.kill('n2');
    await all.world.clock.until(() => all.agent.stateOf('n2') === 'starting');
    all.world.living('n2')!.silent = true;
    return all;
  }

  it('ends nothing during a pause, and holds again after it', async () => {
    const { world, agent } = await hanging();
    agent.engine.pause({ forMs: 10_000, by: 'Ada' });
    await world.clock.advance(9000);
    expect(world.fenced).toEqual([]);
    await world.clock.until(() => agent.stateOf('n2') === 'living', 10_000);
  });

  it('holds for the next agent too', async () => {
    const { world, agent } = await hanging();
    const next = agent.restart();
    await world.clock.until(() => next.stateOf('n2') === 'living', 20_000);
  });
});

describe('what was given up', () => {
  it('is not looked at without a break while a pause holds its next start back', async () => {
    const { world, agent } = await looping();
    agent.engine.pause({ forMs: 600_000, by: 'Ada' });
    await world.clock.advance(20_000);
    const timers = vi.spyOn(world.clock, 'after');
    await world.clock.advance(1000);
    expect(timers.mock.calls.length).toBeLessThan(200);
    expect(whyNow(agent, 'n3')).toMatch(/n3: down: crash loop.*: healing is paused by Ada/);
  });

  it('is started again without a quorum, though its ladder would move it first', async () => {
    let isBroken = false;
    const { world, agent } = await components({ actions: ['relocate'] }, () => false, { failing: () => isBroken });
    world.cutOff.add('test');
    isBroken = true;
    world.kill('n2');
    await world.clock.advance(30_000);
    isBroken = false;
    await world.clock.until(() => agent.stateOf('n2') === 'living', 60_000);
  });
});

describe('a program that is missing from the beginning', () => {
  it('is told to a human once, and started when it is there', async () => {
    const told: string[] = [];
    const world = new World({ pages: [{ name: 'test', send: async ({ text }) => void told.push(text) }] });
    world.onStart = (subject) => {
      if (subject === 'n3') throw new Error('no such file');
    };
    const agent = world.startAgent();
    await world.clock.advance(200_000);
    expect(told).toEqual([expect.stringContaining('it cannot be started: no such file')]);
    world.onStart = undefined;
    await world.clock.until(() => agent.stateOf('n3') === 'living', 61_000);
  });
});
