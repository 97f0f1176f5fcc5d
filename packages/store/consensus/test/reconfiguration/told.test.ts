// Knowing is holding: what a member that is merely told of the end of its epoch does, and does not.
import { describe, expect, it } from 'vitest';
import type { ControlMessage, Entry, EpochEnd, NodeId } from '../../src/index.js';
import type { Envelope, EpochSandbox } from '../support/epoch-sandbox.js';
import { joinStage, stageOf } from '../support/epoch-script.js';
import { HEARTBEAT_INTERVAL } from '../support/sandbox.js';
import { ledEpoch, n1, n2, n3 } from '../support/three-voters.js';

const NEXT = stageOf(2, ['zab', n1, n2, n3]);

/** n1 has decided x and the stop-sign with n2's copies. It has said so to both, and n2 and n3 have heard nothing since. */
function decidedByOne(): EpochSandbox {
  const world = ledEpoch({ stage: stageOf(1, ['paxos', n1, n2, n3]) });
  world.propose(n1, ['x']);
  world.stopUnprepared(n1, NEXT);
  world.link(n1, n3).length = 0;
  while (world.member(n1).replica!.status().handOver.kind !== 'ended') {
    world.store(n1);
    world.roundTrip(n1, n2);
  }
  expect(world.member(n3).replica!.status()).toMatchObject({ epoch: 1, commit: 1, last: 1 });
  return world;
}

function deliverStopped(world: EpochSandbox, to: NodeId): void {
  const isNews = (envelope: Envelope): boolean => envelope.kind === 'control' && envelope.message.kind === 'stopped';
  expect(world.deliver(n1, to, world.link(n1, to).findIndex(isNews))).toBe(true);
}

const handOver = (world: EpochSandbox, id: NodeId): string => world.member(id).replica!.status().handOver.kind;

const said = (world: EpochSandbox, from: NodeId, to: NodeId): readonly ControlMessage[] =>
  world.link(from, to).flatMap((envelope) => (envelope.kind === 'control' ? [envelope.message] : []));

function tell(world: EpochSandbox, to: NodeId, message: ControlMessage): void {
  world.step(to, { kind: 'control', from: n1, message });
}

function ofTheEnd(world: EpochSandbox): { readonly end: EpochEnd; readonly entries: readonly Entry[] } {
  const entries = [...world.invariants.decided.values()].map(({ entry }) => entry);
  return { end: { epoch: 1 as never, index: entries.at(-1)!.index, next: NEXT }, entries };
}

describe('whoever is told that the stage has ended', () => {
  it('goes on in it when the only one that knew is gone: the majority that is left decides the same end again', () => {
    const world = decidedByOne();
    for (const id of [n2, n3]) deliverStopped(world, id);
    world.crash(n1);
    for (const id of [n2, n3]) {
      expect(handOver(world, id)).toBe('catching-up');
      world.lost(id, n1);
    }
    for (let beat = 0; beat < 100 && world.leaders().every(({ log }) => log.stage.epoch === 1); beat++) {
      for (const id of [n2, n3]) world.tick(id, 50);
      world.stabilize();
    }
    expect(world.leaders().map(({ log }) => log.stage)).toEqual([NEXT]);
  });

  it('ends it once it has been told everything in order, and not before', () => {
    const world = decidedByOne();
    const { end, entries } = ofTheEnd(world);
    const [, x, stopSign] = entries as [Entry, Entry, Entry];
    tell(world, n3, { kind: 'decided', end, entries: [stopSign] });
    tell(world, n3, { kind: 'decided', end, entries: [x] });
    tell(world, n3, { kind: 'decided', end, entries: [x] });
    expect(handOver(world, n3)).toBe('catching-up');
    tell(world, n3, { kind: 'decided', end, entries: [x, stopSign] });
    expect(handOver(world, n3)).toBe('ended');
  });

  it('tells others what it fetched only once its own log shows it', () => {
    const world = decidedByOne();
    const { end, entries } = ofTheEnd(world);
    tell(world, n3, { kind: 'decided', end, entries: entries.slice(1) });
    expect(handOver(world, n3)).toBe('ended');
    world.link(n3, n1).length = 0;
    const fetch: ControlMessage = { kind: 'fetch', epoch: end.epoch, from: entries[1]!.index };
    tell(world, n3, fetch);
    expect(said(world, n3, n1)).toEqual([{ kind: 'stopped', end }]);
    // It stores what it fetched, and `Started`.
    world.storeAll(n3);
    world.link(n3, n1).length = 0;
    tell(world, n3, fetch);
    expect(said(world, n3, n1)).toMatchObject([{ kind: 'decided', end, entries: [{ index: 2 }, { index: 3 }] }]);
  });
});

