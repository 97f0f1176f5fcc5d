// The real replicas, three voters, all interleavings as far as the bounds reach. PAXOS_STATES widens them.
//
// The sandbox judges what is decided by durable copies of (index, round), at whatever ballots they were accepted: that pair names
// a value for ever. What is particular to Paxos is judged here: ballots, promises, and that what is decided outlives both.
import { describe, expect, it } from 'vitest';
import { searchSize } from '../../../../../../tests/support/search-size.js';
import { type Index, type NodeId, type PaxosMessage, paxos } from '../../../src/index.js';
import type { PaxosState } from '../../../src/paxos/state.js';
import { checkComplete, clearLinks, deliverNewest, LIMIT, STEPS_LESS, searchOf, stateOf } from '../../support/exhaustive.js';
import { SafetyViolation } from '../../support/invariants.js';
import type { Sandbox } from '../../support/sandbox.js';
import { campaign, n1, n2, n3 } from '../../support/three-voters.js';

const { led, rivals, run } = searchOf<PaxosMessage>({
  protocol: paxos,
  statesMax: searchSize({ short: 4_000, long: 15_000 }),
  variable: 'PAXOS_STATES',
  isSpent,
  check,
});

type World = Sandbox<PaxosMessage>;

const openOf = stateOf<PaxosState>;

/** Whether the message is an answer with nothing new. */
function isSpent(world: World, from: NodeId, to: NodeId, message: PaxosMessage): boolean {
  const { round, role } = openOf(world, to);
  if (message.round !== round) return false;
  if (message.kind === 'promise') return role.kind !== 'candidate' || role.hearings.get(from)!.complete;
  if (message.kind !== 'accepted' || role.kind !== 'leader') return false;
  const progress = role.progress.get(from)!;
  const newBeyond = message.beyond.length > 0 && !role.beyond.has(from);
  const follows = message.history === round && !role.followedBy.has(from);
  return (
    message.match <= progress.match &&
    message.sequence <= progress.acknowledged &&
    progress.flow.kind === 'replicate' &&
    !newBeyond &&
    !follows
  );
}

function check(world: World): void {
  for (const { id } of world.leaders()) checkComplete(world, id, openOf(world, id));
  checkBallots(world);
  checkPromises(world);
}

/** A ballot proposes one value for a slot; and at every ballot after the one that decided a slot, that value. */
function checkBallots(world: World): void {
  const { decided, decidedIn } = world.invariants;
  const proposed = new Map<string, number>();
  for (const id of world.members.keys()) {
    const { log } = openOf(world, id);
    for (let index = (log.base.index + 1) as Index; index <= log.last; index++) {
      const ballot = log.ballotAt(index);
      const value = log.roundAt(index);
      if (ballot === undefined || value === undefined) continue;
      const key = `${index} at ballot ${ballot}`;
      if ((proposed.get(key) ?? value) !== value) throw new SafetyViolation(`two values were proposed for ${key}`);
      proposed.set(key, value);
      const decision = decided.get(index);
      if (decision !== undefined && ballot >= decidedIn.get(index)! && decision.round !== value) {
        throw new SafetyViolation(`${id} accepted another value for ${key} than was decided before`);
      }
    }
  }
}

/** Checks that an acceptor takes nothing below its promise: a promise in flight reports all that its sender holds from before. */
function checkPromises(world: World): void {
  for (const [key, link] of world.links) {
    const { log } = openOf(world, key.split('>')[0] as NodeId);
    for (const message of link) {
      if (message.kind !== 'promise') continue;
      const end = message.more ? message.entries.at(-1)!.index : log.last;
      const told = new Map(message.entries.map((slot) => [slot.index, slot.ballot]));
      for (let index = (message.after + 1) as Index; index <= end; index++) {
        const ballot = log.ballotAt(index);
        if (ballot !== undefined && ballot < message.round && told.get(index) !== ballot) {
          throw new SafetyViolation(`slot ${index} was accepted at ${ballot} after ballot ${message.round} was promised`);
        }
      }
    }
  }
}

/** Elects it with the promise of one other voter, and leaves all other messages in flight. */
function elect(world: World, id: NodeId, voter: NodeId): void {
  campaign(world, id);
  world.storeAll(id);
  deliverNewest(world, id, voter);
  deliverNewest(world, voter, id);
}

