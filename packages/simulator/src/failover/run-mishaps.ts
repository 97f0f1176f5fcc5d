// One run of a replicated database whose disks fail: the data, the agent's directory and the store, apart and together.
import type { Millis } from '@reknit/base';
import type { RoleMemory } from '@reknit/failover';
import { watchForLastCopy } from './beyond-repair.js';
import { type Files, withoutTail } from './files.js';
import type { Host } from './host.js';
import { followAdvice } from './operator.js';
import { OwedWrites } from './owed-writes.js';
import { FailoverSite, type FailoverSiteOptions } from './site.js';

/** Whatever heals by itself has done so by then. */
const HEALS_WITHIN_MS: Millis = 45_000;
const ADVICE_EVERY_MS: Millis = 15_000;
const ADVICE_STEPS_MAX = 12;

interface Snapshot {
  readonly files: Files;
  readonly memory: RoleMemory;
}

/** It happens to a host that is off. `other` is off too. */
type Mishap = (scene: { site: FailoverSite; host: Host; other: Host; snapshot: Snapshot; owed: OwedWrites }) => void;

const appearsLate =
  (mount: 'known' | 'unknown'): Mishap =>
  ({ site: { world }, host: { database, name } }) => {
    const { files } = database;
    database.wipe();
    database.lateVolumes++;
    database.isMounted = mount === 'unknown';
    world.after(world.random.below(25_000), () => {
      world.note(`the volume of ${name} appears`);
      database.lateVolumes--;
      database.isMounted = true;
      database.exchangeFiles(files);
    });
  };

const damagedAfter =
  (readable: (length: number, random: FailoverSite['world']['random']) => number | undefined): Mishap =>
  ({ host: { database }, site }) => {
    const length = readable(database.readableLog.length, site.world.random);
    // A snapshot is read whole or not at all.
    const isSnapshot = database.outside?.isSnapshot === true;
    database.exchangeFiles({
      ...database.files,
      isDamaged: database.data === 'present',
      readable: isSnapshot ? undefined : length,
    });
  };

const tear: Mishap = ({ host: { database }, site }) =>
  database.exchangeFiles({
    ...withoutTail(database.files, 1 + site.world.random.below(10)),
    isTorn: database.data === 'present',
  });

/** A timeline that somebody continues from an older state cannot be told from the original, so such a server begins a new one. */
const writeFromOutside: Mishap = ({ host: { database }, site: { hosts, world }, owed }) => {
  if (database.data !== 'present' || database.isDamaged || database.isTorn || database.isDisplaced) return;
  const isNewest = hosts.every((each) => each.database.isPrefixOf(database) && each.database.lateVolumes === 0);
  const histories = [database.kind === 'durable' && isNewest ? 'same' : 'new', 'snapshot'] as const;
  owed.writeFromOutside(database, 1 + world.random.below(60), histories[world.random.below(2)]!);
};

/** These may lie in a copy that no other one contains, so they do not have to heal without a person. */
const NEED_A_PERSON = ['are written from outside', 'are damaged at their end'];

const OF_DATA: Readonly<Record<string, Mishap>> = {
  'stay as they are': () => undefined,
  'go back': ({ host, snapshot }) => host.database.exchangeFiles(snapshot.files),
  'lose their tail': ({ host: { database }, site }) =>
    database.exchangeFiles(withoutTail(database.files, 1 + Math.floor(site.world.random.tail(40)))),
  vanish: ({ host }) => host.database.wipe(),
  'are damaged': damagedAfter(() => undefined),
  'are damaged in the middle': damagedAfter((length, random) => random.below(Math.max(1, length - 20))),
  'are damaged at their end': damagedAfter((length) => length),
  'are torn': tear,
  'are written from outside': writeFromOutside,
  'do not load for a while': ({ host: { database }, site: { world } }) => {
    database.failsToLoadUntil = world.now + world.random.below(25_000);
  },
  'are mounted late': appearsLate('known'),
  'appear late': appearsLate('unknown'),
  'are cloned': ({ host, other }) => host.database.exchangeFiles(other.database.files),
  'are swapped': ({ host, other }) => {
    const { files } = host.database;
    host.database.exchangeFiles(other.database.files);
    other.database.exchangeFiles(files);
  },
};

