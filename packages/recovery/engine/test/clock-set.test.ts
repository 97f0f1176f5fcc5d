// Setting the wall clock changes no decision, neither in the running agent nor in the next one. What people read shows the new time.

import { type HumanPage, type Incident, Journal } from '@reknit/model';
import { describe, expect, it } from 'vitest';
import { condense, emptyMemory, remember } from '../../model/src/state/journal/entries.js';
import { components } from './support/components.js';
import { stored } from './support/fleet.js';
import { bearKilledAgents } from './support/killed-rejections.js';
import { skills } from './support/skills.js';
import { healthyWorld, World } from './support/world.js';

bearKilledAgents();

const HOUR_MS = 3_600_000;
const by = 'Ada';

/** Finds points in time by their size, so that a new field cannot be overlooked. */
const timesIn = (value: unknown, now: number): readonly number[] =>
  (JSON.stringify(value).match(/(?<=":)-?[\d.]+/g) ?? []).map(Number).filter((each) => Math.abs(each - now) < 3 * HOUR_MS);

function expectRecent(value: unknown, now: number): void {
  const times = timesIn(value, now);
  expect(times).not.toEqual([]);
  expect(times.filter((at) => Math.abs(at - now) > HOUR_MS / 4)).toEqual([]);
}

describe.each([HOUR_MS, -HOUR_MS])('after the wall clock was set by %i ms', (stepMs) => {
  it('an order has a minute left by the clock that its driver reads', async () => {
    const clockOff = { test: 0 };
    const { world, agent, skills: given } = await components({ actions: ['replace'] }, () => true, { clockOff });
    clockOff.test = stepMs;
    await agent.engine.mend('n2', { action: 'replace', by, force: false });
    await world.clock.until(() => given.orders.length > 0);
    expect(given.orders[0]!.order.expiresAt - (world.clock.wall() + stepMs)).toBeCloseTo(60_000, -3);
  });

  it.each(['the same agent', 'the next agent'])('pause, maintenance and planned stop keep their length for %s', async (who) => {
    const clockOff = { test: 0 };
    const world = new World({ clockOff });
    let agent = await world.healthy();
    agent.engine.pause({ subject: 'n1', forMs: 20_000, by });
    void agent.engine.plannedStop('n3', 20_000, by);
    clockOff.test = stepMs;
    const until = world.clock.wall() + stepMs + 20_000;
    agent.engine.setMode({ subject: 'n2', mode: { kind: 'maintenance', until }, by });
    await world.clock.advance(1000);
    if (who === 'the next agent') agent = agent.restart();
    await world.clock.advance(1000);
    expect(agent.engine.status()).toMatchObject({ pauses: [{ until }], modes: [{ mode: { until } }] });
    for (const subject of ['n1', 'n2']) world.kill(subject);
    await world.clock.advance(17_000);
    expect(world.processes.size).toBe(0);
    await world.clock.advance(4000);
    expect(world.processes.size).toBe(3);
  });

  it('a new incident shows the new time everywhere, and an earlier one keeps its own', async () => {
    const clockOff = { test: 0 };
    const { world, agent } = await healthyWorld({ clockOff });
    const crash = async (subject: string): Promise<Incident> => {
      world.kill(subject);
      await world.clock.advance(5000);
      return agent.engine.incidents().at(-1)!;
    };
    const earlier = await crash('n2');
    clockOff.test = stepMs;
    world.events.length = 0;
    const later = await crash('n3');
    expect(later).toMatchObject({ subject: 'n3', phase: { kind: 'resolved' } });
    const { at, incidents, decisions } = agent.engine.why('n3');
    for (const shown of [later, world.events, { at, incidents }, decisions.at(-1)])
      expectRecent(shown, world.clock.wall() + stepMs);
    expect(stored(world)).toEqual([earlier, later]);
    agent.kill();
    expect((await world.healthy()).engine.incidents()).toEqual([earlier, later]);
  });

  it.each(['the same agent', 'the next agent'])('an open incident keeps its age and its duration with %s', async (who) => {
    const clockOff = { test: 0 };
    const world = new World({ clockOff });
    let agent = await world.healthy();
    agent.engine.reportBackup([{ kind: 'damaged', text: 'a file is damaged' }], () => false);
    clockOff.test = stepMs;
    await world.clock.advance(3000);
    if (who === 'the next agent') {
      agent.kill();
      agent = await world.healthy();
    }
    expectRecent(agent.engine.status().open, world.clock.wall() + stepMs);
    agent.engine.reportBackup([], () => false);
    await world.clock.advance(3000);
    expect(stored(world)).toMatchObject([{ phase: { kind: 'resolved' }, times: { mttr: expect.closeTo(3000, -4) } }]);
    expectRecent(stored(world), world.clock.wall() + stepMs);
  });

  it('conditions, their incidents and their pages show the new time', async () => {
    const clockOff = { test: 0 };
    const pages: HumanPage[] = [];
    const world = new World({
      clockOff,
      hasHealth: true,
      pages: [{ name: 'pager', send: async (page) => void pages.push(page) }],
    });
    const { engine } = await world.healthy();
    await world.clock.advance(5000);
    clockOff.test = stepMs;
    world.majority = 4;
    await world.clock.advance(30_000);
    world.majority = 2;
    await world.clock.advance(30_000);
    expect(pages.map(({ resolved }) => resolved === true)).toEqual([false, true]);
    const ofStore = stored(world).filter(({ subject }) => subject === 'store');
    for (const shown of [pages, ofStore, engine.conditions()]) expectRecent(shown, world.clock.wall() + stepMs);
  });

  it('a declared budget stays spent for the next agent, in a condensed journal too', async () => {
    const clockOff = { test: 0 };
    const policy = () => ({ group: 'web', voters: undefined, budget: { repairs: 1, withinMs: 600_000 } });
    const { world, agent } = await components({ actions: [], policy }, () => true, { clockOff });
    world.kill('n2');
    await world.clock.advance(3000);
    clockOff.test = stepMs;
    await world.clock.advance(1000);
    const next = agent.restart();
    await world.clock.advance(1000);
    world.kill('n2');
    await world.clock.advance(3000);
    expect(next.engine.why('n2').now.join()).toMatch(/down: the budget of 1 repairs in 600 s is spent/);
    const condensed = emptyMemory();
    for (const entry of condense(Journal.peek(world, '/agent')!)) remember(condensed, entry);
    expect(Object.values(condensed.clock.shifts)).toEqual([stepMs]);
  });

  it('the controller waits a minute for a host that has not started yet, no more and no less', async () => {
    const clockOff = { a: 0 };
    const policy = () => ({ group: 'web', voters: undefined, hosts: ['b', 'a'] });
    const world = new World({
      isFleet: true,
      recordsElsewhere: true,
      clockOff,
      skills: skills({ actions: [], checks: ['identity'], policy }),
    });
    world.startAgent('a');
    await world.clock.advance(3000);
    clockOff.a = stepMs;
    await world.clock.advance(50_000);
    expect(world.processes.size).toBe(0);
    await world.clock.advance(15_000);
    expect(world.processes.size).toBe(3);
  });
});

it('a clock that was set back while no agent ran does not lengthen a pause', async () => {
  const clockOff = { test: 0 };
  const { world, agent } = await healthyWorld({ clockOff });
  agent.engine.pause({ forMs: 10_000, by });
  agent.kill();
  world.kill('n2');
  clockOff.test = -HOUR_MS;
  world.startAgent();
  await world.clock.advance(9000);
  expect(world.living('n2')).toBeUndefined();
  await world.clock.advance(4000);
  expect(world.living('n2')).toBeDefined();
});
