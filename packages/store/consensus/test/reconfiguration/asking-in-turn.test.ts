import { expect, it } from 'vitest';
import { HEARTBEAT_INTERVAL } from '../support/sandbox.js';
import { ledEpoch } from '../support/three-voters.js';

it('a member that hears nobody and has a damaged entry asks each of the others both of its questions', () => {
  const world = ledEpoch();
  world.propose('n1', ['x']);
  world.deliver('n1', 'n3');
  world.store('n3');
  world.crash('n3');
  world.stabilize();
  world.start('n3');
  world.member('n3').log.whole.rotten.add(2);
  world.tick('n1', HEARTBEAT_INTERVAL);
  while (world.deliver('n1', 'n3'));
  for (let beat = 0; beat < 20; beat++) world.tick('n3', HEARTBEAT_INTERVAL);
  for (const peer of ['n1', 'n2']) world.link('n3', peer).length = 0;
  for (let beat = 0; beat < 4; beat++) world.tick('n3', HEARTBEAT_INTERVAL);
  for (const peer of ['n1', 'n2'])
    expect(world.link('n3', peer).map(({ message }) => message.kind)).toEqual(expect.arrayContaining(['fetch', 'mend']));
});
