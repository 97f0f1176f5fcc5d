// Learns whom the units and containers call while they are well. The survey of habits sees only the TCP connections that are open at
// that moment. This adds the Unix sockets and the brief connections. It reads a network only if that has had traffic, and less often
// each time, because the calls of a service seldom change.
import { backOffMs } from '@reknit/base';
import { hostOf, onMachine, portOf } from '@reknit/diagnosis/causes';
import { probedPort, readLink } from '@reknit/linux';
import { machineId } from '../addresses.js';
import { descriptorsOf } from '../descriptors.js';
import type { Habits } from '../habits.js';
import { watchBriefCalls, watchCallsOf } from './brief-calls.js';
import { componentOf, listensOf, type Service, type ServiceMap } from './service-map.js';
import { type Connection, countOpens, countPackets, readConnections, readUnixClients, readUnixSockets } from './socket-tables.js';
import { namedBy } from './traffic.js';
import { WatchPlan } from './watch-plan.js';

const CONTAINER_AGAIN = { first: 4000, max: 20 * 60_000 };
const FAILING_AGAIN = { first: 30_000, max: 3_600_000 };
const HOST_AGAIN = { first: 4000, max: 120_000 };
/** The tables of one network take up to 20 ms. */
const NETWORKS_MAX = 6;
/** A container sends a few packets without any connection, as when it looks for a router. */
const PACKETS_MIN = 4;
/** Calls to these ports of a public address mostly leave the fleet. */
const OUTSIDE_PORTS = [53, 80, 443];

interface Surveyed extends Service {
  readonly recorder: NonNullable<Service['recorder']>;
}

interface Pace {
  readings: number;
  dueAt: number;
  /** The counters of the network at its last reading. */
  opens: number;
  packets: number;
}

const newPace = (): Pace => ({ readings: 0, dueAt: 0, opens: 0, packets: 0 });
const networkPidOf = ({ view }: Service): number | undefined => view.owned?.network?.pid;

export class CallSurvey {
  /** The watch for brief calls that is under way. */
  watching: Promise<void> | undefined;
  /** Each is for one process of a container. */
  #paces: Map<number, Pace> = new Map();
  #ofHost: Pace = newPace();
  #units: ReadonlySet<string> = new Set();
  #unixEnds: ReadonlySet<string> = new Set();
  readonly #surveyedAt: WeakMap<Habits, number> = new WeakMap();
  readonly #failing: WeakMap<Habits, Pick<Pace, 'readings' | 'dueAt'>> = new WeakMap();
  readonly #plan: WatchPlan = new WatchPlan();
  #hasEnded = false;

  async look(map: ServiceMap, now: number, networksMax: number = NETWORKS_MAX): Promise<void> {
    const all = map.services.filter((each): each is Surveyed => each.recorder !== undefined);
    for (const each of all) this.#noteSurvey(each, map);
    const owned = all.filter(({ view }) => view.owned !== undefined);
    const containers = owned.filter((each) => networkPidOf(each) !== undefined);
    const units = owned.filter(usesHostNetwork);
    await this.#readContainers(containers, map, now, networksMax);
    await this.#readHost(units, map, now);
  }

  /** It fails with an error that names nobody. The next examination tells whom it was caught calling. */
  watchFailing(service: Surveyed, now: number): void {
    const { habits } = service.recorder;
    const last = this.#failing.get(habits);
    if (this.watching !== undefined || networkPidOf(service) !== undefined || now < (last?.dueAt ?? 0)) return;
    const readings = last === undefined || now > last.dueAt + FAILING_AGAIN.max ? 0 : last.readings + 1;
    this.#failing.set(habits, { readings, dueAt: now + backOffMs(FAILING_AGAIN, readings) });
    this.watching = watchCallsOf(service, {
      hasIpv6: readings % 2 === 1,
      isDone: () => this.#hasEnded,
      onCall: (_, called) => called.startsWith('/') || habits.notePeers([called]),
    })
      .catch(() => undefined)
      .finally(() => (this.watching = undefined));
  }

  end(): void {
    this.#hasEnded = true;
  }

