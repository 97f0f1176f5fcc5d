// Single decisions that deserve a test of their own: each is a hole that a plausible shortcut would open.
import { describe, expect, it } from 'vitest';
import { type ZabMessage, zab } from '../../src/index.js';
import { Sandbox } from '../support/sandbox.js';
import { campaign, lead, n1, n2, n3, statusOf, tellRound, under } from '../support/three-voters.js';

type World = Sandbox<ZabMessage>;

const led = (): World => lead(new Sandbox({ protocol: zab, voters: [n1, n2, n3] }));

describe('promises', () => {
  it('asked for before a crash elect nobody whose log the crash has shortened', () => {
    const world = led();
    world.propose(n1, ['decided by the others, lost with the crash']);
    for (const other of [n2, n3]) {
      world.deliver(n1, other);
      world.storeAll(other);
      world.deliver(other, n1);
    }
    expect(statusOf(world, n1).commit).toBe(2);
    tellRound(world, n1, 2);
    campaign(world, n1);
    world.link(n1, n2).splice(0, world.link(n1, n2).length - 1);
    world.deliver(n1, n2);
    world.storeAll(n2);
    expect(under(world, n2, n1)).toEqual(['ack-epoch']);
    world.restart(n1, 'links-remain');
    tellRound(world, n1, 2);
    campaign(world, n1);
    while (world.store(n1)) expect(statusOf(world, n1)).toMatchObject({ role: 'candidate', round: 3, last: 1 });
    world.deliver(n2, n1);
    expect(statusOf(world, n1).role).toBe('candidate');
  });
});

describe('a candidate with the later history, whose disk has lost what a peer has decided', () => {
  /** n1 has the history of epoch 1 and one entry. n2 has no history, and a snapshot at entry 3. */
  function answeredByN2(): World {
    const world = led();
    tellRound(world, n1, 2);
    campaign(world, n1);
    world.storeAll(n1);
    world.link(n1, n2).length = 0;
    const ack = { kind: 'ack-epoch', round: 3, session: 1, history: 0, commit: 3, ends: [{ round: 1, index: 3 }] };
    world.step(n1, { kind: 'message', from: n2, message: ack as unknown as ZabMessage });
    return world;
  }

  it('fetches those entries, and then claims them', () => {
    const world = answeredByN2();
    expect(world.member(n1).install).toEqual({ from: n2, index: 3, round: 1 });
    world.install(n1);
    tellRound(world, n1, 4);
    campaign(world, n1);
    expect(world.link(n1, n2).at(-1)).toMatchObject({ kind: 'new-epoch', history: 1, lastIndex: 3, lastRound: 1 });
  });

  it('does not lead while they are on their way', () => {
    const world = answeredByN2();
    world.tick(n3, 1500);
    while (world.link(n1, n3).length > 0) world.deliver(n1, n3);
    world.storeAll(n3);
    expect(under(world, n3, n1)).toContain('ack-epoch');
    while (world.link(n3, n1).length > 0) world.deliver(n3, n1);
    expect(statusOf(world, n1).role).toBe('candidate');
  });
});

describe('a new leader', () => {
  it('broadcasts nothing before a majority, itself included, has acknowledged NEWLEADER durably', () => {
    const world = new Sandbox({ protocol: zab, voters: [n1, n2, n3] });
    campaign(world, n1);
    world.roundTrip(n1, n2);
    world.store(n1);
    expect(world.propose(n1, ['x'])).toMatchObject({ accepted: true, first: 2, round: 1 });
    expect(under(world, n1, n2)).toEqual(['new-leader']);
    world.roundTrip(n1, n2);
    expect(statusOf(world, n1)).toMatchObject({ phase: 'synchronization', ready: false });
    expect(under(world, n1, n2)).toEqual([]);
    world.store(n1);
    expect(statusOf(world, n1).phase).toBe('broadcast');
    expect(under(world, n1, n2)).toEqual(['propose']);
  });

  it('counts no acknowledgement without its epoch, and goes on (ZOOKEEPER-4685)', () => {
    const world = new Sandbox({ protocol: zab, voters: [n1, n2, n3] });
    world.crash(n3);
    campaign(world, n1);
    world.stabilize();
    world.crash(n2);
    world.propose(n1, ['x']);
    world.storeAll(n1);
    world.start(n3);
    world.connect(n1, n3);
    world.roundTrip(n1, n3);
    world.deliver(n1, n3);
    expect(statusOf(world, n3)).toMatchObject({ last: 2, phase: 'broadcast' });
    const overtaking = { kind: 'ack', round: 1, history: 0, match: 2, sequence: 0 };
    world.hear(n1, n3, overtaking as unknown as ZabMessage);
    expect(statusOf(world, n1)).toMatchObject({ role: 'leader', commit: 1 });
    world.stabilize();
    expect(statusOf(world, n1)).toMatchObject({ role: 'leader', commit: 2 });
  });
});

