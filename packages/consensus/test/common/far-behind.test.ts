// What a follower lacks is read from the leader's disk. A leader that read it all in one turn would fall silent.
import { expect, it } from 'vitest';
import { protocols } from '../../src/index.js';
import { Sandbox } from '../support/sandbox.js';
import { stabilize } from '../support/script.js';

const LACKING = 12_000;

it.each(Object.values(protocols))('a follower of $name that is far behind gets a part of the log at a time', (protocol) => {
  const world = new Sandbox({ protocol, voters: ['n1', 'n2', 'n3'] });
  world.tick('n1', 2500);
  stabilize(world);
  world.crash('n3');
  world.propose('n1', Array(LACKING).fill('x'));
  stabilize(world);
  world.start('n3');
  world.connect('n1', 'n3');
  let mostUnderWay = 0;
  do {
    while (world.deliver('n3', 'n1'));
    const underWay = world.link('n1', 'n3').reduce((sum, { entries = [] }) => sum + entries.length, 0);
    mostUnderWay = Math.max(mostUnderWay, underWay);
    while (world.deliver('n1', 'n3') || world.store('n3'));
  } while (world.link('n3', 'n1').length > 0);
  expect(world.member('n3').replica.status().commit).toBeGreaterThanOrEqual(LACKING);
  expect(mostUnderWay).toBeGreaterThan(2048);
  expect(mostUnderWay).toBeLessThanOrEqual(4 * 2048);
});
