import { expect, it } from 'vitest';
import { stageOf } from './support/epoch-script.js';
import { HEARTBEAT_INTERVAL } from './support/sandbox.js';
import { ledEpoch, n1 } from './support/three-voters.js';

const FIRST = stageOf(1, ['raft', 'n1', 'n2', 'n3']);

it('a replica tells its host when there is work', () => {
  const world = ledEpoch({ stage: FIRST });
  const { replica: leader, now } = world.member(n1);
  expect(leader!.hasWork()).toBe(false);
  expect(leader!.nextDeadline()).toBe(now + HEARTBEAT_INTERVAL);

  leader!.propose([new Uint8Array(1)]);
  expect([leader!.hasWork(), leader!.nextDeadline()]).toEqual([true, Number.NEGATIVE_INFINITY]);

  // While it waits for the disk and its followers, no turn is due.
  leader!.effects();
  expect([leader!.hasWork(), leader!.nextDeadline()]).toEqual([true, now + HEARTBEAT_INTERVAL]);
});
