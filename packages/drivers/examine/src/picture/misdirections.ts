// Finds the calls that miss their server on this machine, because that listens elsewhere. It reads the kernel's tables and contacts
// nobody, so an address from a log is safe here.
import {
  addressesIn,
  type CauseFacts,
  CURRENT_MS,
  canonicalAddress,
  hostOf,
  type Misdirection,
  portOf,
  says,
  socketsIn,
} from '@reknit/diagnosis/causes';
import { isWildcard } from '../addresses.js';
import { componentOf, type Service, type ServiceMap } from '../calls/service-map.js';
import { descriptorsOf, readSockets, searchDescriptors } from '../descriptors.js';
import type { SubjectView } from '../subject-view.js';
import { namedProcess } from './jobs.js';
import { listenersHeld, type Tables } from './socket-look.js';

const ADDRESSES_MAX = 4;
const FAILED_CALL = /connect|refused|reset by|hang up|No such file or directory|\bdial\b|\bENOENT\b/i;

export interface CallScope {
  readonly view: SubjectView;
  /** Those of its own network. */
  readonly tables: Tables;
  readonly map: ServiceMap;
}

interface Call {
  readonly address: string;
  /** The spellings that were tried. `localhost` stands for both loopback addresses. */
  readonly tried: readonly string[];
}

