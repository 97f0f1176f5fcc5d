// The faults of the soak. Each one lasts until what it must cause has happened, and is then healed.
import { setTimeout as sleep } from 'node:timers/promises';
import { termOf } from '@reknit/drill/kit';
import type { Undo } from '@reknit/drill/rig';
import { both, HOSTS, type Host, MACHINES, othersOf } from './machines.js';
import type { DatabaseSite } from './site.js';
import { AGENT, type Reknit } from './systems/reknit.js';

/** The default lease is 10 s, so whatever follows from its end has happened by then. */
const beyondLease = ({ leaseMs }: Reknit): number => leaseMs + 4000;

/** This is twice the default of `maxLag`. */
const BEYOND_MAX_LAG_BYTES = 2 * 2 ** 20;

export interface Scene {
  readonly site: DatabaseSite;
  readonly reknit: Reknit;
  readonly primary: Host;
  /** The synchronous one comes first. */
  readonly replicas: readonly Host[];
  /** Returns a number from 0 to below 1. */
  readonly random: () => number;
  /** The plans that were approved in this round. */
  readonly approved: readonly string[];
  readonly say: (text: string) => void;
  readonly object: (text: string) => void;
}

type Strike = (scene: Scene, host: Host) => Undo | Promise<Undo>;
const nothing: Undo = () => {};

/** What can happen to one host. Whatever was killed is started again after each round. */
const STRIKES = {
  'kill-database': ({ site, random }, host) => {
    site.machines.kill(host, random() < 0.5 ? site.database.mainProcess : site.database.processes);
    return nothing;
  },
  'freeze-database': ({ site }, host) => site.machines.freeze(host, site.database.processes),
  'kill-agent': ({ reknit }, host) => {
    reknit.killAgent(host);
    return nothing;
  },
  'freeze-agent': ({ site }, host) => site.machines.freeze(host, AGENT),
  'freeze-host': ({ site }, host) => both(site.machines.freeze(host), site.machines.isolate(host)),
  'lose-host': async ({ site }, host) => {
    const undo = site.machines.isolate(host);
    await site.machines.powerOff([host]);
    return undo;
  },
  'fill-disk': ({ site }, host) => site.machines.fillDisk(host),
  cut: ({ site }, host) => site.machines.isolate(host),
  'cut-outgoing': ({ site }, host) => site.machines.drop([host], othersOf(host)),
  'cut-incoming': ({ site }, host) => site.machines.drop(othersOf(host), [host]),
} satisfies Record<string, Strike>;
type StrikeName = keyof typeof STRIKES;

/** After these the same host may serve again, because its agent restarts what has failed, or is itself replaced. */
const REPAIRED_IN_PLACE: readonly StrikeName[] = ['kill-database', 'freeze-database', 'freeze-agent'];

const pick = <T>({ random }: Scene, choices: readonly T[]): T => choices[Math.floor(random() * choices.length)]!;

async function strike(scene: Scene, name: StrikeName, host: Host): Promise<Undo> {
  const role = host === scene.primary ? 'primary' : host === scene.replicas[0] ? 'first replica' : 'second replica';
  scene.say(`${name} on ${host} (${role})`);
  return await STRIKES[name](scene, host);
}

/** Clients must be served again while the fault lasts, by a new term. */
const onPrimary = (name: StrikeName) => async (scene: Scene) => {
  const { site, reknit, primary, replicas } = scene;
  const before = termOf(site.checker.writes.at(-1)!);
  const undo = await strike(scene, name, primary);
  const hosts = REPAIRED_IN_PLACE.includes(name) ? HOSTS : replicas;
  const isServed = (): boolean => {
    const write = site.checker.writeAfter(performance.now() - 1000, hosts);
    return write !== undefined && termOf(write) !== before;
  };
  await site.waitFor('a new primary', async () => (isServed() ? undefined : 'none acknowledges a write'), 50);
  const witness = pick(scene, replicas);
  await site.waitFor(`the status on ${witness}`, async () => {
    const named = await reknit.primariesSeenFrom(witness);
    return named.length === 1 && hosts.includes(named[0] as Host) ? undefined : `it names [${named}] as the primary`;
  });
  undo();
};

/** Clients must be served while a replica is away for longer than the lease, and the primary must stay. */
async function onReplica(scene: Scene): Promise<void> {
  const undo = await strike(scene, pick(scene, Object.keys(STRIKES) as StrikeName[]), pick(scene, scene.replicas));
  await sleep(beyondLease(scene.reknit));
  await scene.site.service();
  if (scene.site.primary !== scene.primary) scene.object('the fault of a replica has moved the primary');
  undo();
}

