// Collects who waits for whom: the servers that owe a program an answer, and the local processes that hold a server's locks or
// connections. It reads the kernel's tables, and contacts nobody.
import {
  type AwaitedServer,
  addressesIn,
  blockersAmong,
  type CauseFacts,
  databaseConnections,
  type Holder,
  isNearLimit,
  isWaiting,
  QUEUE_MIN,
  says,
  type ThreadWaits,
  type WaitingFacts,
} from '@reknit/diagnosis/causes';
import { isFront } from '@reknit/proxy';
import { listenerAt } from './addresses.js';
import type { Neighbour } from './dependency-facts.js';
import { type OwnSockets, searchDescriptors, type TcpSocket } from './descriptors.js';
import { type OpenRequest, readOpenRequests } from './open-requests.js';
import { jobsAmong, namedProcess } from './picture/jobs.js';
import { waitsOf } from './process-facts.js';

const SERVERS_MAX = 3;
const HOLDERS_MAX = 3;
const SOCKETS_MAX = 256;

export interface WaitingScope {
  readonly pids: readonly number[];
  /** All sockets of the host, and those of the program. */
  readonly sockets: readonly TcpSocket[];
  readonly own: OwnSockets;
  readonly usualWaits: ThreadWaits | undefined;
  /** How many of its requests to that address were open while it was well. */
  readonly usualRequestsTo: (address: string) => number;
  readonly neighbours: readonly Neighbour[];
  /** A process in its network, if that is not the agent's. */
  readonly networkPid: number | undefined;
}

const callsIn = ({ socket = 0, events = 0 }: ThreadWaits): number => socket + events;

/** Returns undefined if it could not be measured. A follow-up counts only if more threads than usual wait for the network. */
export async function awaitedServers(scope: WaitingScope): Promise<readonly AwaitedServer[] | undefined> {
  const { pids, own, sockets, usualWaits } = scope;
  const isBlocked = usualWaits !== undefined && callsIn(waitsOf(pids)) > callsIn(usualWaits);
  const requests = await readOpenRequests(own.outgoing, scope.networkPid);
  if (requests === undefined) return undefined;
  const open = new Map(requests.map((each): [string, OpenRequest] => [each.target, each]));
  const servers = [...new Set(own.outgoing.map(({ remote }) => remote))].flatMap((address) => {
    const asking = own.outgoing.filter(({ remote, target }) => remote === address && open.has(target));
    const farEnds = sockets.filter(({ local, remote }) => local === address && asking.some((each) => each.local === remote));
    const isQueued = farEnds.length < asking.length && (listenerAt(address, sockets)?.unread ?? 0) > 0;
    const isUnread = isQueued || farEnds.some(({ unread }) => unread > 0);
    const waits = asking.map(({ target }) => open.get(target)!).filter(({ isFollowUp }) => !isFollowUp || isBlocked || isUnread);
    const waitedMs = Math.max(...waits.map((each) => each.waitedMs));
    const isUsual = waits.length <= (isUnread ? 0 : 2 * scope.usualRequestsTo(address));
    return isUsual ? [] : { address, connections: waits.length, waitedMs, isUnread };
  });
  return servers.sort((a, b) => b.connections - a.connections).slice(0, SERVERS_MAX);
}

/** The client ends of some connections to one server. */
interface Holding extends Pick<Holder, 'holds' | 'server'> {
  readonly ends: readonly TcpSocket[];
}

function holdingsIn(facts: CauseFacts, servers: readonly AwaitedServer[], { sockets, own }: WaitingScope): readonly Holding[] {
  const endsAt = (addresses: readonly string[]): readonly TcpSocket[] =>
    sockets.filter(({ remote, state }) => state === 'established' && addresses.includes(remote));
  const locks = facts.dependencies.map(({ name, relation, addresses, database }): Holding => {
    const blocking = blockersAmong(database?.sessions ?? []);
    const ends = endsAt(addresses).filter(({ localPort }) => blocking.some(({ clientPort }) => clientPort === localPort));
    return { holds: 'lock', server: relation === 'self' ? undefined : name, ends };
  });
  const refusals = facts.errors.filter((error) => says(error, databaseConnections.clue!));
  const isFull =
    refusals.length > 0 || facts.dependencies.some((each) => each.relation === 'self' && isNearLimit(each.database?.connections));
  const isCrowded = own.incoming.length >= QUEUE_MIN && (isFull || isWaiting(facts));
  const full = facts.dependencies.filter(({ relation, database }) => relation !== 'self' && isNearLimit(database?.connections));
  // A database that tells its sessions and its limit says more than the list of its clients.
  const unmanaged = [...new Set([...servers.map(({ address }) => address), ...refusals.flatMap(addressesIn)])].filter((address) =>
    facts.dependencies.every(
      ({ addresses, database }) => database === undefined || database.isFromTitles || !addresses.includes(address),
    ),
  );
  const holds = 'connections';
  return [
    ...locks,
    { holds, ends: isCrowded ? endsAt([...new Set(own.incoming.map(({ local }) => local))]) : [] },
    ...full.map(({ name, addresses }): Holding => ({ holds, server: name, ends: endsAt(addresses) })),
    ...unmanaged.map((server): Holding => ({ holds, server, ends: endsAt([server]) })),
  ];
}

/** Adds the processes behind the sockets. The agent and its proxies only pass connections on, so they are not named. */
export async function withProcesses(waiting: WaitingFacts, facts: CauseFacts, scope: WaitingScope): Promise<WaitingFacts> {
  const { sockets, pids, own, neighbours } = scope;
  const holdings = holdingsIn(facts, waiting.servers, scope);
  const listeners = waiting.servers.map(({ address }) => listenerAt(address, sockets)?.target);
  const ends = holdings.flatMap((each) => each.ends).filter((end) => !own.outgoing.includes(end));
  const wanted = new Set(
    [...listeners.filter((each) => each !== undefined), ...ends.map(({ target }) => target)].slice(0, SOCKETS_MAX),
  );
  const found = wanted.size === 0 ? [] : await searchDescriptors((target) => wanted.has(target), wanted.size);
  const pidOf = new Map(found.map(({ target, pid }) => [target, pid]));
  const passers = [
    process.pid,
    ...pids,
    ...neighbours.flatMap(({ view }) => (isFront(view.managed.component) ? view.pids() : [])),
  ];
  const holders = holdings.flatMap(({ ends: held, ...holding }) => {
    const behind = held.flatMap(({ target }) => pidOf.get(target) ?? []).filter((each) => !passers.includes(each));
    return jobsAmong(behind).map((job): Holder => ({ ...holding, ...job }));
  });
  const servers = waiting.servers.map((server, at) => {
    const pid = pidOf.get(listeners[at] ?? '');
    const name = facts.dependencies.find(({ addresses }) => addresses.includes(server.address))?.name;
    return { ...server, name, ...(pid && { process: namedProcess(pid), isSuspended: waitsOf([pid]).stopped !== undefined }) };
  });
  return { ...waiting, servers, holders: holders.slice(0, HOLDERS_MAX) };
}
