// Snapshots travel on sessions of their own, at a pace that follows the event loops of both ends.

import type { Session } from '@reknit/runtime';
import { describe, expect, it } from 'vitest';
import type { MemberOptions } from '../../src/index.js';
import { decodeHandshake } from '../../src/peers/handshake.js';
import { ShardedCluster } from '../shards/sharded-cluster.js';
import { bytes, callsOf } from '../support/etcd-calls.js';
import { AS_AGENT } from '../support/proofs.js';
import { TestCluster, type TestMember } from '../support/test-cluster.js';

const MIB = 1024 * 1024;
const STATE_BYTES = 6 * MIB;
const VALUE = new Uint8Array(MIB / 8).fill(7);
const SHORT_LOG = { snapshotCount: 20, catchupEntries: 5, segmentBytes: 4 * MIB };
/** A piece takes 50 ms on such a session. */
const SLOW_LINK = { bytesPerMs: 5000 };

const logged = ({ lines }: TestMember, text: string): number => lines.filter(({ message }) => message === text).length;
const receivedBy = ({ member }: TestMember): number => member.peerTraffic.reduce((sum, each) => sum + each.receivedBytes, 0);

/** Returns the open sessions for snapshots that the member dials from now on. */
function copySessionsOf({ member }: TestMember): Set<Session> {
  const { network } = member.runtime;
  const connect = network.connect.bind(network);
  const sessions = new Set<Session>();
  network.connect = (address, handlers) => {
    const onClose: typeof handlers.onClose = (reason) => {
      sessions.delete(session);
      handlers.onClose(reason);
    };
    const session = connect(address, { ...handlers, onClose });
    const send = session.send.bind(session);
    session.send = (chunks) => {
      if (decodeHandshake(chunks[0]!)?.kind === 'copy-hello') sessions.add(session);
      session.send = send;
      send(chunks);
    };
    return session;
  };
  return sessions;
}

/** A member is down, and lacks a state that only a snapshot can bring. */
class Copy {
  readonly cluster: TestCluster;
  readonly sender: TestMember;
  readonly receiver: TestMember;
  readonly sessions: Set<Session>;

  constructor(options: Partial<MemberOptions> = {}, seed = 1) {
    const cluster = new TestCluster(3, { ...SHORT_LOG, ...options }, { seed }).started();
    cluster.until(() => cluster.members.every(({ member }) => member.directory.configuration?.level === member.level), 'level');
    this.cluster = cluster;
    this.sender = cluster.leader();
    this.receiver = cluster.follower();
    this.receiver.machine.kill();
    const calls = callsOf(cluster, this.sender);
    for (let at = 0; at < STATE_BYTES / VALUE.length; at++) calls.put({ key: bytes(`k${at}`), value: VALUE });
    cluster.run(7500);
    this.sessions = copySessionsOf(this.sender);
  }

  /** Starts the receiver, and runs until it has this share of the state. */
  begin(share: number): this {
    this.receiver.start();
    this.cluster.until(() => this.receiver.up && receivedBy(this.receiver) > share * STATE_BYTES, 'the copy is under way');
    expect(logged(this.receiver, 'snapshot installed')).toBe(0);
    return this;
  }

  expectEnd(): void {
    const { cluster } = this;
    const revisions = () => new Set(cluster.members.map((each) => each.up && each.member.group('default')?.space.revision));
    cluster.until(() => revisions().size === 1, 'all have the same revision', 60_000);
    cluster.world.networkFaults({ loss: 0, duplication: 0, reorder: 0, damage: 0 });
    expect(new Set(cluster.members.map((each) => callsOf(cluster, each).hash(0).value!.hash)).size).toBe(1);
    expect(cluster.members.flatMap(({ failures }) => failures)).toEqual([]);
  }
}

