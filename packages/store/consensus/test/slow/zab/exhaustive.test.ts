// The real replicas, three voters, all interleavings as far as the bounds reach. ZAB_STATES widens them.
import { describe, expect, it } from 'vitest';
import { searchSize } from '../../../../../../tests/support/search-size.js';
import { type Index, type NodeId, type ZabMessage, zab } from '../../../src/index.js';
import type { ZabState } from '../../../src/zab/state.js';
import {
  checkComplete,
  checkLogMatching,
  clearLinks,
  elect,
  LIMIT,
  STEPS_LESS,
  searchOf,
  stateOf,
} from '../../support/exhaustive.js';
import { SafetyViolation } from '../../support/invariants.js';
import type { Sandbox } from '../../support/sandbox.js';
import { campaign, n1, n2, n3, tellRound } from '../../support/three-voters.js';

const { led, rivals, run } = searchOf<ZabMessage>({
  protocol: zab,
  statesMax: searchSize({ short: 5_000, long: 25_000 }),
  variable: 'ZAB_STATES',
  isSpent,
  check,
});

type World = Sandbox<ZabMessage>;

const openOf = stateOf<ZabState>;

/** Whether the message is of an ended session, or is an answer with nothing new. */
function isSpent(world: World, from: NodeId, to: NodeId, message: ZabMessage): boolean {
  const { round, role } = openOf(world, to);
  if (role.kind !== 'leader' || message.round !== round) return false;
  const session = role.sessions.get(from);
  const progress = role.progress.get(from)!;
  switch (message.kind) {
    case 'ack':
      return (
        message.match <= progress.match &&
        message.sequence <= progress.acknowledged &&
        (message.history < round || session?.acknowledged === true)
      );
    case 'ack-epoch':
      return session !== undefined && (session.id !== message.session || session.stage.kind !== 'discovery');
    case 'follower-info':
      return session?.id !== message.session;
    default:
      return false;
  }
}

function check(world: World): void {
  for (const { id } of world.leaders()) checkLeader(world, id);
  checkLogMatching([...world.members.keys()].map((id) => openOf(world, id).log));
  for (const { id, hardState } of world.members.values()) {
    if (hardState.history > hardState.round) throw new SafetyViolation(`${id} takes part in an epoch that it has not accepted`);
  }
}

/**
 * Checks that a leader holds all that earlier epochs decided, and that a replica with a durable currentEpoch also durably holds
 * that epoch's whole initial history.
 */
function checkLeader(world: World, id: NodeId): void {
  const { log, round, role } = openOf(world, id);
  checkComplete(world, id, { log, round });
  if (role.kind !== 'leader') return;
  for (const member of world.members.values()) {
    if (member.hardState.history === round && member.log.roundAt(role.historyEnd) !== log.roundAt(role.historyEnd)) {
      throw new SafetyViolation(`${member.id} has epoch ${round} on its disk without its history`);
    }
  }
}

/** n1, of epoch 1, alone holds 'a' and 'b'; n3 leads epoch 2, has decided 'c' with n2, and begins a session with n1: TRUNC. */
function truncating(): World {
  const world = led('a', 'b');
  world.storeAll(n1);
  clearLinks(world);
  elect(world, n3, n2);
  world.propose(n3, ['c']);
  stabilizeBetween(world, n2, n3);
  world.deliver(n3, n1, world.link(n3, n1).length - 1);
  clearLinks(world);
  world.storeAll(n1);
  world.connect(n3, n1);
  return world;
}

/**
 * n1 led epoch 1 and alone holds 'a' and 'b'; n3 began epoch 2 with less, alone has it as its currentEpoch, and crashed: the longer
 * log is not the later history.
 */
function longerIsNotLater(): World {
  const world = led('a', 'b');
  world.storeAll(n1);
  clearLinks(world);
  campaign(world, n3);
  world.storeAll(n3);
  world.deliver(n3, n2);
  world.storeAll(n2);
  world.deliver(n2, n3);
  world.storeAll(n3);
  world.restart(n3);
  world.restart(n1);
  clearLinks(world);
  return world;
}

