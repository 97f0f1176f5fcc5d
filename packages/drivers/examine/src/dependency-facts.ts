// Collects what this agent knows of the components that an instance depends on or calls.
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Millis } from '@reknit/base';
import { CURRENT_MS, type DatabaseActivity, type DependencyFacts, isNearLimit } from '@reknit/diagnosis/causes';
import { probedPort, within } from '@reknit/linux';
import { isFront } from '@reknit/proxy';
import { shareNetwork } from './calls/service-map.js';
import { descriptorsOf, ownSockets, type TcpSocket } from './descriptors.js';
import type { ExaminedInstance } from './examined-instance.js';
import { postmasterServing, readTitles } from './process-titles.js';
import { programsOf } from './program-kind.js';
import type { Recorder } from './recorder.js';
import type { SubjectView } from './subject-view.js';
import { showsSessions } from './unmanaged-databases.js';

const DATABASE_MS_MAX: Millis = 1500;
/** Each failing instance reads the descriptors of the others, so the cost grows with the square of their number. */
const SIBLINGS_MAX = 16;

export interface Neighbour {
  readonly view: SubjectView;
  /** This is undefined if it has never run under this agent. */
  readonly recorder: Recorder | undefined;
  /** It returns undefined at once unless this is a database that shows its sessions. */
  activity(): Promise<DatabaseActivity | undefined> | undefined;
}

export interface Calls {
  readonly from: SubjectView;
  /** The addresses that it was seen connected to, or that its errors mention. */
  readonly addresses: readonly string[];
  /** The subject that each of those addresses or of the names in its errors leads to, where a unit or a container has it. */
  readonly subjects: Readonly<Record<string, string>>;
  /** The components of this host that it is known to call. */
  readonly callees: readonly string[];
  readonly outgoing: readonly TcpSocket[];
  readonly failing: readonly string[];
  /** Its probe or its clients get no answer, or it logs timeouts. */
  readonly waits: boolean;
}

/** @param caller the view of the instance that would use them */
export function addressesOf(neighbour: Neighbour, caller: SubjectView): readonly string[] {
  const { instance, component } = neighbour.view.managed;
  const { peers = [], proxyPort } = component.replication ?? {};
  const ports = [instance.port, probedPort(instance.detect), proxyPort, component.proxy?.port].filter(
    (port) => port !== undefined,
  );
  const hosts = ['127.0.0.1', ...peers.map(({ address }) => address)];
  const declared = hosts.flatMap((host) => ports.map((port) => `${host}:${port}`));
  return [...new Set([...declared, ...learntAddressesOf(neighbour, caller)])];
}

/** Returns where a caller finds a unit or a container, which declares no address to Reknit. */
function learntAddressesOf({ view: { owned }, recorder }: Neighbour, caller: SubjectView): readonly string[] {
  if (owned === undefined) return [];
  const { network, wiring } = owned;
  const ports = [...(recorder?.habits.ports ?? []), ...(network?.ports ?? [])];
  const onLoopback = caller.owned?.network !== undefined ? [] : network === undefined ? ports : wiring.publishedPorts;
  const hosts = network?.addresses ?? [];
  return [...onLoopback.map((port) => `127.0.0.1:${port}`), ...hosts.flatMap((host) => ports.map((port) => `${host}:${port}`))];
}

/** Adds what the other instances of its program hold of a database that has no connections left. */
export async function withSiblings(
  dependency: DependencyFacts,
  own: ExaminedInstance,
  all: readonly Neighbour[],
  sockets: readonly TcpSocket[],
): Promise<DependencyFacts> {
  if (dependency.relation === 'self' || !isNearLimit(dependency.database?.connections)) return dependency;
  const toDatabase = sockets.filter(({ remote }) => dependency.addresses.includes(remote));
  const siblings = all.filter(({ view: { managed } }) => managed !== own && managed.component.name === own.component.name);
  const siblingConnections: number[] = [];
  for (const { view } of siblings.slice(0, SIBLINGS_MAX)) {
    siblingConnections.push(ownSockets(toDatabase, descriptorsOf(view.pids())).outgoing.length);
    await nextTurn();
  }
  return { ...dependency, siblingConnections };
}

const leadingTo = ({ view }: Neighbour, { subjects }: Calls): readonly string[] =>
  Object.keys(subjects).filter((address) => subjects[address] === view.managed.instance.subject);

