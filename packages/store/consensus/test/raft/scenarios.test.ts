// Single decisions that deserve a test of their own: each is a hole that a plausible shortcut would open.
import { describe, expect, it } from 'vitest';
import { type RaftMessage, raft } from '../../src/index.js';
import { Sandbox } from '../support/sandbox.js';
import { campaign, lead, n1, n2, n3, statusOf, tellRound, under } from '../support/three-voters.js';

type World = Sandbox<RaftMessage>;

const led = (): World => lead(new Sandbox({ protocol: raft, voters: [n1, n2, n3] }));

describe('votes', () => {
  it('asked for before a crash elect nobody whose log the crash has shortened', () => {
    const world = led();
    world.propose(n1, ['lost with the crash']);
    tellRound(world, n1, 2);
    campaign(world, n1);
    world.link(n1, n2).splice(0, 1);
    world.deliver(n1, n2);
    world.store(n2);
    expect(under(world, n2, n1)).toEqual(['vote-answer']);
    world.restart(n1, 'links-remain');
    tellRound(world, n1, 2);
    campaign(world, n1);
    while (world.store(n1)) expect(statusOf(world, n1)).toMatchObject({ role: 'candidate', round: 3, last: 1 });
    world.deliver(n2, n1);
    expect(statusOf(world, n1).role).toBe('candidate');
  });
});

describe('a follower', () => {
  it('confirms nothing in a round that it could still forget', () => {
    const world = led();
    world.propose(n1, ['x']);
    world.deliver(n1, n2);
    world.store(n2);
    world.stabilize();
    // n2 holds all of it durably, but enters round 2 only with this append.
    const append = { kind: 'append', round: 2, prevIndex: 2, prevRound: 1, commit: 0, sequence: 1, entries: [] };
    world.hear(n2, n3, append as unknown as RaftMessage);
    expect(under(world, n2, n3)).toEqual([]);
    world.store(n2);
    expect(under(world, n2, n3)).toEqual(['appended']);
  });
});