const plainPath = (address: string): string => address.replace(/^\/var\/run\//, '/run/');

/** A listener on `[::]` takes both families, unless it has asked not to, which the tables do not tell. */
function accepts(listener: string, address: string): boolean {
  if (address.startsWith('/') || listener.startsWith('/')) return plainPath(listener) === plainPath(address);
  if (portOf(listener) !== portOf(address)) return false;
  return listener === address || hostOf(listener) === '::' || (hostOf(listener) === '0.0.0.0' && !address.startsWith('['));
}

/** @param declared these are taken for an error that names no address */
export function failedCallsIn(
  { errors, isProxy }: Pick<CauseFacts, 'errors' | 'isProxy'>,
  declared: readonly string[],
): readonly Call[] {
  const logged = errors.filter(({ source }) => source === 'log');
  const newest = Math.max(...logged.map(({ lastAt }) => lastAt));
  const calls = logged
    .filter((error) => newest - error.lastAt <= CURRENT_MS && says(error, FAILED_CALL) && !says(error, /in ?use|\bbind\b/i))
    .flatMap((error) => {
      const named = [...addressesIn(error), ...socketsIn(error)];
      return (named.length > 0 ? named : declared).map((address) => {
        if (hostOf(address) !== '127.0.0.1') return { address, tried: [address] };
        const both = [address, `[::1]:${portOf(address)}`];
        const tried = both.filter((each) => says(error, each === address ? /127\.0\.0\.1/ : /::1\b/));
        // For `localhost` a proxy logs the refusal at ::1, and then gets through at the other address.
        return { address, tried: tried.length === 0 || (isProxy && tried[0] !== address) ? both : tried };
      });
    });
  return [...new Map(calls.toReversed().map((call) => [call.address, call])).values()].slice(-ADDRESSES_MAX);
}

const usualListenersOf = ({ recorder }: Service): readonly string[] =>
  recorder?.habits.picture.healthy.findLast(({ listeners }) => listeners?.length)?.listeners ?? [];

/** The server must have begun to listen there. Otherwise it may just not have opened all its ports yet. */
function newPlacesOf(service: Service, listeners: readonly string[], address: string): readonly string[] {
  const usual = usualListenersOf(service);
  const onSamePort = listeners.filter((each) => portOf(each) === portOf(address));
  const wasThere = usual.some((each) => accepts(each, address) || portOf(each) === portOf(address));
  return onSamePort.length > 0 ? onSamePort : wasThere ? listeners.filter((each) => !usual.includes(each)) : [];
}

const toComponent = (asked: string, service: Service, listeners: readonly string[]): readonly Misdirection[] =>
  listeners.length === 0 ? [] : [{ asked, server: componentOf(service), isComponent: true, listeners }];

/** A container is reached only at an address that is not on its loopback. */
async function intoContainer({ address }: Call, service: Service): Promise<readonly Misdirection[]> {
  const { pid, publishedPorts } = service.view.owned!.network!;
  if (pid === undefined) return [];
  const port = (address.startsWith('127.') ? publishedPorts.get(portOf(address)) : undefined) ?? portOf(address);
  const listeners = listenersHeld({ tcp: await readSockets(pid), unix: [] }, descriptorsOf(service.view.pids()));
  if (listeners.some((each) => portOf(each) === port && !canonicalAddress(each).startsWith('127.'))) return [];
  return toComponent(address, service, newPlacesOf(service, listeners, `0.0.0.0:${port}`));
}

async function inOwnNetwork({ address, tried }: Call, { view, tables, map }: CallScope): Promise<readonly Misdirection[]> {
  const [asked = address] = tried;
  const all = [
    ...tables.tcp.flatMap(({ state, target, bound }) => (state === 'listening' ? { target, bound } : [])),
    ...tables.unix.flatMap(({ isListening, target, path }) => (isListening && path ? { target, bound: path } : [])),
  ];
  const isReached = (listener: string): boolean => tried.some((each) => accepts(listener, each));
  const isApart = view.owned?.network !== undefined;
  const others = map.services.filter((each) => each.view.managed.instance.subject !== view.managed.instance.subject);
  const neighbours = isApart ? [] : others.filter((each) => each.view.owned?.network === undefined);
  const former = neighbours.filter((each) => usualListenersOf(each).some(isReached));
  const listenersOf = (service: Service): readonly string[] => listenersHeld(tables, descriptorsOf(service.view.pids()));
  const holderOf = async (target: string): Promise<number | undefined> =>
    (await searchDescriptors((each) => each === target, 1))[0]?.pid;
  const serving = all.find(({ bound }) => isReached(bound));
  if (serving !== undefined) {
    const [server] = former;
    if (server === undefined || former.some((each) => listenersOf(each).some(isReached))) return [];
    const pid = await holderOf(serving.target);
    // systemd holds the socket of a unit, and Reknit's instances of one program take turns with their ports.
    const isAkin = ({ view: each }: Service): boolean =>
      each.managed.component.name === componentOf(server) && each.pids().includes(pid ?? 0);
    if (pid === undefined || pid === 1 || map.services.some(isAkin)) return [];
    return [{ asked, server: componentOf(server), isComponent: true, listeners: [], taker: namedProcess(pid) }];
  }
  const moved = former.flatMap((each) => toComponent(asked, each, newPlacesOf(each, listenersOf(each), asked)));
  if (moved.length > 0) return moved.slice(0, 1);
  // Without a past, the same port at another address, or the same path with another version, shows the server that was meant.
  const isAlike = (bound: string): boolean =>
    asked.startsWith('/')
      ? !/\.s\.PGSQL/.test(asked) && plainPath(bound).replace(/[\d.]+/g, '') === plainPath(asked).replace(/[\d.]+/g, '')
      : portOf(bound) === portOf(asked);
  const alike = former.length > 0 ? [] : all.filter(({ bound }) => isAlike(bound));
  const pid = alike[0] && (await holderOf(alike[0].target));
  if (pid === undefined || view.pids().includes(pid)) return [];
  const owner = neighbours.find((each) => each.view.pids().includes(pid));
  // A server that has always listened there is another one, and the one that is meant is down.
  if (owner !== undefined && alike.every(({ bound }) => usualListenersOf(owner).includes(bound) && isSibling(bound, asked)))
    return [];
  const server = owner === undefined ? namedProcess(pid).name : componentOf(owner);
  return [{ asked, server, isComponent: owner !== undefined, listeners: alike.map(({ bound }) => bound) }];
}

/** Several servers may share a port, each at its own address of the loopback, or have sockets that differ in a number. */
const isSibling = (bound: string, asked: string): boolean =>
  asked.startsWith('/') || (bound.startsWith('127.') && asked.startsWith('127.'));

export async function findMisdirections(calls: readonly Call[], scope: CallScope): Promise<readonly Misdirection[]> {
  const { view, map } = scope;
  const found = calls.map((call) => {
    const { address } = call;
    const service = address.startsWith('/') ? undefined : map.serviceAt(address, view);
    if (service?.view.owned?.network !== undefined) return intoContainer(call, service);
    // A container may be lent the socket of another network.
    if (address.startsWith('/')) return view.owned?.network === undefined ? inOwnNetwork(call, scope) : [];
    const isHere = address.startsWith('127.') || (view.owned?.network === undefined && map.isOwnAddress(hostOf(address)));
    return isHere && !isWildcard(address) ? inOwnNetwork(call, scope) : [];
  });
  return (await Promise.all(found)).flat();
}