/**
 * Slot 2 holds a, of ballot 1, at n3, and b, of ballot 2, at n2; n1 has lost its copy of a. It leads ballot 4 by n3's promise, and
 * proposes a anew. Should n2 lead next, by n3's promise again, a may be decided, at ballot 4, or not: n3's old copy proves nothing.
 */
function oldValueAgain(): World {
  const world = led('a');
  deliverNewest(world, n1, n3);
  world.restart(n1, 'links-remain');
  clearLinks(world);
  elect(world, n2, n1);
  clearLinks(world);
  world.propose(n2, ['b']);
  world.storeAll(n2);
  clearLinks(world);
  elect(world, n1, n3);
  clearLinks(world);
  world.connect(n1, n3);
  return world;
}

/** n1 has sent slots 2 and 3, one by one, and n2 only has the later one. */
function hole(): World {
  const world = led('a');
  clearLinks(world);
  world.propose(n1, ['b']);
  world.deliver(n1, n2);
  world.storeAll(n2);
  return world;
}

/** n1 leads ballot 1 and has sent a barrier that n2 has answered; n3 leads ballot 3, and is about to decide a slot. */
function deposed(): World {
  const world = led();
  world.read(n1);
  world.deliver(n1, n2);
  elect(world, n3, n2);
  world.propose(n3, ['c']);
  deliverNewest(world, n3, n2);
  world.storeAll(n3);
  return world;
}

/** n1 has decided slot 2 with n2, and told a client; n3 leads next, by n2's promise, and has yet to decide it anew. */
function inherited(): World {
  const world = led('a');
  world.storeAll(n1);
  deliverNewest(world, n1, n2);
  deliverNewest(world, n2, n1);
  clearLinks(world);
  elect(world, n3, n2);
  return world;
}

describe('in all interleavings of three voters', () => {
  it('two proposers, a third voter and a crash: no promise is broken', LIMIT, () => {
    expect(run(rivals(), { crashes: 1, campaigns: 1 }, [n1]).depth).toBeGreaterThanOrEqual(5 - STEPS_LESS);
  });

  it('a leader with two proposals, a rival and a crash: what is decided stays at every later ballot', LIMIT, () => {
    const world = led('a', 'b');
    expect(run(world, { campaigns: 1, crashes: 1 }, [n2]).depth).toBeGreaterThanOrEqual(4 - STEPS_LESS);
  });

  it('a hole, a crash and a rival: a slot is decided where it is, and the hole once, by a value or a no-op', LIMIT, () => {
    expect(run(hole(), { campaigns: 1, crashes: 1 }, [n3]).depth).toBeGreaterThanOrEqual(4 - STEPS_LESS);
  });

  it('copies of one value at two ballots are no decision', LIMIT, () => {
    const world = oldValueAgain();
    expect(world.leaders().map(({ id }) => id)).toEqual([n1, n2]);
    expect(run(world, { campaigns: 1 }, [n2], ['n1>n2', 'n2>n1']).depth).toBeGreaterThanOrEqual(9 - STEPS_LESS);
  });

  it('reads at a deposed and at a new leader: none is stale', LIMIT, () => {
    const world = deposed();
    expect(world.leaders().map(({ id }) => id)).toEqual([n1, n3]);
    expect(run(world, { reads: 2 }, []).depth).toBeGreaterThanOrEqual(4 - STEPS_LESS);
  });

  it('reads at a leader that has inherited open slots see what was decided in them', LIMIT, () => {
    const world = inherited();
    expect(world.invariants.highestDecided).toBe(2);
    expect(world.leaders().map(({ id }) => id)).toEqual([n1, n3]);
    expect(run(world, { reads: 2 }, []).depth).toBeGreaterThanOrEqual(4 - STEPS_LESS);
  });

  it('a restarted acceptor breaks no promise that it gave before', LIMIT, () => {
    const world = rivals();
    deliverNewest(world, n1, n3);
    world.restart(n3, 'links-remain');
    expect(run(world, { crashes: 1 }, []).depth).toBeGreaterThanOrEqual(5 - STEPS_LESS);
  });
});