describe('the session of a snapshot', () => {
  /** Returns the longest that the receiver waits for the leader's confirmation of a write. */
  function slowestWrite(copy: Copy): number {
    const { cluster, receiver, sender } = copy;
    cluster.world.networkFaults(SLOW_LINK);
    copy.begin(0.2);
    const applied = ({ member }: TestMember): number => member.group('_system')!.space.applied.index;
    let slowest = 0;
    for (let round = 0; round < 3; round++) {
      const began = cluster.world.now;
      expect(cluster.settle(sender.begin('KV/Put', { key: bytes('probe') }, { metadata: AS_AGENT })).failure).toBeUndefined();
      cluster.until(() => applied(receiver) >= applied(sender), 'the write has reached the receiver');
      slowest = Math.max(slowest, cluster.world.now - began);
    }
    return slowest;
  }

  it('keeps the pieces out of the way of other messages, and ends with the copy', () => {
    const copy = new Copy();
    expect(slowestWrite(copy)).toBeLessThan(20);
    expect(copy.sessions.size).toBe(1);
    copy.expectEnd();
    copy.cluster.until(() => copy.sessions.size === 0, 'the session is closed', 100);
  });

  it('may break again and again: the copy goes on where it was, and the main link stays up', () => {
    const copy = new Copy().begin(0.1);
    const { cluster, sessions, sender, receiver } = copy;
    for (const share of [0.3, 0.6]) {
      cluster.until(() => receivedBy(receiver) > share * STATE_BYTES && sessions.size === 1, 'the copy has gone on', 200);
      for (const session of sessions) session.close();
    }
    cluster.until(() => logged(receiver, 'snapshot installed') === 1, 'the copy ends without a time-out', 500);
    copy.expectEnd();
    expect(receivedBy(receiver)).toBeLessThan(STATE_BYTES + 2.5 * MIB);
    expect(receiver.member.peerTraffic.map(({ receiveFailures }) => receiveFailures)).toEqual([0, 0]);
    expect(sender.group.status.role).toBe('leader');
  });

  const ends = (['sender', 'receiver'] as const).flatMap((side) =>
    (['ended', 'silent'] as const).map((how) => [side, how] as const),
  );
  it.each(ends)('may lose its %s in a crash, after which it is %s', (side, how) => {
    for (const share of [0.05, 0.9]) {
      const copy = new Copy().begin(share);
      copy[side].machine.crash(how);
      copy.cluster.run(300);
      copy[side].start();
      copy.expectEnd();
      copy.cluster.until(() => side === 'sender' || copy.sessions.size === 0, 'no session is left');
    }
  });

  it.each([1, 2, 3])('bears lost, repeated, overtaken and damaged frames, seed %i', (seed) => {
    const copy = new Copy({}, seed).begin(0);
    copy.cluster.world.networkFaults({ loss: 0.03, duplication: 0.1, reorder: 0.05, damage: 0.02 });
    copy.expectEnd();
  });
});

describe('the pace of a snapshot', () => {
  /** Returns the bytes that arrive in the 40 ms after this member has stalled. */
  function copiedAfterStall(stalled: (copy: Copy) => TestMember | undefined): number {
    const copy = new Copy().begin(0.05);
    const { cluster, receiver } = copy;
    const member = stalled(copy);
    member?.machine.pause(120);
    if (member !== undefined) cluster.run(120);
    const before = receivedBy(receiver);
    cluster.run(40);
    const copied = receivedBy(receiver) - before;
    copy.expectEnd();
    return copied;
  }

  it.each(['sender', 'receiver'] as const)('falls while the event loop of the %s is late', (side) => {
    expect(copiedAfterStall((copy) => copy[side])).toBeLessThan(0.6 * copiedAfterStall(() => undefined));
  });
});

describe('an empty replica gets a large state as a snapshot, although the whole log is there', () => {
  const WHOLE_LOG = { segmentBytes: 16 * MIB };

  it.each([
    [STATE_BYTES, 1],
    [MIB, 0],
  ])('in a move of %i bytes', (stateBytes, snapshots) => {
    const cluster = new ShardedCluster(4, WHOLE_LOG).create(1);
    const [holder, target] = [cluster.holders()[0]!, cluster.outsider()];
    for (let at = 0; at < stateBytes / VALUE.length; at++) cluster.client(holder).put({ key: bytes(`k${at}`), value: VALUE });
    cluster.run(7500);
    cluster.holders()[2]!.machine.kill();
    cluster.untilQuiet(() => cluster.holders().includes(target));
    expect(logged(target, 'snapshot installed')).toBe(snapshots);
  });

  it('in a new member', () => {
    const cluster = new TestCluster(1, WHOLE_LOG).started();
    const calls = callsOf(cluster, cluster.leader());
    for (let at = 0; at < STATE_BYTES / VALUE.length; at++) calls.put({ key: bytes(`k${at}`), value: VALUE });
    cluster.run(7500);
    cluster.settle(cluster.leader().begin('Cluster/MemberAdd', { peerURLs: ['http://n2:2380'], isLearner: true }));
    expect(logged(cluster.bringUp(cluster.newcomer('n2', WHOLE_LOG)), 'snapshot installed')).toBe(1);
  });
});
