// The part of a look that comes from the kernel's tables of sockets: where a service listens, whom it calls, and who calls it.
import { hostOf, type Look, OTHER_CALLERS } from '@reknit/diagnosis/causes';
import { componentOf, type ServiceMap } from '../calls/service-map.js';
import type { UnixSocket } from '../calls/socket-tables.js';
import { type Descriptor, ownSockets, type TcpSocket } from '../descriptors.js';
import type { SubjectView } from '../subject-view.js';
import { countsOf } from './counts.js';

const LISTENERS_MAX = 16;

/** One reading of a network. */
export interface Tables {
  readonly tcp: readonly TcpSocket[];
  readonly unix: readonly UnixSocket[];
}

/** Returns the addresses and paths that these descriptors listen on. */
export function listenersHeld({ tcp, unix }: Tables, descriptors: readonly Descriptor[]): readonly string[] {
  const held = new Set(descriptors.map(({ target }) => target));
  const bound = [
    ...tcp.flatMap(({ state, target, bound }) => (state === 'listening' && held.has(target) ? bound : [])),
    ...unix.flatMap(({ isListening, target, path }) => (isListening && held.has(target) && path?.startsWith('/') ? path : [])),
  ];
  return [...new Set(bound)].slice(0, LISTENERS_MAX);
}

/** A server may have more processes than are looked at, so its clients are found by their port. */
export function acceptedBy({ tcp }: Tables, descriptors: readonly Descriptor[]): readonly TcpSocket[] {
  const { listening } = ownSockets(tcp, descriptors);
  const isServed = ({ local, localPort }: TcpSocket): boolean =>
    listening.some(
      (each) => each.localPort === localPort && (each.local === local || /^(?:0\.0\.0\.0|\[::\]):/.test(each.local)),
    );
  return listening.length === 0 ? [] : tcp.filter((each) => each.state === 'established' && isServed(each));
}

export function socketLook(
  view: SubjectView,
  descriptors: readonly Descriptor[],
  tables: Tables,
  map: ServiceMap,
): Pick<Look, 'listeners' | 'calls' | 'callers'> {
  // The agent's user may not inspect it.
  if (descriptors.length === 0) return {};
  const listeners = listenersHeld(tables, descriptors);
  const peers = new Map<string, string>();
  const peerAt = (address: string): string => {
    const service = map.serviceAt(address, view);
    return service === undefined ? address : componentOf(service);
  };
  const calls = ownSockets(tables.tcp, descriptors).outgoing.filter(({ state }) => state === 'established');
  const overUnix = tables.unix.filter(({ isListening, path = '' }) => !isListening && listeners.includes(path));
  return {
    listeners,
    calls: countsOf(calls.map(({ remote }) => peers.getOrInsertComputed(remote, peerAt))),
    callers: countsOf([...clientsOf(acceptedBy(tables, descriptors), tables, map), ...overUnix.map(() => OTHER_CALLERS)]),
  };
}

/** A search of all processes is too dear for a healthy time. So a local client has a name only if its own survey has seen that socket. */
function clientsOf(accepted: readonly TcpSocket[], { tcp }: Tables, map: ServiceMap): readonly string[] {
  if (accepted.length === 0) return [];
  const ends = new Map(tcp.map(({ local, remote, target }) => [`${local} ${remote}`, target]));
  const hosts = new Map<string, string>();
  const clientAt = (host: string): string => {
    const container = map.containerAt(host);
    return container === undefined ? (map.isOwnAddress(host) ? OTHER_CALLERS : host) : componentOf(container);
  };
  return accepted.map(({ local, remote }) => {
    const end = ends.get(`${remote} ${local}`);
    if (end === undefined) return hosts.getOrInsertComputed(hostOf(remote), clientAt);
    const holder = map.holderOf(end);
    return holder === undefined ? OTHER_CALLERS : componentOf(holder);
  });
}