/**
 * 'x' of epoch 1 was decided by NEWLEADER of epoch 3, by n2 with n1; n3 holds 'y' of epoch 2, in its place: the higher zxid and the lower
 * currentEpoch.
 */
function higherZxidOlderEpoch(): World {
  const world = led('x');
  world.deliver(n1, n2);
  world.storeAll(n2);
  world.restart(n1);
  clearLinks(world);
  elect(world, n3, n1);
  world.propose(n3, ['y']);
  world.storeAll(n3);
  world.restart(n3);
  clearLinks(world);
  tellRound(world, n2, 2);
  elect(world, n2, n1);
  stabilizeBetween(world, n2, n1);
  tellRound(world, n3, 3);
  world.storeAll(n3);
  clearLinks(world);
  return world;
}

/** n1 leads epoch 1 and has sent a barrier that n2 has answered; n3 leads epoch 2, which is about to begin broadcast. */
function deposed(): World {
  const world = led();
  world.read(n1);
  world.deliver(n1, n2);
  elect(world, n3, n2);
  world.propose(n3, ['x']);
  return world;
}

function stabilizeBetween(world: World, left: NodeId, right: NodeId): void {
  for (let moved = true; moved;) {
    moved = world.deliver(left, right) || world.deliver(right, left);
    world.storeAll(left);
    world.storeAll(right);
  }
}

describe('in all interleavings of three voters', () => {
  it('two rivals, a third promise and a crash: one leader an epoch', LIMIT, () => {
    expect(run(rivals(), { crashes: 1, campaigns: 1 }, [n1]).depth).toBeGreaterThanOrEqual(5 - STEPS_LESS);
  });

  it('a leader with two proposals, a rival and a crash: what is decided stays', LIMIT, () => {
    const world = led('a', 'b');
    expect(run(world, { campaigns: 1, crashes: 1 }, [n2]).depth).toBeGreaterThanOrEqual(4 - STEPS_LESS);
  });

  it('a synchronisation that cuts, a rival and a crash: the epoch is never durable before the log', LIMIT, () => {
    const world = truncating();
    expect(world.leaders().map(({ id }) => id)).toEqual([n3]);
    expect(world.invariants.highestDecided).toBe(2);
    expect(run(world, { campaigns: 1, crashes: 1 }, [n2]).depth).toBeGreaterThanOrEqual(4 - STEPS_LESS);
  });

  it('a longer log of an older epoch and a shorter one of a later: only one of them goes on', LIMIT, () => {
    const world = longerIsNotLater();
    expect([n1, n3].map((id) => [world.member(id).hardState.history, world.member(id).log.lastIndex])).toEqual([
      [1, 3],
      [2, 1],
    ]);
    expect(run(world, { campaigns: 2, proposals: 1 }, [n1, n3]).depth).toBeGreaterThanOrEqual(4 - STEPS_LESS);
  });

  it('a higher zxid of an older epoch: what NEWLEADER has decided stays', LIMIT, () => {
    const world = higherZxidOlderEpoch();
    expect(world.invariants.highestDecided).toBe(2);
    expect([n1, n3].map((id) => [world.member(id).hardState.history, world.member(id).log.roundAt(2 as Index)])).toEqual([
      [3, 1],
      [2, 2],
    ]);
    expect(run(world, { campaigns: 1, crashes: 1 }, [n1, n3]).depth).toBeGreaterThanOrEqual(6 - STEPS_LESS);
  });

  it('reads at a deposed and at a new leader: none is stale', LIMIT, () => {
    const world = deposed();
    expect(world.leaders().map(({ id }) => id)).toEqual([n1, n3]);
    expect(run(world, { reads: 2 }, []).depth).toBeGreaterThanOrEqual(4 - STEPS_LESS);
  });
});