/** The fault ends at about the time at which the primary is fenced or replaced. */
async function brief(scene: Scene): Promise<void> {
  const undo = await strike(scene, pick(scene, ['cut', 'cut-incoming', 'freeze-agent', 'kill-agent']), scene.primary);
  const ms = Math.round(scene.random() * 1.1 * scene.reknit.leaseMs);
  scene.say(`for ${ms} ms`);
  await sleep(ms);
  undo();
}

async function cutLink(scene: Scene): Promise<void> {
  const other = pick(scene, scene.reknit.options.store === 'etcd' ? othersOf(scene.primary) : scene.replicas);
  scene.say(`cut between ${scene.primary} (primary) and ${other}`);
  const undo = scene.site.machines.isolate(scene.primary, [other]);
  await sleep(beyondLease(scene.reknit));
  await scene.site.service();
  undo();
}

async function stopStore({ site, reknit, primary, say, object }: Scene): Promise<void> {
  say('the store stops');
  const failures = site.checker.failuresOn(primary);
  const undo = reknit.stopStore();
  await sleep(beyondLease(reknit));
  await site.service([primary]);
  undo();
  await site.settle();
  const failed = site.checker.failuresOn(primary) - failures;
  if (failed > 0) object(`the primary failed ${failed} writes although only the store was stopped`);
}

async function powerLoss(scene: Scene): Promise<void> {
  const order = MACHINES.map((machine) => ({ machine, at: scene.random() })).sort((left, right) => left.at - right.at);
  scene.say(`power loss; the machines return in the order ${order.map(({ machine }) => machine).join(', ')}`);
  await scene.site.machines.powerOff(MACHINES);
  for (const { machine } of order) {
    await sleep(scene.random() * 4000);
    scene.reknit.boot(machine);
  }
}

/** No service is demanded until both are healed. */
async function secondFault(scene: Scene): Promise<void> {
  const first = pick(scene, ['kill-database', 'lose-host', 'cut'] as const);
  const undoFirst = await strike(scene, first, scene.primary);
  // A killed database is replaced at once, and a silent host after its lease.
  const ms = Math.round(first === 'kill-database' ? scene.random() * 600 : (0.8 + 0.4 * scene.random()) * scene.reknit.leaseMs);
  await sleep(ms);
  scene.say(`after ${ms} ms`);
  const second = pick(scene, ['kill-database', 'kill-agent', 'lose-host', 'cut'] as const);
  const undoSecond = await strike(scene, second, pick(scene, [scene.replicas[0]!, ...scene.replicas]));
  await sleep(scene.random() * beyondLease(scene.reknit));
  both(undoFirst, undoSecond)();
}

/** Both replicas fall behind by more than `maxLag`, and then the primary is lost. */
async function staleReplicas(scene: Scene): Promise<void> {
  const { site, reknit, primary, replicas } = scene;
  scene.say('the replicas fall behind');
  const undoLag = site.machines.drop([primary], replicas, `ipproto tcp sport ${site.database.port}`);
  await site.checker.ask(primary, (connection) => connection.writeBallast(BEYOND_MAX_LAG_BYTES));
  for (const host of replicas)
    await site.waitFor(`the warning on ${host}`, async () => ((await reknit.whyNoFailover(host)) ? undefined : 'there is none'));
  const undo = await strike(scene, 'lose-host', primary);
  await site.service(replicas);
  // The command that approves may end after the promotion.
  await site.waitFor('the approval', async () =>
    scene.approved.length > 0 ? undefined : 'a stale replica was promoted without one',
  );
  both(undoLag, undo)();
}

async function switchover(scene: Scene): Promise<void> {
  const target = pick(scene, scene.replicas);
  scene.say(`switchover from ${scene.primary} to ${target}`);
  const refusal = await scene.reknit.switchover(pick(scene, HOSTS), target);
  if (refusal === undefined) await scene.site.service([target]);
  else scene.object(`the switchover failed: ${refusal}`);
}

export const FAULTS: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  ...Object.fromEntries((Object.keys(STRIKES) as StrikeName[]).map((name) => [name, onPrimary(name)])),
  replica: onReplica,
  brief,
  'cut-link': cutLink,
  'stop-store': stopStore,
  'power-loss': powerLoss,
  'second-fault': secondFault,
  'stale-replicas': staleReplicas,
  switchover,
};
