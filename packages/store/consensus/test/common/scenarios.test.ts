// Single decisions that the protocols make alike.
import { describe, expect, it } from 'vitest';
import { type Index, type Protocol, paxos, protocols, raft, zab } from '../../src/index.js';
import { seeded } from '../support/random-run.js';
import { Sandbox, type SandboxOptions } from '../support/sandbox.js';
import { campaign, lead, n1, n2, n3, statusOf } from '../support/three-voters.js';

describe.each(Object.entries({ raft, paxos, zab }) as [string, Protocol<unknown>][])('%s', (name, protocol) => {
  const led = (options: Partial<SandboxOptions<unknown>> = {}) =>
    lead(new Sandbox({ protocol, voters: [n1, n2, n3], ...options }));

  it('the votes of all others elect nobody before the own one is durable', () => {
    const world = new Sandbox({ protocol, voters: [n1, n2, n3] });
    campaign(world, n1);
    for (const other of [n2, n3]) {
      world.roundTrip(n1, other);
    }
    expect(statusOf(world, n1).role).toBe('candidate');
    world.store(n1);
    expect(statusOf(world, n1).role).toBe('leader');
  });

  it('a follower answers a heartbeat at once though its disk is stalled, so that reads go on', () => {
    const world = led();
    world.propose(n1, ['x']);
    world.deliver(n1, n2);
    world.deliver(n1, n3);
    world.read(n1);
    world.deliver(n1, n2);
    world.deliver(n2, n1);
    expect(world.reads.get(1)!.index).toBe(1);
  });

  // An acceptor of Paxos takes what lies above the snapshot.
  if (name !== 'paxos')
    it('a follower refuses entries while a snapshot is on its way in, and still follows', () => {
      const world = led();
      world.crash(n3);
      world.propose(n1, ['a', 'b']);
      world.stabilize();
      world.compact(n1, 3);
      world.start(n3);
      world.connect(n1, n3);
      world.stabilize();
      expect(world.member(n3).install).toMatchObject({ from: n1, index: 3, round: 1 });
      world.propose(n1, ['c']);
      world.stabilize();
      expect(statusOf(world, n3)).toMatchObject({ leader: n1, last: 1 });
      world.install(n3);
      world.stabilize();
      expect(statusOf(world, n3)).toMatchObject({ leader: n1, last: 4, commit: 4 });
    });

  it('a leader whose disk is silent hands over though its heartbeats flow, and does not stand while it is', () => {
    const world = led();
    world.propose(n1, ['x']);
    for (let beat = 0; beat < 40; beat++) {
      for (const id of [n1, n2, n3]) world.tick(id, 100);
      world.stabilize({ stalledDisks: [n1] });
    }
    expect(world.leaders()).toHaveLength(1);
    expect(statusOf(world, n1)).toMatchObject({ role: 'follower', round: 2, leader: world.leaders()[0]!.id });
    world.stabilize();
    for (const id of [n1, n2, n3]) expect(statusOf(world, id).commit).toBe(name === 'raft' ? 3 : 2);
  });

  it('a leader whose link broke gains little by a message that comes late', () => {
    const world = led({ random: seeded(1) });
    for (const id of [n1, n2, n3]) world.tick(id, 100);
    const late = world.link(n1, n2).at(-1)!;
    world.kill(n1);
    world.hear(n2, n1, late);
    world.hear(n3, n1, late);
    expect(statusOf(world, n2)).toMatchObject({ role: 'follower', leader: n1 });
    for (let time = 0; time < 400 && world.leaders().length === 0; time += 10) {
      for (const id of [n2, n3]) world.tick(id, 10);
      world.stabilize();
    }
    expect(world.leaders()).toHaveLength(1);
  });

  describe('proposals', () => {
    it('beyond the limit of undecided bytes are refused until some are decided', () => {
      const world = led({ limits: { undecidedBytesMax: 200 } });
      expect(world.propose(n1, ['x'.repeat(100)])).toMatchObject({ accepted: true });
      expect(world.propose(n1, ['y'.repeat(100)])).toEqual({ accepted: false, reason: 'busy', leader: n1 });
      world.stabilize();
      expect(world.propose(n1, ['y'.repeat(100)])).toMatchObject({ accepted: true, first: 3, last: 3 });
    });

    it('are refused by a follower, which names the leader', () => {
      expect(led().propose(n2, ['x'])).toEqual({ accepted: false, reason: 'not-leader', leader: n1 });
    });
  });

  it('reads that a follower forwarded fail when no answer comes within an election time-out', () => {
    const world = led();
    world.read(n2);
    world.link(n2, n1).length = 0;
    for (let beat = 0; beat < 11; beat++) {
      for (const id of [n1, n2, n3]) world.tick(id, 100);
      world.stabilize();
    }
    expect(statusOf(world, n2).leader).toBe(n1);
    expect(world.reads.get(1)!.index).toBe('failed');
  });
});

it.each([
  ['raft', 'vote-answer'],
  ['zab', 'ack-epoch'],
] as const)('a voter of %s that is asked twice sends neither %s before its vote is durable', (name, kind) => {
  const world = new Sandbox({ protocol: protocols[name], voters: [n1, n2, n3] });
  campaign(world, n1);
  world.deliver(n1, n2, 0, 'repeat');
  world.deliver(n1, n2);
  expect(world.link(n2, n1)).toEqual([]);
  world.store(n2);
  expect(world.link(n2, n1)).toMatchObject([{ kind }, { kind }]);
});

it.each([
  ['raft', 'the longest log even when another stands first', n3, 3],
  ['zab', 'the longest history even when another stands first', n3, 2],
  ['paxos', 'any other, which learns from the third what it lacks', n2, 2],
] as const)('a killed leader of %s is replaced by %s', (name, _, successor, commit) => {
  const world = lead(new Sandbox({ protocol: protocols[name], voters: [n1, n2, n3] }));
  world.propose(n1, ['x']);
  world.deliver(n1, n3);
  world.store(n3);
  world.kill(n1);
  world.stabilize();
  expect(statusOf(world, successor)).toMatchObject({ role: 'leader', commit });
  expect(world.invariants.decided.get(2 as Index)!.round).toBe(1);
});
