// One run of a replicated database under overlapping random faults.
import type { Millis } from '@reknit/base';
import { ADMIN_COMMANDS, COMMAND_FAULTS } from './database.js';
import type { Host } from './host.js';
import { FailoverSite, type FailoverSiteOptions } from './site.js';
import { STORE } from './world.js';

/** Begins a fault, and returns the function that ends it. */
type Fault = (site: FailoverSite, host: Host) => (() => void) | undefined;

const restarted = (host: Host) => (): void => host.startAgent();

function cutting(choose: (site: FailoverSite, host: Host) => void): Fault {
  return (site, host) => {
    const before = new Set(site.world.cuts);
    choose(site, host);
    const added = [...site.world.cuts].filter((cut) => !before.has(cut));
    return () => {
      for (const cut of added) site.world.cuts.delete(cut);
    };
  };
}

const FAULTS: Readonly<Record<string, Fault>> = {
  'killed database': (_, { database }) => void database.end('killed'),
  'stopped database': (_, host) => void (host.agent !== undefined && host.endProcess('in order', 'an operator restarts it')),
  'frozen database': (_, { database }) => void (database.isFrozen = database.process !== undefined),
  'killed agent': (_, host) => {
    host.killAgent();
    return restarted(host);
  },
  'frozen agent': (_, host) => {
    host.freeze('agent');
    return () => host.thaw();
  },
  'lost host': (_, host) => {
    host.powerOff();
    return restarted(host);
  },
  'power loss of all': ({ hosts, store, world }) => {
    for (const host of hosts) host.powerOff();
    store.isUp = false;
    return () => {
      store.resume('extended');
      for (const host of hosts) world.after(world.random.below(20_000), restarted(host));
    };
  },
  'full disk': (_, { database }) => {
    database.isDiskFull = true;
    return () => void (database.isDiskFull = false);
  },
  'hanging disk': (_, { database }) => {
    database.isDiskHung = true;
    return () => void (database.isDiskHung = false);
  },
  'failing command': ({ hosts, world }, host) => {
    const { random } = world;
    const command = ADMIN_COMMANDS[random.chance(0.5) ? 0 : random.below(ADMIN_COMMANDS.length)]!;
    const fault = COMMAND_FAULTS[random.below(COMMAND_FAULTS.length)]!;
    const affected = random.chance(0.5) ? hosts : [host];
    world.note(`${command} ${fault} on ${affected.map(({ name }) => name).join()}`);
    for (const { database } of affected) database.commandFaults.set(command, fault);
    return () => {
      for (const { database } of affected) database.commandFaults.delete(command);
    };
  },
  'unlogged table': ({ primary: { database } }) =>
    void (database.hasUnloggedRows = database.isPrimary && database.kind === 'durable'),
  'lagging replica': ({ clients }, { name }) => {
    clients.lagging.add(name);
    return () => void clients.lagging.delete(name);
  },
  'stopped store': ({ store, world }) => {
    store.isUp = false;
    return () => store.resume(world.random.chance(0.5) ? 'extended' : 'as they were');
  },
  'slow network': ({ world }) => {
    world.slowShare = 0.2;
    return () => void (world.slowShare = 0);
  },
  isolation: cutting((site, host) => site.isolate(host)),
  'cut from the store': cutting((site, { name }) => site.cut(name, [STORE])),
  'lost answers of the store': cutting((site, { name }) => site.cut(STORE, [name], 'one way')),
  'one-way cuts': cutting((site, { name }) => {
    for (const other of [STORE, ...site.hosts.map((each) => each.name)].filter(() => site.world.random.chance(0.6))) {
      const [from, to] = site.world.random.chance(0.5) ? [name, other] : [other, name];
      site.cut(from, [to], 'one way');
    }
  }),
  switchover: (site, host) =>
    void site.switchOver(
      host,
      site.world.random.chance(0.5) ? undefined : site.hosts[site.world.random.below(site.hosts.length)]?.name,
    ),
  restore: (site, host) => void site.restore(host),
  pause: (_, host) => {
    host.restraint = { kind: 'held', text: 'it is paused' };
    return () => void (host.restraint = undefined);
  },
};

const SETUPS: readonly Omit<FailoverSiteOptions, 'seed'>[] = [
  { kind: 'durable', mode: 'sync' },
  { kind: 'durable', mode: 'strict' },
  { kind: 'durable', mode: 'async', restartForMs: 30_000 },
  { kind: 'volatile' },
  { kind: 'restoring' },
  { kind: 'durable', mode: 'sync', hosts: 2 },
  { kind: 'durable', mode: 'sync', hosts: 5 },
];

export interface FailoverResult {
  readonly violations: readonly string[];
  readonly log: readonly string[];
  readonly epochs: number;
  readonly acknowledged: number;
}

/** The seed also chooses the kind of database, its mode, its lease and the number of hosts. */
export async function runFailover(seed: number, faultsForMs: Millis = 90_000): Promise<FailoverResult> {
  const setup = SETUPS[seed % SETUPS.length]!;
  const site = new FailoverSite({ ...setup, seed, leaseMs: seed % 2 === 0 ? 10_000 : 3000 });
  const { world, hosts } = site;
  const { random } = world;
  const names = Object.keys(FAULTS).filter(() => random.chance(0.6));
  await site.settle();
  // Agents also die in the middle of their work.
  const dyingShare = random.chance(0.5) ? 0.02 : 0;
  site.onEffect = (host) => {
    if (!random.chance(dyingShare)) return;
    world.note(`the agent of ${host.name} is killed after an effect`);
    host.killAgent();
    world.after(random.tail(3000), restarted(host));
  };
  let isOver = false;
  for (
    const end = world.now + faultsForMs;
    world.now < end && world.violations.length === 0;
    await world.run(random.tail(6000))
  ) {
    const name = names[random.below(names.length)] ?? 'killed database';
    const host = random.chance(0.5) ? site.primary : hosts[random.below(hosts.length)]!;
    const forMs = random.below(random.chance(0.3) ? 45_000 : 15_000);
    world.note(`FAULT: ${name} on ${host.name} for ${forMs} ms`);
    const undo = FAULTS[name]!(site, host);
    world.after(forMs, () => isOver || undo?.());
  }
  isOver = true;
  site.onEffect = () => undefined;
  world.note('all faults end');
  await site.settle();
  // The instance whose restore is abandoned may have had the only complete copy.
  const isAbandoned = world.log.some((line) => line.includes('the restore is abandoned'));
  if (site.approvals > 0 && setup.kind === 'durable' && !isAbandoned)
    world.violate('an approval was needed, although no data were lost');
  if (world.log.some((line) => line.includes('reknit copies'))) world.violate('a copy was kept, although no disk lost data');
  return {
    violations: world.violations,
    log: world.log,
    epochs: site.record?.epoch ?? 0,
    acknowledged: site.clients.acknowledged.length,
  };
}
