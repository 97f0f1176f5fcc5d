import { Journal } from '@reknit/model';
import { expect, it } from 'vitest';
import { bearKilledAgents } from './support/killed-rejections.js';
import { healthyWorld } from './support/world.js';

bearKilledAgents();

it('an incident whose end the journal has lost is closed by the next agent', async () => {
  const { world, agent } = await healthyWorld();
  world.kill('n1');
  await world.clock.until(() => agent.engine.incidents()[0]?.phase.kind === 'verifying');
  const [first] = agent.engine.incidents();
  agent.kill();
  const journal = Journal.open({ disk: world.disk, clock: world.clock, log: { log: () => undefined } }, '/agent');
  journal.commit({ kind: 'incident', incident: { ...first, id: `${first.id}0` } });
  journal.close();

  const { engine } = agent.restart();
  await world.clock.advance(20_000);
  expect(engine.incidents().map(({ phase }) => phase.kind)).toEqual(['expired', 'resolved']);
});