export async function collectDependencies(
  own: ExaminedInstance,
  all: readonly Neighbour[],
  calls: Calls,
  stamp: () => number,
): Promise<readonly DependencyFacts[]> {
  const { name: ownName, policy, replication } = own.changes.component;
  const isDatabase = replication !== undefined || showsSessions(calls.from);
  const isCalled = (each: Neighbour): boolean =>
    calls.callees.includes(each.view.managed.component.name) ||
    leadingTo(each, calls).length > 0 ||
    addressesOf(each, calls.from).some((address) => calls.addresses.includes(address));
  const called = all
    .filter(isCalled)
    .map(({ view }) => view.managed)
    .filter(
      ({ component, instance }) =>
        component.name !== ownName && !isFront(component) && !policy.dependsOn.includes(instance.subject),
    );
  const relations = new Map<string, DependencyFacts['relation']>([
    ...called.map(({ component }) => [component.name, 'called'] as const),
    ...policy.dependsOn.map((name) => [name, 'declared'] as const),
    ...(isDatabase ? [[own.instance.subject, 'self'] as const] : []),
  ]);
  const facts = [...relations].flatMap(([name, relation]) => {
    const instances = all.filter(({ view: { managed } }) => managed.component.name === name || managed.instance.subject === name);
    return instances.some(({ view }) => view.managed.component.policy.oneShot)
      ? []
      : [describe({ name, relation }, instances, calls, stamp)];
  });
  const components = await Promise.all(facts);
  return [...components, ...(await outsideDatabaseAmong(calls, components))];
}

/** Finds a PostgreSQL of this machine that is no component, by a session that the program has there. */
async function outsideDatabaseAmong(calls: Calls, components: readonly DependencyFacts[]): Promise<readonly DependencyFacts[]> {
  const others = calls.outgoing.filter(({ remote }) => components.every(({ addresses }) => !addresses.includes(remote)));
  const postmaster = calls.waits && others.length > 0 ? postmasterServing(others.map(({ local }) => local)) : undefined;
  const database = postmaster === undefined ? undefined : await within(DATABASE_MS_MAX, readTitles(postmaster));
  const address = others.find(({ localPort }) => database?.sessions.some(({ clientPort }) => clientPort === localPort))?.remote;
  if (address === undefined) return [];
  const clientPorts = others.flatMap(({ remote, localPort }) => (remote === address ? localPort : []));
  return [{ name: 'PostgreSQL', relation: 'outside', addresses: [address], state: 'unknown', errors: [], database, clientPorts }];
}

async function describe(
  named: Pick<DependencyFacts, 'name' | 'relation'>,
  instances: readonly Neighbour[],
  calls: Calls,
  stamp: () => number,
): Promise<DependencyFacts> {
  const addresses = [...new Set(instances.flatMap((each) => [...addressesOf(each, calls.from), ...leadingTo(each, calls)]))];
  const running = instances.filter(({ view }) => view.pids().length > 0);
  const serving = running.flatMap(({ view, recorder }) => {
    const probe = recorder?.checkProbes(view, true);
    if (probe === undefined) return recorder?.run.well === undefined ? [] : [{ probeMs: 0 }];
    const probeMs = Math.max(probe.tookMs, stamp() - (probe.pendingSince ?? stamp()));
    return probe.answer.outcome === 'good' ? [{ probeMs, usualProbeMs: recorder?.usualProbeMs }] : [];
  });
  // Instances on other hosts may serve, and only the engine knows of them.
  const isAllHere =
    instances.length > 0 && instances.every(({ view }) => (view.managed.component.policy.hosts ?? []).length === 0);
  const failure = running.length > 0 ? 'failing' : 'down';
  const startedAt = Math.max(0, ...running.map(({ recorder }) => (recorder?.run.lastGood ? recorder.run.startedAt : 0)));
  const databases = await Promise.all(running.map((each) => askDatabase(each, stamp)));
  return {
    ...named,
    addresses,
    programs: programsOf(running[0]?.view.pids() ?? []),
    ...(instances.some(({ view }) => shareNetwork(view, calls.from)) && { isFoundByName: true, startedAt }),
    state: serving.length > 0 ? 'up' : isAllHere || calls.failing.includes(named.name) ? failure : 'unknown',
    ...serving.sort((a, b) => a.probeMs - b.probeMs)[0],
    errors: databases.flatMap((each) => each?.errors ?? []),
    // The instance with the most clients is the one in use.
    database: databases.flatMap((each) => each?.activity ?? []).sort((a, b) => b.connections.used - a.connections.used)[0],
    clientPorts: calls.outgoing.filter(({ remote }) => addresses.includes(remote)).map(({ localPort }) => localPort),
  };
}

async function askDatabase(
  neighbour: Neighbour,
  stamp: () => number,
): Promise<{ readonly activity: DatabaseActivity; readonly errors: readonly string[] } | undefined> {
  const { view, recorder } = neighbour;
  const asking = neighbour.activity();
  const activity = asking && (await within(DATABASE_MS_MAX, asking));
  if (activity === undefined) return undefined;
  await recorder?.logs.read(view, stamp, 'sample');
  return { activity, errors: recorder?.logs.errors.headlinesSince(stamp() - CURRENT_MS) ?? [] };
}
