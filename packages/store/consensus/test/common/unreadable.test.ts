// A damaged entry in a leader's log is never skipped or treated as missing. The leader resigns in favour of one that can read it.
import { describe, expect, it } from 'vitest';
import { type Index, type NodeId, type Protocol, protocols } from '../../src/index.js';
import { ELECTION_TIMEOUT, type Sandbox } from '../support/sandbox.js';
import { ledByTimeout, n1, n2, n3 } from '../support/three-voters.js';

const TICK_MS = 20;
const ROUNDS_MAX = 1000;

/** n1 leads, all is decided with the third member, and `absent` has missed it. */
function ledWithout(protocol: Protocol<unknown>, absent: NodeId): Sandbox<unknown> {
  const world = ledByTimeout(protocol);
  expect(world.leaders().map(({ id }) => id)).toEqual([n1]);
  world.crash(absent);
  for (const word of ['a', 'b', 'c', 'd']) {
    world.propose(n1, [word]);
    world.stabilize();
  }
  return world;
}

/** From now on no read of this member's disk gets beyond the entry before `index`. */
function rot(world: Sandbox<unknown>, id: NodeId, index: Index): void {
  const { log } = world.member(id);
  const read = log.read.bind(log);
  log.read = (from, to, bytesMax) => read(from, to, bytesMax).filter((entry) => from <= entry.index && entry.index < index);
}

function goOnUntil(world: Sandbox<unknown>, done: () => boolean): void {
  for (let round = 0; !done(); round++) {
    expect(round).toBeLessThan(ROUNDS_MAX);
    for (const id of world.members.keys()) world.tick(id, TICK_MS);
    world.stabilize();
    for (const id of world.members.keys()) world.install(id);
  }
}

describe.each<Protocol<unknown>>(Object.values(protocols))(
  'a leader of $name that cannot read what another needs',
  (protocol) => {
    it('leaves the lead to one who can, and the other gets it', () => {
      const world = ledWithout(protocol, n3);
      const last = world.member(n1).replica!.status().last;
      rot(world, n1, (last - 1) as Index);
      world.start(n3);
      for (const id of [n1, n2]) world.connect(id, n3);
      goOnUntil(world, () => world.member(n3).delivered >= last);
      expect(world.leaders().map(({ id }) => id)).toEqual([n2]);
    });

    it('leaves it to them even if it holds more than they do, and its successor cannot win', () => {
      const world = ledWithout(protocol, n2);
      const decided = world.member(n1).replica!.status().commit;
      world.crash(n3);
      world.propose(n1, ['only n1 has it']);
      world.stabilize();
      world.crash(n1);
      for (const id of [n1, n2, n3]) world.start(id);
      world.member(n1).log.rotten.add((decided - 1) as Index);
      world.tick(n1, 2 * ELECTION_TIMEOUT);
      goOnUntil(world, () => world.member(n2).delivered >= decided);
    });

    it('leads again where nobody else can', () => {
      const world = ledWithout(protocol, n2);
      const { commit } = world.member(n1).replica!.status();
      world.crash(n3);
      world.member(n1).log.rotten.add((commit - 1) as Index);
      world.start(n2);
      world.connect(n1, n2);
      goOnUntil(world, () => world.member(n1).replica!.status().resigned !== undefined);
      // Its state still has what its log has lost.
      world.compact(n1, commit);
      goOnUntil(world, () => world.member(n2).delivered >= commit);
    });
  },
);
