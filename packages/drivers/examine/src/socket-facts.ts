// Reads the sockets of an instance a second time, to tell a queue or a retransmission that lasts from one of a moment.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Millis } from '@reknit/base';
import { type ClientFacts, CROWD_MIN, hostOf, QUEUE_MIN } from '@reknit/diagnosis/causes';
import { readProcFile, readText } from '@reknit/linux';
import {
  descriptorsOf,
  type OwnSockets,
  otherProcess,
  ownSockets,
  readSockets,
  searchDescriptors,
  type TcpSocket,
} from './descriptors.js';
import { BETWEEN_READINGS_MS } from './host-facts.js';

const HOLDERS_MAX = 256;
/** A program with a long queue is watched for this long before it is said to make no progress. */
const WATCH_MS: Millis = 1000;
const LOOK_EVERY_MS: Millis = 100;
/** A thread that logs or sends metrics goes on while all others hang, but writes and connects less often than this. */
const WRITES_MIN = 8;
const NEW_SOCKETS_MIN = 3;

const queuedIn = ({ listening }: OwnSockets): number => Math.max(0, ...listening.map(({ unread }) => unread));
const writesOf = (pids: readonly number[]): number =>
  pids.reduce((sum, pid) => sum + Number(/^syscw: (\d+)/m.exec(readProcFile(pid, 'io'))?.[1] ?? 0), 0);

/** A server that takes one slow request at a time shows no progress between two close readings. */
async function acceptsAnother(
  pids: readonly number[],
  { listening }: OwnSockets,
  until: Millis,
  networkPid?: number,
): Promise<boolean> {
  const socketsNow = (): readonly string[] =>
    descriptorsOf(pids).flatMap(({ target }) => (target.startsWith('socket:') ? target : []));
  const known = new Set(socketsNow());
  const added = new Set<string>();
  const isAccepted = ({ target, localPort }: TcpSocket): boolean =>
    added.has(target) && listening.some((each) => each.localPort === localPort);
  while (performance.now() + LOOK_EVERY_MS < until) {
    await sleep(LOOK_EVERY_MS);
    const count = added.size;
    for (const target of socketsNow()) if (!known.has(target)) added.add(target);
    // A new socket may be a call of a background thread, but a brief request is over before the table is read.
    if (added.size >= NEW_SOCKETS_MIN || (added.size > count && (await readSockets(networkPid)).some(isAccepted))) return true;
  }
  return false;
}

/** These count for the whole host, so only the difference of two close readings says something. */
export function readTcpCounter(name: 'ListenOverflows' | 'TCPRetransFail'): number {
  const [names = [], values = []] = readText('/proc/self/net/netstat')
    .split('\n')
    .map((line) => line.split(' '));
  return Number(values[names.indexOf(name)]);
}

function commonest<Item>(items: readonly Item[]): readonly [item: Item, count: number] | undefined {
  const counts = new Map<Item, number>();
  for (const item of items) counts.set(item, (counts.get(item) ?? 0) + 1);
  return [...counts].sort((a, b) => b[1] - a[1])[0];
}

/** A client on this host is named by its process, and any other by its address. */
async function busiestOf({ incoming }: OwnSockets, all: readonly TcpSocket[]): Promise<ClientFacts['busiest']> {
  const served = new Set(incoming.map(({ local }) => local));
  const ends = new Set(all.flatMap(({ remote, target }) => (served.has(remote) ? target : [])));
  const isLocal = ends.size >= Math.max(QUEUE_MIN, incoming.length / 2);
  const held = isLocal ? await searchDescriptors((target) => ends.has(target), Math.min(ends.size, HOLDERS_MAX)) : [];
  const [pid = 0, byProcess = 0] = commonest(held.map((each) => each.pid)) ?? [];
  if (byProcess >= QUEUE_MIN) return { from: `pid ${pid} (${otherProcess(pid).name})`, count: byProcess };
  const [from = '', count = 0] = commonest(incoming.map(({ remote }) => hostOf(remote))) ?? [];
  return count >= QUEUE_MIN ? { from, count } : undefined;
}

/** The second reading is left out if the first shows nothing. `stuck` are its outgoing connections that keep retransmitting. */
export async function compareSockets(
  pids: readonly number[],
  first: OwnSockets,
  all: readonly TcpSocket[],
  { networkPid, deadline }: { readonly networkPid: number | undefined; readonly deadline: Millis },
): Promise<{ readonly clients: ClientFacts | undefined; readonly stuck: readonly TcpSocket[] }> {
  const served = first.listening.map(({ localPort }) => localPort);
  const answering = (sockets: readonly TcpSocket[]): readonly TcpSocket[] =>
    sockets.filter(({ localPort }) => served.includes(localPort));
  const resending = new Set(
    [...answering(all), ...first.outgoing].flatMap(({ retransmits, local, remote }) => (retransmits > 0 ? local + remote : [])),
  );
  const before = {
    overflows: readTcpCounter('ListenOverflows'),
    writes: writesOf(pids),
    held: new Set(first.incoming.map(({ target }) => target)),
  };
  const isQuiet = resending.size + queuedIn(first) === 0 && first.incoming.length < CROWD_MIN;
  const later = isQuiet ? all : await sleep(BETWEEN_READINGS_MS).then(() => readSockets(networkPid));
  const second = isQuiet ? first : ownSockets(later, descriptorsOf(pids));
  const isStuck = ({ local, remote, retransmits }: TcpSocket): boolean => retransmits > 0 && resending.has(local + remote);
  const queued = Math.min(queuedIn(first), queuedIn(second));
  const hasOverflow = readTcpCounter('ListenOverflows') > before.overflows;
  const hasWorked =
    writesOf(pids) - before.writes >= WRITES_MIN || second.incoming.some(({ target }) => !before.held.has(target));
  const isBackedUp = queued >= QUEUE_MIN || (hasOverflow && queued > 0);
  const [makesProgress, busiest] = await Promise.all([
    hasWorked || (isBackedUp && acceptsAnother(pids, second, Math.min(deadline, performance.now() + WATCH_MS), networkPid)),
    busiestOf(first, all),
  ]);
  const clients = {
    connections: second.incoming.filter(({ state }) => state === 'established').length,
    unanswered: second.incoming.filter(({ state }) => state === 'closing').length,
    queued,
    hasOverflow,
    retransmitting: answering(later).filter(isStuck).length,
    makesProgress,
    busiest,
  };
  return { clients: first.listening.length === 0 ? undefined : clients, stuck: second.outgoing.filter(isStuck) };
}
