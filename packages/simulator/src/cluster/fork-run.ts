// Any set of disks goes back to different moments, as when snapshots of the volumes are taken one after the other and restored. No protocol
// promises anything then, so the usual checkers do not apply. This run checks, from the keys and the files alone, that
//
//   1. members that serve never differ once they have met,
//   2. no data are deleted that hold a key which the cluster lacks, and
//   3. the cluster becomes whole by itself, also if its members, its protocol or its shards changed between the snapshots. It may wait
//      for a person only if a shard moved so often that no disk on the majority's history has any of it.
import { type Millis, utf8Decode } from '@reknit/base';
import type { ProtocolName } from '@reknit/consensus';
import { createRangeRequest, decodeRangeResponse, encodeRangeRequest } from '@reknit/etcd-api';
import type { Group } from '@reknit/store';
import { EVERYTHING, SelfHealingCluster, type SelfHealingOptions, type SelfHealingReport } from './self-healing-cluster.js';
import { newestTable, replicasOf } from './sharded/final-shards.js';
import type { SimulatedMember } from './simulated-member.js';

export interface ForkOptions extends SelfHealingOptions {
  /** By default the seed draws it. */
  readonly size?: number;
}

export interface ForkReport extends SelfHealingReport {
  /** The number of directories that were set aside with a forked history. */
  readonly keptForks: number;
  /** What the cluster waits for, if only a person can make it whole. */
  readonly waitsFor: string | undefined;
}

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

/** The steps from which the random runs and the scripts of tests are made. */
export class ForkRun {
  readonly cluster: SelfHealingCluster;
  /** The keys that each directory has applied since the last restore, by its incarnation. */
  readonly #held = new Map<string, Set<string>>();
  /** The incarnations of the directories that must exist for ever. */
  readonly #precious = new Set<string>();
  readonly #snapshots: (() => void)[] = [];
  #linkedLooks = new Map<string, number>();
  waitsFor: string | undefined;

  constructor(options: ForkOptions) {
    const sizes = options.size === undefined ? [3, 3, 5] : [options.size];
    this.cluster = new SelfHealingCluster(options, { sizes, checksProtocol: false });
  }

  /** Founds the cluster, and then plays the scenario. */
  run(scenario: () => void): ForkReport {
    const { cluster } = this;
    const report = cluster.run(() => {
      for (const member of cluster.members) member.start();
      cluster.untilWhole();
      cluster.until(() => (cluster.members.every(usesItsLevel) ? undefined : 'the level does not rise'));
      scenario();
    });
    const keptForks = cluster.members.flatMap(({ member }) => member?.forks.kept ?? []).length;
    return { ...report, waitsFor: this.waitsFor, keptForks };
  }

  addKeyspace(name: string, shards: number): void {
    this.#change('another keyspace', () => this.cluster.ask('Keyspaces/Create', { name, shards, id: `create ${name}` }));
  }

  switchTo(protocol: ProtocolName): void {
    this.#change('another protocol', () => this.cluster.change({ kind: 'switch', protocol }));
  }

  moveShardsOff({ name, member }: SimulatedMember): void {
    const { cluster } = this;
    this.#change('moved shards', () => {
      cluster.ask('Keyspaces/Drain', { member: name, id: `drain ${cluster.world.now}` });
      cluster.until(() => ([...member!.replicas].length > 0 ? `${name} is not drained` : undefined));
      cluster.ask('Keyspaces/Drain', { member: name, cancel: true, id: `cancel ${cluster.world.now}` });
    });
  }

  /** An earlier snapshot then brings back a member that the later ones know as removed. */
  replace(member: SimulatedMember): void {
    this.#change('another member', () => {
      member.wipe();
      member.start();
    });
  }

  #change(name: string, change: () => void): void {
    this.cluster.untilWhole();
    this.cluster.events.push(name);
    change();
    this.cluster.untilWhole();
  }

  restartLeader(): void {
    const leader = this.cluster.members.find(({ leads }) => leads);
    leader?.kill();
    leader?.start();
  }

  takeSnapshots(...members: readonly SimulatedMember[]): void {
    this.#snapshots.push(...members.map((member) => member.takeSnapshot()));
  }

  /** Cuts the power of each member that has a snapshot, and makes its disk go back. */
  goBack(others: 'crash' | 'keep running' = 'crash'): void {
    const { cluster } = this;
    cluster.events.push(`${this.#snapshots.length} of ${cluster.size} disks go back`);
    if (others === 'crash') for (const member of cluster.members) member.crash();
    for (const goBack of this.#snapshots.splice(0)) goBack();
    this.#held.clear();
  }

  /** Waits until the cluster has healed, and checks that it has kept the data of forks. */
  heal(): void {
    this.waitsFor = this.#awaitHealing();
    this.#judgeData();
  }

  /** Returns what the cluster waits for, or undefined once all members have been whole and equal for some seconds. */
  #awaitHealing(): string | undefined {
    const { cluster } = this;
    this.watchFor(1000);
    const end = cluster.world.now + HEALS_WITHIN;
    const whyNot = (): string | undefined => cluster.whyNotWhole() ?? this.#whyUnequal();
    for (let well = 0; cluster.world.now < end; well = whyNot() === undefined ? well + 1 : 0) {
      if (well === 4) return undefined;
      this.watchFor(500);
      cluster.isLoaded = false;
    }
    const [told] = cluster.members.flatMap(({ member, waitsFor }) => member?.forks.whyUnserved() ?? waitsFor ?? []);
    const why = told ?? whyNot();
    if (why !== undefined && !this.#hasEmptyShard()) cluster.violations.push(`it does not heal: ${why}`);
    return why;
  }

  #hasEmptyShard(): boolean {
    const staying = this.cluster.members.filter(({ member }) => member?.forks.isLeaving === false);
    if (!staying.every(({ member }) => [...member!.groups].every(({ hasLeader }) => hasLeader))) return false;
    const shards = newestTable(staying)?.keyspaces.flatMap((keyspace) => keyspace.shards) ?? [];
    return shards.some((shard) => replicasOf(staying, shard).every(({ addedIn, log }) => addedIn > 0 && log.lastIndex === 0));
  }

  #whyUnequal(): string | undefined {
    const seen = new Map<string, string>();
    for (const group of this.cluster.members.flatMap(groupsOf)) {
      const keys = keysIn(group).join();
      if (!group.hasLeader || (seen.get(group.name) ?? keys) !== keys) return `the replicas of ${group.name} are not alike`;
      seen.set(group.name, keys);
    }
    return this.cluster.members.flatMap(({ member }) => member?.forks.whyUnserved() ?? [])[0];
  }

  /** Lets time pass, and checks meanwhile that members which serve do not differ. */
  watchFor(span: Millis): void {
    const { cluster } = this;
    const end = cluster.world.now + span;
    cluster.until(() => {
      this.#look();
      return cluster.world.now < end ? 'the run has ended early' : undefined;
    }, LOOK_EVERY);
  }

  #look(): void {
    const { members, violations } = this.cluster;
    const served = new Map(members.map((each) => [each, this.#servedBy(each)]));
    this.cluster.pass(1);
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
    const { members, violations } = this.cluster;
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
}
