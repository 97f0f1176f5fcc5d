// Any set of disks goes back to different moments, as when snapshots of the volumes are taken one after the other and restored. No protocol
// promises anything then, so the usual checkers do not apply. This run checks, from the keys and the files alone, that
//
//   1. members that serve never differ once they have met,
//   2. no data are deleted that hold a key which the cluster lacks, and
//   3. the cluster becomes whole by itself, also if its members, its protocol or its shards changed between the snapshots. It may wait
//      for a person only if a shard moved so often that no disk on the majority's history has any of it.
import { type Millis, utf8Decode } from '@reknit/base';
import { createRangeRequest, decodeRangeResponse, encodeRangeRequest } from '@reknit/etcd-api';
import type { Group } from '@reknit/store';
import {
  EVERYTHING,
  SelfHealingCluster,
  type SelfHealingOptions,
  type SelfHealingReport,
  SHARDED,
} from './self-healing-cluster.js';
import { newestTable, replicasOf } from './sharded/final-shards.js';
import type { SimulatedMember } from './simulated-member.js';

export interface ForkOptions extends SelfHealingOptions {}

export interface ForkReport extends SelfHealingReport {
  /** The number of directories that were set aside with a forked history. */
  readonly keptForks: number;
  /** What the cluster waits for, if only a person can make it whole. */
  readonly waitsFor: string | undefined;
}

const RESTORES = 2;
const LOOK_EVERY: Millis = 100;
/** Two members have met once their link has been up for this many looks, which covers a round trip. */
const MET_AFTER_LOOKS = 2;
const HEALS_WITHIN: Millis = 40_000;
const LOCAL_READ = encodeRangeRequest(createRangeRequest({ ...EVERYTHING, serializable: true }));

/** Each key is written once, so the keys in the order of their revisions are the history. */
const historyOf = (kvs: readonly { readonly key: Uint8Array; readonly modRevision: number }[]): readonly string[] =>
  kvs.toSorted((left, right) => left.modRevision - right.modRevision).map(({ key }) => utf8Decode(key));

function keysIn({ space }: Group): readonly string[] {
  const all = space.range(EVERYTHING);
  return historyOf(all.ok ? all.value.kvs : []);
}

const groupsOf = ({ member }: SimulatedMember): readonly Group[] =>
  member === undefined ? [] : [...member.groups, ...member.replicas].filter(({ name }) => name !== '_system');

const usesItsLevel = ({ member }: SimulatedMember): boolean => member?.directory.configuration?.level === member?.level;

/** The same options give the same run. */
export const simulateForks = (options: ForkOptions): ForkReport => new ForkRun(options).run(options.events ?? RESTORES);

class ForkRun {
  readonly #cluster: SelfHealingCluster;
  /** The keys that each directory has applied since the last restore, by its incarnation. */
  readonly #held = new Map<string, Set<string>>();
  /** The incarnations of the directories that must exist for ever. */
  readonly #precious = new Set<string>();
  #linkedLooks = new Map<string, number>();

  constructor(options: ForkOptions) {
    this.#cluster = new SelfHealingCluster(options, { sizes: [3, 3, 5], checksProtocol: false });
  }

  run(restores: number): ForkReport {
    const cluster = this.#cluster;
    let waitsFor: string | undefined;
    const report = cluster.run(() => {
      for (const member of cluster.members) member.start();
      cluster.untilWhole();
      cluster.until(() => (cluster.members.every(usesItsLevel) ? undefined : 'the level does not rise'));
      if (cluster.prng.chance(0.6)) cluster.ask('Keyspaces/Create', { name: SHARDED, shards: 2, id: 'create' });
      for (let left = restores; left > 0 && waitsFor === undefined; left--) {
        cluster.untilWhole();
        const oldestFirst = this.#shuffled();
        this.#restore(this.#takeSnapshots(oldestFirst), cluster.prng.chance(0.7) ? oldestFirst : this.#shuffled());
        waitsFor = this.#awaitHealing();
        this.#judgeData();
      }
    });
    return { ...report, waitsFor, keptForks: cluster.members.flatMap(({ member }) => member?.forks.kept ?? []).length };
  }

