// A snapshot that was asked for in one epoch may be in place only in the next: what it holds is not handed out again, and of whoever
// decided it in that epoch the new member has never heard.
import { expect, it } from 'vitest';
import { type Index, type NodeId, noIndex, type Round } from '../../src/index.js';
import { EpochSandbox } from '../support/epoch-sandbox.js';
import { stageOf } from '../support/epoch-script.js';
import { ELECTION_TIMEOUT, HEARTBEAT_INTERVAL } from '../support/sandbox.js';
import { ledEpoch, n1, n2, n3 } from '../support/three-voters.js';

const [n4, n5] = ['n4', 'n5'] as [NodeId, NodeId];
const FIRST = stageOf(1, ['raft', n1, n2, n3]);

it('a state of the stage before is taken for what it is: the state machine goes on behind it', () => {
  const world = ledEpoch({ stage: FIRST });
  world.propose(n1, ['a', 'b', 'c']);
  world.stabilize();
  world.stopUnprepared(n1, stageOf(2, ['zab', n1, n2, n3]));
  world.stabilize();
  const { log } = world.member(n3);
  expect(log.stage.epoch).toBe(2);
  const restarted = world.newReplica(n3);
  const index = 3 as Index;
  const round = log.roundAt(index) as Round;
  restarted.step({ kind: 'installed', index, round, stage: FIRST, start: noIndex, heard: round });
  expect(restarted.effects().commit.map((entry) => entry.index)).toEqual([4, 5]);
});

it('who takes over the state of a later stage follows no leader that was deposed in it', () => {
  const everybody = [n1, n2, n3, n4, n5];
  const world = ledEpoch({ stage: stageOf(1, ['raft', ...everybody]) });
  world.crash(n5);
  // Entries lead from one epoch to the next, and only the state beyond.
  for (const epoch of [2, 3]) {
    world.stopUnprepared(n1, stageOf(epoch, ['raft', ...everybody, 'preferred', n1]));
    world.stabilize();
  }
  const majority = [n2, n3, n4];
  for (const id of majority) world.lost(id, n1);
  world.tick(n2, 2 * ELECTION_TIMEOUT);
  world.stabilize({ among: majority });
  world.propose(n2, ['a', 'b', 'c']);
  world.stabilize({ among: majority });
  world.flush(n2);
  world.compact(n2);
  world.start(n5);
  for (const _ of majority) {
    world.tick(n5, 2 * ELECTION_TIMEOUT);
    world.stabilize({ among: [...majority, n5] });
  }
  world.install(n5);
  expect(world.member(n5).replica!.status()).toMatchObject({ epoch: 3, round: 2 });
  world.tick(n1, HEARTBEAT_INTERVAL);
  expect(world.member(n1).replica!.status()).toMatchObject({ role: 'leader', round: 1 });
  while (world.deliver(n1, n5));
  while (world.deliver(n5, n1));
  expect(world.member(n1).replica!.status()).toMatchObject({ role: 'follower', round: 2 });
});

it.each([
  ['of a later stage', stageOf(3, ['raft', n1, n2, n3]), 6],
  ['of its own stage', FIRST, 0],
])('a state %s tells of the round that decided it, which may be later than its last entry’s', (_, stage, start) => {
  const world = new EpochSandbox({ stage: FIRST });
  const { log, replica } = world.member(n3);
  const index = (start + 4) as Index;
  const round = 1 as Round;
  log.install(index, round, stage, start as Index);
  replica!.step({ kind: 'installed', index, round, stage, start: start as Index, heard: 3 as Round });
  expect(replica!.status()).toMatchObject({ epoch: stage.epoch, round: 3 });
});
