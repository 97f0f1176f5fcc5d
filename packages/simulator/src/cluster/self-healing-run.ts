// The whole life of self-healing members that have one command line and no agent: a disturbed first start, lost and damaged volumes,
// and scaling. This is a scenario of its own, because the usual runs begin without faults and damage only one member.
import { utf8Decode } from '@reknit/base';
import { anyLogByte } from './log-files.js';
import {
  EVERYTHING,
  ignore,
  listed,
  SelfHealingCluster,
  type SelfHealingOptions,
  type SelfHealingReport,
  SHARDED,
} from './self-healing-cluster.js';
import type { SimulatedMember } from './simulated-member.js';

const EVENTS = 6;

/** The same options give the same run. */
export const simulateSelfHealing = (options: SelfHealingOptions): SelfHealingReport =>
  new SelfHealingRun(options).run(options.events ?? EVENTS);

class SelfHealingRun {
  readonly #cluster: SelfHealingCluster;

  constructor(options: SelfHealingOptions) {
    this.#cluster = new SelfHealingCluster(options, { sizes: [1, 3, 3, 5], checksProtocol: true });
  }

  run(count: number): SelfHealingReport {
    const events: Readonly<Record<string, (victim: SimulatedMember) => void>> = {
      'empty volume': (victim) => this.#disturb(victim, () => victim.wipe()),
      'damaged log': (victim) => this.#disturb(victim, () => this.#cutLog(victim)),
      'damaged state': (victim) => this.#rotState(victim),
      'old volume': (victim) => this.#returnOldVolume(victim),
      'majority unmounted': (spared) => this.#unmountAllBut(spared),
      scaling: () => this.#scale(this.#cluster.size === 3 ? 5 : 3),
    };
    return this.#cluster.run(() => {
      this.#found();
      if (this.#cluster.size === 1) this.#scale(3);
      this.#cluster.ask('Keyspaces/Create', { name: SHARDED, shards: 2, id: 'create' });
      for (let left = count; left > 0; left--) {
        this.#cluster.untilWhole();
        const [[name, event], victim] = [this.#cluster.pick(Object.entries(events)), this.#cluster.pick(this.#cluster.members)];
        this.#cluster.events.push(name);
        event(victim);
      }
      this.#judge();
    });
  }

  /** A founder fails within the few milliseconds in which the genesis becomes durable. */
  #found(): void {
    for (const member of this.#cluster.members) this.#cluster.world.after(this.#cluster.prng.tail(1000), () => member.start());
    const victim = this.#cluster.pick(this.#cluster.members);
    this.#cluster.until(
      () => (this.#cluster.members.some(({ member }) => member?.directory.genesis) ? undefined : 'no genesis begins'),
      0.2,
    );
    this.#cluster.pass(this.#cluster.prng.tail(0.3));
    this.#disturb(victim, () => (this.#cluster.size > 1 && this.#cluster.prng.chance(0.7) ? victim.wipe() : victim.crash()));
    this.#cluster.untilWhole();
  }

  /** The victim's name resolves late, and members lose power while it heals. */
  #disturb(victim: SimulatedMember, strike: () => void): void {
    strike();
    const isLate = this.#cluster.prng.chance(0.5);
    if (isLate) this.#cluster.cutOff(victim);
    victim.start();
    if (isLate) this.#cluster.pass(this.#cluster.prng.tail(4000));
    this.#cluster.world.heal();
    while (this.#cluster.prng.chance(0.6)) {
      this.#cluster.pass(this.#cluster.prng.tail(this.#cluster.pick([20, 500])));
      const member = this.#cluster.prng.chance(0.5) ? victim : this.#cluster.pick(this.#cluster.members);
      if (member === victim && this.#cluster.size > 1 && this.#cluster.prng.chance(0.3)) member.wipe();
      else member.crash();
      member.start();
    }
  }

  #cutLog(victim: SimulatedMember): void {
    victim.kill();
    const place = anyLogByte(victim.machine, this.#cluster.prng, 'any');
    if (place !== undefined) victim.machine.disk.cut(place.path, place.offset);
  }

  #rotState(victim: SimulatedMember): void {
    const { id } = victim;
    if (victim.rotState('records'))
      this.#cluster.until(() => (victim.id === id ? `${victim.name} keeps its damaged state` : undefined));
  }

  #returnOldVolume(victim: SimulatedMember): void {
    const mount = this.#unmount(victim);
    if (this.#cluster.prng.chance(0.5)) this.#cluster.untilWhole();
    else this.#cluster.pass(this.#cluster.prng.tail(200));
    mount();
  }

  /** The empty members hear only each other at first. They may be all the founders. */
  #unmountAllBut(spared: SimulatedMember): void {
    this.#cluster.cutOff(spared);
    const mounts = this.#cluster.members.filter((member) => member !== spared).map((member) => this.#unmount(member));
    this.#cluster.pass(8000);
    this.#cluster.world.heal();
    this.#cluster.pass(this.#cluster.prng.below(8000));
    for (const mount of mounts) mount();
  }

  /** Restarts the member without its volume. The returned function restarts it with that. */
  #unmount(member: SimulatedMember): () => void {
    const [volume, below] = [`/volume-${this.#cluster.events.length}`, `/below-${this.#cluster.events.length}`];
    const move = (...paths: readonly (readonly [string, string])[]): void => {
      member.kill();
      const { disk } = member.machine.boot({ log: { log: ignore }, onFatal: ignore });
      for (const [from, to] of paths) disk.rename(from, to);
      disk.syncDirectory('/');
      member.kill();
      member.start();
    };
    move(['/data', volume]);
    return () => move(['/data', below], [volume, '/data']);
  }

  /** Removed members keep their volumes. Those that start before they are added must stay out. */
  #scale(size: number): void {
    for (const member of this.#cluster.members.slice(size).reverse()) {
      if (this.#cluster.prng.chance(0.3)) member.kill();
      this.#cluster.change({ kind: 'remove', member: member.nodeId });
      this.#cluster.pass(this.#cluster.prng.tail(1000));
      member.kill();
      this.#cluster.size--;
      this.#cluster.untilWhole();
    }
    const added = this.#cluster.all.slice(this.#cluster.size, size);
    this.#cluster.size = size;
    for (const member of added) member.start();
    this.#cluster.pass(this.#cluster.prng.tail(3000));
    for (const member of added) {
      if (member.member?.isReady === true) this.#cluster.violations.push(`${member.name} has joined before it was added`);
      this.#cluster.change({ kind: 'add', peerUrls: listed(member).peerUrls });
    }
    this.#cluster.untilWhole();
  }

  #judge(): void {
    this.#cluster.untilWhole();
    this.#cluster.isLoaded = false;
    // Every replica has applied the acknowledged writes by then.
    const acknowledged = [...this.#cluster.acknowledged];
    this.#cluster.pass(3000);
    const copies = new Map<string, number>();
    for (const group of this.#cluster.members.flatMap(({ member }) => [...member!.groups, ...member!.replicas])) {
      const all = group.space.range(EVERYTHING);
      for (const key of all.ok ? all.value.kvs.map((kv) => utf8Decode(kv.key)) : []) copies.set(key, (copies.get(key) ?? 0) + 1);
    }
    for (const key of acknowledged)
      if (copies.get(key) !== (key.startsWith(SHARDED) ? 3 : this.#cluster.size))
        this.#cluster.violations.push(`${key} has ${copies.get(key) ?? 0} copies`);
  }
}
