// Scenarios for the earliest and the latest end of a lease, each in `default` and in a shard. Each throws if its bound is broken. The
// mutation tests run them too, so they do not use vitest.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { Witnesses } from '../../src/group/leases/witnesses.js';
import { PeerMonitor } from '../../src/health/peer-monitor.js';
import type { Group, MemberOptions } from '../../src/index.js';
import { PartKind } from '../../src/peers/frames.js';
import { KeepAliveClient } from '../support/keep-alive-client.js';
import type { TestMember } from '../support/test-cluster.js';
import { ShardedCluster } from './sharded-cluster.js';

const ID = 7n;
const TTL = 12_000;
/** A new leader adds two election time-outs. */
const GRACE = 2000;

/** Three members, and a lease that has just been granted. */
class Scene {
  readonly cluster: ShardedCluster;
  readonly #keyspace: string;

  constructor(seed: number, keyspace: string, options: Partial<MemberOptions> = {}) {
    this.cluster = new ShardedCluster(3, { rebuildReplicasAfter: 300_000, ...options }, seed).create(1);
    this.#keyspace = keyspace;
    this.cluster.run(1000);
    equal(this.cluster.client(this.leader(), keyspace).grant({ ID, TTL: TTL / 1000 }).failure, undefined);
  }

  get now(): number {
    return this.cluster.world.now;
  }

  get isGone(): boolean {
    return this.cluster.up.some((each) => this.group(each)?.leases.counts.expired === 1);
  }

  group(at: TestMember): Group {
    return this.#keyspace === 'default' ? at.group : this.cluster.replica(at)!;
  }

  leader(among: readonly TestMember[] = this.cluster.up): TestMember {
    const leads = (each: TestMember): boolean => this.group(each)?.status.role === 'leader' && this.group(each).status.ready;
    this.cluster.until(() => among.some(leads), 'a member leads');
    return among.find(leads)!;
  }

  handOverTo(next: TestMember): void {
    const leader = this.leader();
    if (leader !== next) leader.machine.arrive(() => this.group(leader).transfer(next.member.self.nodeId));
    this.leader([next]);
  }

