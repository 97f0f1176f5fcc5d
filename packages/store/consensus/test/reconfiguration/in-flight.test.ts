// Rule 6: what was accepted in an epoch and has not been handed out by its end was certainly not applied.
import { utf8Decode } from '@reknit/base';
import { describe, expect, it } from 'vitest';
import type { Epoch } from '../../src/index.js';
import type { EpochSandbox } from '../support/epoch-sandbox.js';
import { stageOf } from '../support/epoch-script.js';
import { ledEpoch, n1, n2, n3 } from '../support/three-voters.js';

const payloads = (world: EpochSandbox): readonly string[] =>
  [...world.invariants.decided.values()]
    .filter(({ entry }) => entry.kind === 'normal')
    .map(({ entry }) => utf8Decode(entry.payload));

describe('a proposal that was under way when its stage ended', () => {
  it('is told to be void, after all that the stage decided, and can be proposed again', () => {
    const world = ledEpoch();
    const lost = world.propose(n1, ['lost']);
    for (const other of [n2, n3]) world.link(n1, other).length = 0;
    // n1 is cut off, another leads, and ends the epoch.
    world.lost(n2, n1);
    world.lost(n3, n1);
    world.store(n1);
    for (let step = 0; step < 20; step++) {
      world.deliver(n2, n3);
      world.deliver(n3, n2);
      for (const id of [n2, n3]) world.store(id);
    }
    world.link(n2, n1).length = 0;
    expect(world.stopUnprepared(n2, stageOf(2, ['zab', n1, n2, n3, 'preferred', n1]))).toMatchObject({ accepted: true });
    world.stabilize();
    expect(world.member(n1).ended).toEqual([1]);
    expect(lost).toMatchObject({ accepted: true, first: 2 });
    expect(payloads(world)).toEqual([]);
    expect(world.leaders().map(({ id, log }) => [id, log.stage.epoch])).toEqual([[n1, 2 as Epoch]]);
    expect(world.propose(n1, ['again'])).toMatchObject({ accepted: true });
    world.stabilize();
    expect(payloads(world)).toEqual(['again']);
  });
});

describe('a proposal between two stages', () => {
  it('is refused: nobody leads', () => {
    const world = ledEpoch();
    world.stopUnprepared(n1, stageOf(2, ['raft', n1, n2, n3]));
    expect(world.propose(n1, ['x'])).toEqual({ accepted: false, reason: 'stopped', leader: n1 });
    while (world.member(n1).replica!.status().handOver.kind !== 'ended') {
      world.roundTrip(n1, n2);
      world.store(n1);
    }
    expect(world.propose(n1, ['x'])).toEqual({ accepted: false, reason: 'stopped', leader: undefined });
  });
});
