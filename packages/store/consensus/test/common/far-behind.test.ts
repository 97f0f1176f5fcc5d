// What a follower lacks is read from the leader's disk. A leader that read it all in one turn would fall silent.
import { expect, it } from 'vitest';
import { protocols } from '../../src/index.js';
import { ledByTimeout } from '../support/three-voters.js';

const LACKING = 30_000;

it.each(Object.values(protocols))(
  'a follower of $name that is far behind gets a part of the log in each turn, and the window still fills',
  (protocol) => {
    const world = ledByTimeout(protocol);
    world.crash('n3');
    world.propose('n1', Array(LACKING).fill('x'));
    world.stabilize();
    world.start('n3');
    world.connect('n1', 'n3');
    const underWay = () => world.link('n1', 'n3').reduce((sum, { entries = [] }) => sum + entries.length, 0);
    const most = { inOneTurn: 0, underWay: 0 };
    do {
      for (let before = underWay(); world.deliver('n3', 'n1'); before = underWay())
        most.inOneTurn = Math.max(most.inOneTurn, underWay() - before);
      most.underWay = Math.max(most.underWay, underWay());
      while (world.store('n3') || world.deliver('n1', 'n3'));
    } while (world.link('n3', 'n1').length > 0);
    expect(world.member('n3').replica.status().commit).toBeGreaterThanOrEqual(LACKING);
    expect(most.inOneTurn).toBeLessThanOrEqual(4 * 2048);
    expect(most.underWay).toBeGreaterThan(4 * 2048);
  },
);