const OF_AGENT: Readonly<Record<string, Mishap>> = {
  'stays as it is': () => undefined,
  'goes back': ({ host, snapshot }) => void (host.memory = snapshot.memory),
  vanishes: ({ host }) => void (host.memory = { epoch: 0, version: 0 }),
};

const SETUPS: readonly Omit<FailoverSiteOptions, 'seed'>[] = [
  { kind: 'durable', mode: 'strict' },
  { kind: 'restoring' },
  { kind: 'durable', mode: 'sync' },
  { kind: 'restoring' },
  { kind: 'durable', mode: 'async' },
];

export interface MishapResult {
  readonly violations: readonly string[];
  readonly log: readonly string[];
  /** What the operator had to do. */
  readonly advice: readonly string[];
}

class MishapRun {
  readonly site: FailoverSite;
  readonly owed: OwedWrites;
  readonly advice: string[] = [];
  readonly #snapshots: { readonly hosts: readonly Snapshot[]; readonly restoreStore: () => void }[] = [];
  #isBeyondRepair = (): boolean => false;

  constructor(seed: number) {
    this.site = new FailoverSite({ ...SETUPS[seed % SETUPS.length]!, seed, leaseMs: 3000 });
    this.owed = this.site.clients.judge = new OwedWrites(this.site);
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.site.world.random.below(items.length)]!;
  }

  #takeSnapshots(): void {
    const { hosts, store } = this.site;
    const all = hosts.map(({ database, memory }) => ({ files: database.files, memory }));
    this.#snapshots.push({ hosts: all, restoreStore: store.backUp() });
  }

  /** Gives the database a past: snapshots, other primaries and restarts. */
  async use(): Promise<void> {
    const { site } = this;
    const { world } = site;
    do {
      await site.settle();
      site.primary.database.hasUnloggedRows = site.primary.database.kind === 'durable' && world.random.chance(0.3);
      const event = this.#pick(['nothing', 'switchover', 'crash', 'restart']);
      if (event === 'restart') await this.#stop(site.hosts, 'in order');
      this.#takeSnapshots();
      if (event === 'switchover') site.switchOver(site.primary, undefined, { acceptsLoss: true });
      if (event === 'crash') site.primary.database.end('killed');
    } while (world.random.chance(0.4));
    await world.run(1000);
    await site.settle();
    await world.run(1500 + world.random.below(world.random.chance(0.2) ? 30_000 : 5000));
  }

  async #stop(hosts: readonly Host[], how: 'in order' | 'now'): Promise<void> {
    for (const host of how === 'now' ? [] : hosts) {
      host.isParked = true;
      host.endProcess(how, 'its host shuts down');
    }
    await this.site.world.run(how === 'now' ? 0 : 600);
    for (const host of hosts) {
      host.powerOff();
      host.isParked = false;
    }
  }

  /** Returns true if it was one bad disk beside two good copies that report. */
  async strike(): Promise<boolean> {
    const { site } = this;
    const { world, hosts, store } = site;
    const { random } = world;
    const isSimple = random.chance(0.35);
    const first = hosts.indexOf(random.chance(0.5) ? site.primary : this.#pick(hosts));
    const order = [...hosts.slice(first), ...hosts.slice(0, first)];
    const victims = order.slice(0, isSimple ? 1 : 1 + random.below(hosts.length));
    if (!isSimple && random.chance(0.3)) {
      this.#pick(hosts).powerOff();
      await world.run(random.below(10_000));
    }
    const isTotal = random.chance(0.7);
    const off = isTotal ? hosts : victims;
    await this.#stop(off, this.#pick(['in order', 'now'] as const));
    const hasSuccessor = site.settings.mode === 'async' || !isTotal || site.record?.synchronous.length === 1;
    const past = this.#pick(this.#snapshots);
    this.#takeSnapshots();
    const mishaps = this.#damage(victims, isSimple ? victims : off, past.hosts);
    this.#isBeyondRepair = watchForLastCopy(hosts.map(({ database }) => database));
    const ofStore = isSimple || !isTotal ? 'stays' : this.#pick(['stays', 'stays', 'goes back', 'vanishes']);
    world.note(`MISHAP: the store ${ofStore}; off are ${off.map(({ name }) => name).join()}`);
    if (ofStore !== 'stays') (ofStore === 'goes back' ? past.restoreStore : store.backUp('nothing'))();
    this.#boot(
      victims,
      isSimple ? 'together' : this.#pick(['together', 'together', 'in any order', 'victims first', 'victims first']),
    );
    return isSimple && hasSuccessor && !mishaps.some((each) => NEED_A_PERSON.includes(each));
  }

  /** Only the second layer helps if the hosts with the good copies return last. */
  #boot(victims: readonly Host[], order: 'together' | 'in any order' | 'victims first'): void {
    const { world, hosts } = this.site;
    const spreadMs = { together: 1500, 'in any order': 30_000, 'victims first': 5000 }[order];
    for (const host of hosts) {
      const afterMs = order === 'victims first' && !victims.includes(host) ? 20_000 : 0;
      world.after(afterMs + world.random.below(spreadMs), () => host.startAgent());
    }
  }

  /** Returns what has happened to the data. */
  #damage(victims: readonly Host[], off: readonly Host[], past: readonly Snapshot[]): readonly string[] {
    const { site, owed } = this;
    const { world, hosts } = site;
    const draw = (): readonly string[] => [OF_DATA, OF_AGENT].map((table) => this.#pick(Object.keys(table)));
    // A virtual machine goes back with all its disks.
    const shared = this.#pick([['go back', 'goes back'], draw(), draw(), undefined]);
    return victims.map((host) => {
      const [data = '', agent = ''] = shared ?? draw();
      const other = this.#pick(data === 'are swapped' ? off : hosts);
      world.note(`MISHAP: on ${host.name} the data ${data} (other: ${other.name}), and the agent's directory ${agent}`);
      for (const mishap of [OF_DATA[data], OF_AGENT[agent]])
        mishap?.({ site, host, other, owed, snapshot: past[hosts.indexOf(host)]! });
      if (world.random.chance(0.25)) {
        world.note(`MISHAP: on ${host.name} the tools fail`);
        host.database.toolsFailUntil = world.now + world.random.below(25_000);
      }
      return data;
    });
  }

  /** Waits for the late hosts and volumes, and then lets the operator act until the database is whole. */
  async recover(mustHeal: boolean): Promise<void> {
    const { site, owed } = this;
    const { world } = site;
    await world.run(mustHeal ? 0 : 10_000);
    if (!mustHeal && world.random.chance(0.3)) this.#act();
    await world.runUntil(
      () => site.hosts.every(({ agent, database }) => agent !== undefined && database.lateVolumes === 0),
      30_000,
    );
    await world.run(2000);
    if (!(await world.runUntil(() => site.isWhole, mustHeal ? HEALS_WITHIN_MS : ADVICE_EVERY_MS)) && mustHeal)
      world.violate('one bad disk beside two good copies does not heal without a person');
    for (let steps = 0; world.violations.length === 0; steps++) {
      if (site.primary.database.takesWrites) owed.checkKept();
      if (site.isWhole || this.#isBeyondRepair()) return;
      if (steps === ADVICE_STEPS_MAX) world.violate('following the advice does not make the database whole');
      this.#act();
      await world.runUntil(() => site.isWhole, ADVICE_EVERY_MS);
    }
  }

  #act(): void {
    const done = followAdvice(this.site, this.owed);
    if (done === undefined) return;
    this.advice.push(done);
    this.site.world.note(`the operator ${done}`);
  }
}

/** The seed also chooses the kind of database and its mode. */
export async function runMishaps(seed: number): Promise<MishapResult> {
  const run = new MishapRun(seed);
  const { world, hosts } = run.site;
  await run.use();
  const isSimple = await run.strike();
  const isDouble = world.random.chance(0.4);
  if (isDouble) {
    await world.run(world.random.below(40_000));
    await run.strike();
  }
  await run.recover(isSimple && !isDouble);
  for (const { name, report } of hosts) world.note(`${name} ends with: ${report?.problem ?? report?.whyNotPromoted}`);
  return { violations: world.violations, log: world.log, advice: run.advice };
}