  /** Returns until when the holder may rely on the lease, or 0 if the renewal is not answered soon. */
  renew(at: TestMember = this.leader()): number {
    const sentAt = this.now;
    const client = new KeepAliveClient(at, { metadata: { 'reknit-keyspace': this.#keyspace } }).renew(ID);
    this.cluster.run(300);
    return (client.answers[0]?.ttl ?? 0) > 0 ? sentAt + TTL : 0;
  }

  loseNotices({ from, to }: { from: TestMember; to: TestMember }): void {
    const [group, sender] = [this.group(to), from.member.self.nodeId];
    const onPart = group.onPart.bind(group);
    group.onPart = (peer, kind, ...rest) => {
      if (peer !== sender || kind !== PartKind.leaseAges) onPart(peer, kind, ...rest);
    };
  }

  expectHeldUntil(time: number): void {
    this.cluster.until(() => this.isGone, 'the lease ends', 2 * TTL);
    ok(this.now >= time, `the lease ended ${time - this.now} ms before its holder could know`);
    deepEqual(
      this.cluster.members.flatMap(({ failures }) => failures),
      [],
    );
  }
}

function endsUnderChangingLeaders(scene: Scene): void {
  const { cluster } = scene;
  const heldUntil = scene.renew();
  const prng = cluster.world.prng('faults');
  // Of each two stalls one hits a member of the majority that tells the age, and the last may interrupt the grace.
  const latest = heldUntil + 2 * GRACE + 4000;
  while (!scene.isGone) {
    const leader = scene.leader();
    if (prng.chance(0.5)) leader.machine.pause(1200);
    else scene.handOverTo(cluster.others(leader)[prng.below(2)]!);
    const next = scene.now + 4000;
    cluster.until(() => scene.isGone || scene.now >= next, 'time passes');
    ok(scene.now < latest, 'the lease outlives its holder for as long as leaders change');
  }
  scene.expectHeldUntil(heldUntil);
}

function endsBesideCrashLoop(scene: Scene): void {
  const heldUntil = scene.renew();
  const sick = scene.leader();
  for (let crashes = 0; crashes < 3; crashes++) {
    scene.cluster.bounce(sick);
    scene.cluster.run(1000);
    scene.handOverTo(sick);
    scene.cluster.run(1500);
  }
  scene.cluster.until(() => scene.isGone, 'the lease ends', heldUntil + 2 * GRACE - scene.now);
  scene.expectHeldUntil(heldUntil);
}

/** Each member restarts several times within the TTL, the leader last in each round. */
function endsUnderRollingRestarts(scene: Scene): void {
  const { cluster } = scene;
  const round: TestMember[] = [];
  let heldUntil = scene.renew();
  for (let turn = 0; scene.now < heldUntil - 2000; turn++) {
    if (round.length === 0) round.push(...cluster.others(scene.leader()), scene.leader());
    const next = round.shift()!;
    if (next === scene.leader()) scene.handOverTo(cluster.others(next)[0]!);
    next.machine.kill();
    if (turn === 3) heldUntil = scene.renew();
    cluster.bringUp(next);
    cluster.run(1000);
    ok(heldUntil > 0 && !scene.isGone, 'the lease ended before its holder could know');
  }
  cluster.until(() => scene.isGone, 'the lease ends', heldUntil + GRACE + 1000 - scene.now);
  scene.expectHeldUntil(heldUntil);
}

function keepsMissedRenewal(scene: Scene, witness: 'stays' | 'restarts' | 'is not told'): void {
  const { cluster } = scene;
  cluster.run(TTL - 3000);
  const leader = scene.leader();
  const [unaware, other] = cluster.others(leader) as [TestMember, TestMember];
  scene.loseNotices({ from: leader, to: unaware });
  if (witness === 'is not told') scene.loseNotices({ from: leader, to: other });
  const heldUntil = scene.renew();
  ok(heldUntil > 0 || witness === 'is not told', 'one witness is enough');
  if (witness === 'restarts') cluster.bounce(other);
  leader.machine.kill();
  scene.expectHeldUntil(heldUntil);
}

/** The leader behaves like one of 0.7.0 that has yet to store its cluster's level: it says so, and tells nobody of a renewal. */
function keepsRenewalOfOlderLevel(seed: number, keyspace: string): void {
  const scene = new Scene(seed, keyspace);
  const { cluster } = scene;
  const old = scene.leader();
  scene.renew();
  const [{ usesFloor }, { announce }] = [PeerMonitor.prototype, Witnesses.prototype];
  let heldUntil: number;
  try {
    PeerMonitor.prototype.usesFloor = (peer) => peer !== old.member.self.nodeId;
    Witnesses.prototype.announce = () => () => true;
    cluster.run(TTL - 3000);
    equal(scene.leader(), old);
    heldUntil = scene.renew();
  } finally {
    PeerMonitor.prototype.usesFloor = usesFloor;
    Witnesses.prototype.announce = announce;
  }
  ok(heldUntil > 0, 'a mixed cluster renews');
  old.machine.kill();
  scene.expectHeldUntil(heldUntil);
}

/** @param renewsAfter how long the holder needs to find the new leader */
function outlastsOutage(scene: Scene, { age, renewsAfter }: { age: number; renewsAfter: number }): void {
  const { cluster } = scene;
  cluster.run(age);
  for (const each of cluster.members) cluster.isolate(each);
  cluster.run(TTL + GRACE);
  cluster.world.heal();
  scene.leader();
  cluster.run(renewsAfter);
  ok(scene.renew() > 0, 'the lease ended before its holder could renew it');
}

function returnsLeadLessOften(seed: number): void {
  const scene = new Scene(seed, 'orders');
  const [preferred] = scene.cluster.holders() as [TestMember];
  const waits = [0, 1, 2].map(() => {
    scene.cluster.run(2000);
    const stalledAt = scene.now;
    preferred.machine.pause(2500);
    scene.cluster.run(4000);
    scene.cluster.until(() => scene.group(preferred).status.role === 'leader', 'the lead returns', 90_000);
    return Math.floor((scene.now - stalledAt) / 5000) * 5;
  });
  deepEqual(waits, [15, 30, 60], 'the wait doubles');
}

const KEYSPACES = ['default', 'orders'];

const inEachGroup = (run: (scene: Scene) => void) => (seed: number) => {
  for (const keyspace of KEYSPACES) run(new Scene(seed, keyspace));
};

export const LEASE_SCENARIOS = {
  'an abandoned lease ends although leaders keep changing': inEachGroup(endsUnderChangingLeaders),
  'an abandoned lease ends under a leader that keeps restarting': inEachGroup(endsBesideCrashLoop),
  'a lease ends on time although the members restart in turn': inEachGroup(endsUnderRollingRestarts),
  'a renewal that one voter missed holds under the next leader': inEachGroup((scene) => keepsMissedRenewal(scene, 'stays')),
  'a renewal holds after its witness has restarted': inEachGroup((scene) => keepsMissedRenewal(scene, 'restarts')),
  'a renewal without a witness promises nothing': inEachGroup((scene) => keepsMissedRenewal(scene, 'is not told')),
  'a renewal by an older member holds after the upgrade': (seed: number) => {
    for (const keyspace of KEYSPACES) keepsRenewalOfOlderLevel(seed, keyspace);
  },
  'an outage does not use up a lease': inEachGroup((scene) => outlastsOutage(scene, { age: 4000, renewsAfter: TTL - 4500 })),
  'a lease that was about to end can be renewed after an outage': inEachGroup((scene) =>
    outlastsOutage(scene, { age: TTL - 200, renewsAfter: GRACE - 300 }),
  ),
  'the lead returns less often to a member that keeps losing it': returnsLeadLessOften,
} as const;
