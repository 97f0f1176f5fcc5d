// The log takes a large write in several units, and a crash may fall between two of them: the epoch then goes on with what is there.
import { utf8Decode } from '@reknit/base';
import { expect, it } from 'vitest';
import type { Index, NodeId } from '../../src/index.js';
import type { EpochSandbox } from '../support/epoch-sandbox.js';
import { stageOf } from '../support/epoch-script.js';
import { HEARTBEAT_INTERVAL } from '../support/sandbox.js';
import { ledEpoch, n1, n2, n3 } from '../support/three-voters.js';
import { writeTorn } from '../support/torn.js';

const STEPS_MAX = 1000;

/** Time passes for these two, and what is between them moves, until it holds. */
function until(world: EpochSandbox, pair: readonly [NodeId, NodeId], holds: () => boolean): void {
  const moves = [...pair, ...pair].map((from, at) => () => (at < 2 ? world.store(from) : world.deliver(from, pair[3 - at]!)));
  for (let step = 0; step < STEPS_MAX; step++) {
    for (const move of moves) if (holds() || (move() && holds())) return;
    for (const id of pair) world.tick(id, HEARTBEAT_INTERVAL);
  }
  throw new Error('it never holds');
}

const leads = (world: EpochSandbox, id: NodeId): boolean => world.member(id).replica!.status().role === 'leader';
const knowsEnd = (world: EpochSandbox, id: NodeId): boolean => world.member(id).replica!.status().handOver.kind === 'ended';

it('a value that was decided stays so, though a member has written only a part of what others told it of the end', () => {
  const world = ledEpoch({ stage: stageOf(1, ['paxos', n1, n2, n3]) });
  // n1 alone accepts x, and n3 alone accepts y in its place, at a later ballot of n2.
  world.propose(n1, ['x']);
  world.store(n1);
  world.crash(n1);
  until(world, [n2, n3], () => leads(world, n2));
  world.propose(n2, ['y']);
  while (world.deliver(n2, n3) || world.store(n3)) {
    // until n3 has it
  }
  world.crash(n3);
  // At a still later one n1 and n2 decide x, and the end of the epoch. n2 hears of that only once it is over.
  for (const id of [n1, n2]) world.restart(id);
  until(world, [n1, n2], () => leads(world, n1));
  world.stopUnprepared(n1, stageOf(2, ['paxos', n1, n2, n3]));
  until(world, [n1, n2], () => knowsEnd(world, n1));
  world.loseLink(n1, n2);
  until(world, [n1, n2], () => knowsEnd(world, n2));
  // Of what it was told, n2 writes x and no more. Without n1 the others go on in the epoch, and find out again how it ended.
  const { log, pending } = world.member(n2);
  const fetched = pending.flatMap((writing) => (writing.kind === 'store' ? [writing.effect] : []));
  expect(fetched.map(({ entries }) => entries.map(({ index }) => index))).toEqual([[2, 3]]);
  writeTorn(log, fetched[0]!, 1);
  world.crash(n1);
  for (const id of [n2, n3]) world.restart(id);
  until(world, [n2, n3], () => knowsEnd(world, n3));
  expect(utf8Decode(world.member(n3).log.read(2 as Index, 2 as Index, 1)[0]!.payload)).toBe('x');
});
