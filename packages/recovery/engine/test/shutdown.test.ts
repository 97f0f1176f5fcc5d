// A stop of everything: its order, and that no exit during it counts as a crash.

import { type Stoppable, stopDependantsFirst } from '@reknit/engine';
import { expect, it } from 'vitest';
import { type Components, components } from './support/components.js';
import { skills } from './support/skills.js';
import { World } from './support/world.js';

/** n3 needs n2, which needs n1. */
const NEEDS: Readonly<Record<string, readonly string[]>> = { n1: [], n2: ['group of n1'], n3: ['n2'] };

const chain = (): Promise<Components> =>
  components(
    { actions: [], policy: (subject) => ({ group: `group of ${subject}`, voters: undefined, dependsOn: NEEDS[subject]! }) },
    () => true,
    { recordsElsewhere: true },
  );

/** Only a process that was asked to end leaves an exit mark. */
const askedToEnd = (world: World): readonly string[] => [...world.exitMarks.keys()];

it('dependants are stopped first, however often the stop is asked for', async () => {
  const { world, agent } = await chain();
  const stops = [agent.engine.stopAll('one'), agent.engine.stopAll('another')];
  await world.clock.advance(1000);
  expect(askedToEnd(world)).toEqual(['n3', 'n2', 'n1']);
  for (const outcomes of await Promise.all(stops)) expect(new Set(outcomes.values())).toEqual(new Set(['terminated']));
});

it('a subject that exits while it waits for its turn is neither restarted nor reported', async () => {
  const { world, agent } = await chain();
  void agent.engine.stopAll('the test');
  world.kill('n2');
  await world.clock.advance(60_000);
  expect(askedToEnd(world)).toEqual(['n3', 'n1']);
  expect([world.starts.length, agent.engine.incidents()]).toEqual([3, []]);
});

it('an agent that takes over a stop starts nothing and keeps the order', async () => {
  const { world, agent } = await chain();
  agent.kill();
  world.kill('n3');
  world.startConditions = { stoppingFor: 'the test' };
  const { engine } = world.startAgent();
  await world.clock.advance(10_000);
  void engine.stopAll('the test');
  await world.clock.advance(1000);
  expect(askedToEnd(world)).toEqual(['n2', 'n1']);
  expect([world.starts.length, engine.incidents()]).toEqual([3, []]);
});

it('after a signal to the whole group only those get a second one that outlast the grace', async () => {
  const { world, agent } = await chain();
  agent.kill();
  world.startConditions = { afterGroupStop: true, stoppingFor: 'the test' };
  const { engine } = world.startAgent();
  await world.clock.advance(1000);
  void engine.stopAll('the test');
  await world.clock.advance(5000);
  for (const subject of ['n2', 'n3']) world.kill(subject);
  await world.clock.advance(10_000);
  expect(askedToEnd(world)).toEqual(['n1']);
});

it.each([
  [true, 0],
  [false, 1],
])('with afterGroupStop %s a process that is found dead makes %i incidents', async (afterGroupStop, incidents) => {
  const { world, agent } = await chain();
  agent.kill();
  world.kill('n3');
  world.startConditions = { afterGroupStop };
  expect((await world.healthy()).engine.incidents()).toHaveLength(incidents);
});

it('members of the store stop last, and neither a circle nor a failed stop holds anything back', async () => {
  const all: readonly Stoppable[] = [
    { subject: 'n1', group: 'store', dependsOn: [], isMember: true },
    { subject: 'a-1', group: 'a', dependsOn: ['b'] },
    { subject: 'b-1', group: 'b', dependsOn: ['a'] },
  ];
  const order: string[] = [];
  const stopped = stopDependantsFirst(all, async ({ subject }) => {
    order.push(subject);
    if (subject === 'b-1') throw new Error('not permitted');
  });
  await expect(stopped).rejects.toThrow('not permitted');
  expect(order).toEqual(['b-1', 'a-1', 'n1']);
});

it('an instance that must not run twice is fenced when its host is cut off during a slow stop', async () => {
  const policy = () => ({ group: 'web', voters: undefined, hosts: ['a', 'b'] });
  const world = new World({ isFleet: true, recordsElsewhere: true, skills: skills({ actions: [], policy }) });
  const agent = world.startAgent('a');
  await world.clock.until(() => agent.stateOf('n1') === 'living');
  const process = world.living('n1')!;
  process.unkillable = true;
  void agent.engine.stopAll('the test');
  await world.clock.advance(100);
  process.unkillable = false;
  world.cutOff.add('a');
  await world.clock.until(() => world.living('n1') === undefined);
  expect(world.fenced).toMatchObject([{ subject: 'n1' }]);
});

it('an exit whose notice comes after the end of the agent is no crash for the next one', async () => {
  const { world, agent } = await chain();
  void agent.engine.stopAll('the test');
  for (const subject of ['n1', 'n2', 'n3']) world.kill(subject);
  void agent.engine.stop();
  const { engine } = agent.restart();
  await world.clock.advance(10_000);
  expect([world.starts.length, engine.incidents()]).toEqual([6, []]);
});