describe('an acknowledgement of NEWLEADER', () => {
  it('that was lost counts with the next one, though that is of a follower which has restarted and compared nothing yet', () => {
    const world = led();
    world.propose(n1, ['a']);
    world.deliver(n1, n2);
    world.store(n2);
    world.crash(n1);
    campaign(world, n2);
    world.storeAll(n2);
    world.deliver(n2, n3);
    world.storeAll(n3);
    world.deliver(n3, n2);
    world.storeAll(n2);
    world.deliver(n2, n3);
    world.storeAll(n3);
    expect(under(world, n3, n2)).toEqual(['ack']);
    world.restart(n3);
    expect(statusOf(world, n2)).toMatchObject({ phase: 'synchronization', commit: 1 });
    world.tick(n2, 100);
    world.deliver(n2, n3);
    expect(world.link(n3, n2)).toMatchObject([{ kind: 'follower-info' }, { kind: 'ack', history: 2, match: 1 }]);
    world.deliver(n3, n2);
    world.deliver(n3, n2);
    expect(statusOf(world, n2)).toMatchObject({ phase: 'broadcast', commit: 2 });
    world.stabilize();
    expect(statusOf(world, n3)).toMatchObject({ leader: n2, commit: 2 });
  });
});

describe('a session', () => {
  it('takes a repeated proposal, and a repeated NEWLEADER behind it, without any change', () => {
    const world = led();
    world.loseLink(n1, n3);
    world.connect(n1, n3);
    world.deliver(n1, n3);
    world.deliver(n3, n1);
    expect(under(world, n1, n3)).toEqual(['new-leader']);
    const newLeader = world.link(n1, n3)[0]!;
    world.deliver(n1, n3);
    world.propose(n1, ['x']);
    world.deliver(n1, n3, 0, 'repeat');
    world.deliver(n1, n3);
    world.storeAll(n3);
    world.hear(n3, n1, newLeader);
    world.stabilize();
    for (const id of [n1, n2, n3]) expect(statusOf(world, id)).toMatchObject({ last: 2, commit: 2 });
  });

  it('is over with its connection: what comes late of it is nothing', () => {
    const world = led();
    world.propose(n1, ['x']);
    const late = world.link(n1, n3)[0]!;
    world.loseLink(n1, n3);
    world.connect(n1, n3);
    world.deliver(n1, n3);
    world.hear(n3, n1, late);
    expect(statusOf(world, n3).last).toBe(1);
    expect(under(world, n3, n1)).not.toContain('follower-info');
    world.stabilize();
    expect(statusOf(world, n3)).toMatchObject({ last: 2, commit: 2 });
  });

  it('that a restarted follower does not know is asked for anew', () => {
    const world = led();
    world.restart(n3);
    world.tick(n1, 100);
    world.deliver(n1, n3);
    expect(under(world, n3, n1)).toContain('follower-info');
    world.stabilize();
    expect(statusOf(world, n3)).toMatchObject({ leader: n1, phase: 'broadcast', commit: 1 });
  });
});

describe('a follower', () => {
  it('acknowledges nothing in an epoch that it could still forget', () => {
    const world = led();
    // n2 holds all of it durably, but enters epoch 2 only with this message.
    const info = { kind: 'leader-info', round: 2, session: 1 };
    world.hear(n2, n3, info as unknown as ZabMessage);
    expect(under(world, n2, n3)).toEqual([]);
    world.store(n2);
    expect(under(world, n2, n3)).toEqual(['ack-epoch']);
  });

  it('takes a proposal only behind NEWLEADER of its session', () => {
    const world = led();
    world.loseLink(n1, n3);
    world.connect(n1, n3);
    world.deliver(n1, n3);
    world.deliver(n3, n1);
    world.propose(n1, ['x']);
    expect(under(world, n1, n3)).toEqual(['new-leader', 'propose']);
    world.deliver(n1, n3, 1);
    expect(statusOf(world, n3).last).toBe(1);
    expect(under(world, n3, n1)).toEqual(['follower-info']);
    world.stabilize();
    expect(statusOf(world, n3)).toMatchObject({ last: 2, commit: 2 });
  });
});