  /** Leaders change between the snapshots too, so that the restored members give out the same rounds again. */
  #takeSnapshots(order: readonly SimulatedMember[]): readonly (() => void)[] {
    const cluster = this.#cluster;
    const { prng } = cluster;
    cluster.isLoaded = true;
    return order.flatMap((member) => {
      cluster.pass(prng.tail(cluster.pick([200, 1000])));
      if (prng.chance(0.4)) {
        const leader = cluster.members.find(({ leads }) => leads);
        leader?.kill();
        leader?.start();
        cluster.pass(prng.tail(1000));
      }
      if (prng.chance(0.2)) this.#reconfigure(member);
      return prng.chance(0.85) ? [member.takeSnapshot()] : [];
    });
  }

  /** The older snapshots know nothing of this change. */
  #reconfigure(next: SimulatedMember): void {
    const cluster = this.#cluster;
    const changes: Readonly<Record<string, () => void>> = {
      'another protocol': () => {
        const now = next.member!.reconfiguration.applied!.protocol;
        cluster.change({ kind: 'switch', protocol: cluster.pick(['raft', 'paxos', 'zab'].filter((name) => name !== now)) });
      },
      'another keyspace': () =>
        cluster.ask('Keyspaces/Create', { name: `k${cluster.events.length}`, shards: 1, id: `${cluster.world.now}` }),
      'moved shards': () => {
        const { name, member } = cluster.pick(cluster.members);
        const holdsAny = (): boolean => [...member!.replicas].length > 0;
        if (cluster.size === 3 || !holdsAny()) return;
        cluster.ask('Keyspaces/Drain', { member: name, id: `drain ${cluster.world.now}` });
        cluster.until(() => (holdsAny() ? `${name} is not drained` : undefined));
        cluster.ask('Keyspaces/Drain', { member: name, cancel: true, id: `cancel ${cluster.world.now}` });
      },
      'another member': () => {
        // An earlier snapshot then brings back a member that the later ones know as removed.
        const replaced = cluster.prng.chance(0.5) ? next : cluster.pick(cluster.members);
        if (replaced.member!.forks.kept.length > 0) return;
        replaced.wipe();
        replaced.start();
      },
    };
    const [name, change] = cluster.pick(Object.entries(changes));
    cluster.untilWhole();
    cluster.events.push(name);
    change();
    cluster.untilWhole();
  }

  #restore(snapshots: readonly (() => void)[], starts: readonly SimulatedMember[]): void {
    const cluster = this.#cluster;
    const { prng } = cluster;
    cluster.events.push(`${snapshots.length} of ${cluster.size} disks go back`);
    // Otherwise the members without a snapshot keep running.
    if (prng.chance(0.8)) for (const member of cluster.members) member.crash();
    for (const goBack of snapshots) goBack();
    this.#held.clear();
    cluster.isLoaded = prng.chance(0.7);
    const pause = cluster.pick([0, 1000, 2500]);
    for (const member of starts) {
      member.start();
      this.#watchFor(pause * prng.next() * 2);
    }
  }

  /** Returns what the cluster waits for, or undefined once all members have been whole and equal for some seconds. */
  #awaitHealing(): string | undefined {
    const cluster = this.#cluster;
    this.#watchFor(1000);
    const end = cluster.world.now + HEALS_WITHIN;
    const whyNot = (): string | undefined => cluster.whyNotWhole() ?? this.#whyUnequal();
    for (let well = 0; cluster.world.now < end; well = whyNot() === undefined ? well + 1 : 0) {
      if (well === 4) return undefined;
      this.#watchFor(500);
      cluster.isLoaded = false;
    }
    const [told] = cluster.members.flatMap(({ member, waitsFor }) => member?.forks.whyUnserved() ?? waitsFor ?? []);
    const why = told ?? whyNot();
    if (why !== undefined && !this.#hasEmptyShard()) cluster.violations.push(`it does not heal: ${why}`);
    return why;
  }

  #hasEmptyShard(): boolean {
    const staying = this.#cluster.members.filter(({ member }) => member?.forks.isLeaving === false);
    if (!staying.every(({ member }) => [...member!.groups].every(({ hasLeader }) => hasLeader))) return false;
    const shards = newestTable(staying)?.keyspaces.flatMap((keyspace) => keyspace.shards) ?? [];
    return shards.some((shard) => replicasOf(staying, shard).every(({ addedIn, log }) => addedIn > 0 && log.lastIndex === 0));
  }

  #whyUnequal(): string | undefined {
    const seen = new Map<string, string>();
    for (const group of this.#cluster.members.flatMap(groupsOf)) {
      const keys = keysIn(group).join();
      if (!group.hasLeader || (seen.get(group.name) ?? keys) !== keys) return `the replicas of ${group.name} are not alike`;
      seen.set(group.name, keys);
    }
    return this.#cluster.members.flatMap(({ member }) => member?.forks.whyUnserved() ?? [])[0];
  }

  #watchFor(span: Millis): void {
    const cluster = this.#cluster;
    const end = cluster.world.now + span;
    cluster.until(() => {
      this.#look();
      return cluster.world.now < end ? 'the run has ended early' : undefined;
    }, LOOK_EVERY);
  }

  #look(): void {
    const { members, violations } = this.#cluster;
    const served = new Map(members.map((each) => [each, this.#servedBy(each)]));
    this.#cluster.pass(1);
    const before = this.#linkedLooks;
    this.#linkedLooks = new Map();
    for (const [at, one] of members.entries())
      for (const other of members.slice(at + 1)) {
        const [left, right] = [one.member, other.member];
        if (!left || !right || !left.reaches(right.self.nodeId) || !right.reaches(left.self.nodeId)) continue;
        const pair = left.bootId + right.bootId;
        this.#linkedLooks.set(pair, (before.get(pair) ?? 0) + 1);
        if ((before.get(pair) ?? 0) < MET_AFTER_LOOKS) continue;
        for (const [name, keys] of served.get(one)!) {
          const others = served.get(other)!.get(name) ?? [];
          const differing = keys.find((key, index) => (others[index] ?? key) !== key);
          if (differing !== undefined)
            violations.push(`${one.name} and ${other.name} serve different keys of ${name}, from ${differing} on`);
        }
      }
  }

  /** A client reads `default`. Its call for a shard could be relayed, so a replica is read directly unless its member refuses that. */
  #servedBy(simulated: SimulatedMember): ReadonlyMap<string, readonly string[]> {
    const served = new Map<string, readonly string[]>();
    const { member } = simulated;
    if (member === undefined) return served;
    const { incarnation } = member.directory.identity;
    const held = this.#held.get(incarnation) ?? new Set();
    this.#held.set(incarnation, held);
    for (const group of groupsOf(simulated)) {
      const keys = keysIn(group);
      for (const key of keys) held.add(key);
      if (group.name !== 'default' && member.forks.whyUnserved(group) === undefined) served.set(group.name, keys);
    }
    const answered = (response: unknown): void =>
      void (response instanceof Uint8Array && served.set('default', historyOf(decodeRangeResponse(response).kvs)));
    simulated.call('/etcdserverpb.KV/Range', LOCAL_READ, 'default', answered, () => undefined);
    return served;
  }

  #judgeData(): void {
    const { members, violations } = this.#cluster;
    const present = new Set(members.flatMap(groupsOf).flatMap(keysIn));
    for (const [incarnation, keys] of this.#held) if ([...keys].some((key) => !present.has(key))) this.#precious.add(incarnation);
    const kept = members.flatMap(({ machine, up }) => {
      const files = machine.disk.tree.files('entries');
      return [...files].flatMap(([path, file]) => {
        const isSafe = path === '/data/identity.json' ? !up : files.has(path.replace('identity.json', 'forked.json'));
        return path.endsWith('/identity.json') && isSafe ? utf8Decode(file.read(0, file.size)) : [];
      });
    });
    for (const incarnation of this.#precious)
      if (!kept.some((identity) => identity.includes(incarnation)))
        violations.push(`the directory ${incarnation} had keys that the cluster lacks, and is not kept`);
  }

  #shuffled(): readonly SimulatedMember[] {
    const left = [...this.#cluster.members];
    return this.#cluster.members.flatMap(() => left.splice(this.#cluster.prng.below(left.length), 1));
  }
}