it('a member applies the entries that it has fetched, and not those in its log that they replace', () => {
  const world = ledEpoch();
  world.propose(n1, ['lost', 'lost too', 'lost as well']);
  world.storeAll(n1);
  for (const id of [n2, n3]) world.link(n1, id).length = 0;
  world.crash(n1);
  for (let beat = 0; beat < 100 && world.leaders().length === 0; beat++) {
    for (const id of [n2, n3]) world.tick(id, HEARTBEAT_INTERVAL);
    world.stabilize();
  }
  world.stopUnprepared(world.leaders()[0]!.id, NEXT);
  world.stabilize();
  world.start(n1);
  const end = { epoch: 1 as never, index: world.invariants.ends.get(1 as never)!, next: NEXT };
  const entries = ofTheEnd(world).entries.slice(0, end.index);
  expect(world.member(n1).log.roundAt(end.index)).toBeLessThan(entries.at(-1)!.round);
  world.step(n1, { kind: 'control', from: n2, message: { kind: 'decided', end, entries } });
  expect(handOver(world, n1)).toBe('ended');
  // The sandbox compares each entry that is applied with the decided one.
  world.storeAll(n1);
  expect(world.member(n1).delivered).toBe(end.index);
});

it('a learner that has missed the hand-over asks for it, although it still knows a leader', () => {
  const [world, learner] = [ledEpoch(), 'n4' as NodeId];
  joinStage(world, learner, n1);
  world.tick(n1, HEARTBEAT_INTERVAL);
  world.stabilize();
  // The sandbox drops what is sent to a member without a replica.
  const { replica } = world.member(learner);
  world.member(learner).replica = undefined;
  world.stopUnprepared(n1, NEXT);
  world.stabilize();
  world.member(learner).replica = replica;
  expect(replica!.status()).toMatchObject({ epoch: 1, leader: n1 });
  expect(world.member(n1).log.stage).toEqual(NEXT);
  for (let beat = 0; beat < 100; beat++) {
    world.tick(learner, HEARTBEAT_INTERVAL);
    world.stabilize();
  }
  expect(handOver(world, learner)).toBe('retired');
});

describe('whoever is told of an end that only another history has, after disks went back,', () => {
  const foreignEnd = (index: number) =>
    ({ epoch: 1, index, next: { ...stageOf(2, ['raft', n1, n3]), plan: 'foreign' } }) as EpochEnd;

  it('goes on in its epoch when it decides an ordinary entry at that index', () => {
    const world = ledEpoch();
    tell(world, n3, { kind: 'stopped', end: foreignEnd(2) });
    expect(handOver(world, n3)).toBe('catching-up');
    for (const payload of ['x', 'y']) {
      world.propose(n1, [payload]);
      world.stabilize();
    }
    expect(world.member(n3).replica!.status()).toMatchObject({ epoch: 1, commit: 3, handOver: { kind: 'running' } });
  });

  it('drops what it has fetched of that history when it hears of the end of its own', () => {
    const world = decidedByOne();
    const { end, entries } = ofTheEnd(world);
    tell(world, n3, { kind: 'decided', end: foreignEnd(4), entries: [{ ...entries[1]!, payload: Uint8Array.of(1) }] });
    tell(world, n3, { kind: 'decided', end, entries: entries.slice(1) });
    expect(world.member(n3).replica!.status().handOver).toMatchObject({ kind: 'ended', end });
  });
});