  /** Resolves the connections of a new survey while their addresses still mean the same. */
  #noteSurvey(service: Surveyed, map: ServiceMap): void {
    const { habits } = service.recorder;
    const { at, connections = [] } = habits.usualBefore(Number.POSITIVE_INFINITY) ?? {};
    if (at === undefined || at === this.#surveyedAt.get(habits)) return;
    this.#surveyedAt.set(habits, at);
    // Containers with names of their own come and go all day.
    for (const name of habits.callees) if (!map.services.some((each) => componentOf(each) === name)) habits.callees.delete(name);
    for (const address of new Set(connections)) noteCallee(service, map.find(address, service.view).container);
    const pid = networkPidOf(service);
    const sockets = pid === undefined ? [] : readUnixSockets(pid);
    const own = sockets.flatMap(({ isListening, path }) => (isListening ? (path ?? []) : []));
    for (const path of new Set(sockets.flatMap((each) => each.path ?? [])))
      if (!own.includes(path)) noteCallee(service, serverOf(path, map));
  }

  async #readContainers(containers: readonly Surveyed[], map: ServiceMap, now: number, max: number): Promise<void> {
    this.#paces = new Map(containers.map((each) => [networkPidOf(each)!, this.#paces.get(networkPidOf(each)!) ?? newPace()]));
    const paceOf = (service: Service): Pace => this.#paces.get(networkPidOf(service)!)!;
    const due = containers.filter((each) => paceOf(each).dueAt <= now).sort((a, b) => paceOf(a).dueAt - paceOf(b).dueAt);
    const busy = due.values().flatMap((service) => {
      const [pid, pace] = [networkPidOf(service)!, paceOf(service)];
      const packets = countPackets(pid);
      const opens = packets - pace.packets < PACKETS_MIN ? pace.opens : countOpens(pid);
      return opens === pace.opens ? [] : [{ service, pid, pace, opens, packets }];
    });
    for (const { service, pid, pace, opens, packets } of busy.take(max)) {
      Object.assign(pace, { opens, packets, dueAt: now + backOffMs(CONTAINER_AGAIN, 2 * pace.readings++) });
      const connections = await readConnections(pid);
      noteContainersAmongClients(connections, map, () => service);
      // The connections of a shared network may be those of the other container.
      if (map.services.some((other) => sharesNetwork(other, pid))) continue;
      const isOwnPort = (local: string): boolean => service.recorder.habits.ports.includes(portOf(local));
      for (const { local, remote, isIncoming } of connections)
        if (!isIncoming && !isOwnPort(local) && !remote.startsWith('127.')) noteCall(service, remote, map);
    }
  }

  async #readHost(units: readonly Surveyed[], map: ServiceMap, now: number): Promise<void> {
    const names = new Set(units.map(componentOf));
    if (!names.isSubsetOf(this.#units)) [this.#ofHost, this.#unixEnds] = [newPace(), new Set()];
    this.#units = names;
    const [pace, [unit]] = [this.#ofHost, units];
    if (unit === undefined || now < pace.dueAt) return;
    const served = readUnixSockets('self').filter(({ isListening, path }) => !isListening && isServerPath(path));
    const ends = new Set(served.map(({ target }) => target));
    const [opens, hasNewEnds] = [countOpens('self'), !ends.isSubsetOf(this.#unixEnds)];
    if (opens === pace.opens && !hasNewEnds) return;
    Object.assign(pace, { opens, dueAt: now + backOffMs(HOST_AGAIN, pace.readings++) });
    this.#unixEnds = ends;
    if (hasNewEnds) await noteUnixClients(units, map);
    const connections = await readConnections('self');
    noteContainersAmongClients(connections, map, (local) => map.serviceAt(local, unit.view));
    const closed = connections.filter(({ target }) => target === undefined);
    const callers = units.filter((each) => !isDatabase(each));
    if (closed.length > 0 && callers.length > 0 && this.watching === undefined) this.#watchIfDue(closed, callers, map, now);
  }

  #watchIfDue(closed: readonly Connection[], callers: readonly Surveyed[], map: ServiceMap, now: number): void {
    // A closed Unix socket leaves no trace, so a database that has one is watched for while there is any traffic.
    const databases = map.services.filter((each) => isDatabase(each) && listensOf(each).some(isServerPath));
    const called = new Set([...briefCallsAmong(closed, map, callers[0]!), ...databases.map(componentOf)]);
    const named = callers.flatMap((each) => namedBy(each.view, each.recorder.habits, map).map((one) => calleeAt(one, each, map)));
    const open = new Set(this.#plan.take([...called], new Set(named), now));
    if (open.size === 0) return;
    this.watching = watchBriefCalls({
      callers,
      hasIpv6: closed.some(({ isFromIpv6 }) => isFromIpv6),
      isDone: () => this.#hasEnded || open.size === 0,
      onCall: (caller, address) => {
        const name = calleeAt(address, caller, map);
        noteCall(caller, address, map);
        if (name !== componentOf(caller) && open.delete(name)) this.#plan.noteCaught(name, now);
      },
    })
      // Nobody waits for it, and a failure only leaves these calls unknown.
      .catch(() => undefined)
      .finally(() => (this.watching = undefined));
  }
}

const isDatabase = ({ recorder }: Service): boolean => recorder?.habits.kind === 'database';
/** Most Unix connections of a machine lead to systemd, D-Bus and Docker. */
const isServerPath = (path: string | undefined): boolean =>
  path !== undefined && /^\/(?!(?:var\/)?run\/(?:systemd|dbus|user|containerd|docker))/.test(path);

const networkOf = (pid: number | 'self' | undefined): string => (pid === undefined ? '' : readLink(`/proc/${pid}/ns/net`));
const usesHostNetwork = ({ view }: Service): boolean =>
  view.owned?.wiring.kind === 'unit' || (view.owned?.network === undefined && networkOf(view.pids()[0]) === networkOf('self'));
const sharesNetwork = ({ view }: Service, pid: number): boolean =>
  view.owned?.wiring.kind === 'container' && view.owned.network === undefined && networkOf(view.pids()[0]) === networkOf(pid);

function noteCallee({ recorder }: Service, callee: Service | undefined): void {
  if (callee !== undefined) recorder?.habits.callees.add(componentOf(callee));
}

function noteCall(caller: Service, called: string, map: ServiceMap): void {
  if (called.startsWith('/')) return noteCallee(caller, serverOf(called, map));
  const callee = map.serviceAt(called, caller.view);
  noteCallee(caller, callee);
  // The calls of a crawler would push out those to other hosts.
  if (callee !== undefined || isPrivate(called) || !OUTSIDE_PORTS.includes(portOf(called)))
    caller.recorder?.habits.notePeers([called]);
}

const isPrivate = (address: string): boolean => /^(?:10\.|192\.168\.|172\.(?:1[6-9]|2\d|3[01])\.|100\.|\[f[cd])/.test(address);

/** Returns the name of the service that a call leads to, or else its address. */
function calleeAt(called: string, { view }: Service, map: ServiceMap): string {
  const callee = map.serviceAt(called, view);
  return callee === undefined ? called : componentOf(callee);
}

/** Returns the service that listens at a Unix socket, unless several do, each in a file system of its own. */
function serverOf(path: string, map: ServiceMap): Service | undefined {
  if (!isServerPath(path)) return undefined;
  const servers = map.services.filter((each) => {
    const pid = networkPidOf(each);
    if (pid === undefined) return listensOf(each).includes(onMachine(path, machineId()));
    return readUnixSockets(pid).some((socket) => socket.isListening && socket.path === path);
  });
  return servers.length === 1 ? servers[0] : undefined;
}

async function noteUnixClients(units: readonly Surveyed[], map: ServiceMap): Promise<void> {
  const clients = await readUnixClients();
  for (const unit of units) {
    const paths = descriptorsOf(unit.view.pids()).flatMap(({ target }) => clients.get(target) ?? []);
    for (const path of new Set(paths)) noteCallee(unit, serverOf(path, map));
  }
}

/** The end that closes first keeps the trace of a connection. If that is the server's, the client's address tells a container. */
function noteContainersAmongClients(
  connections: readonly Connection[],
  map: ServiceMap,
  serverAt: (local: string) => Service | undefined,
): void {
  for (const { local, remote, isIncoming } of connections) {
    const client = isIncoming ? map.containerAt(hostOf(remote)) : undefined;
    if (client !== undefined) noteCallee(client, serverAt(local));
  }
}

/** Returns the callees of the closed connections that have begun on this machine. A proxy's clients and the probes are no services. */
function briefCallsAmong(closed: readonly Connection[], map: ServiceMap, unit: Service): readonly string[] {
  const probed = map.services.map(({ view }) => probedPort(view.managed.instance.detect));
  return closed.flatMap(({ local, remote, isIncoming }) => {
    if (isIncoming && hostOf(local) !== hostOf(remote)) return [];
    const called = isIncoming ? local : remote;
    const callee = map.serviceAt(called, unit.view);
    if (callee !== undefined)
      return callee.recorder?.habits.kind === 'proxy' || probed.includes(portOf(called)) ? [] : componentOf(callee);
    return isPrivate(called) || !(called.startsWith('127.') || OUTSIDE_PORTS.includes(portOf(called))) ? called : [];
  });
}
