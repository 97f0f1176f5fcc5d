// Collects facts on ports and peers. It contacts only an address that is declared for the program, or that the program was seen
// connected to. The log merely chooses among those. The peers of a service that is only watched are never contacted.
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import type { Millis } from '@reknit/base';
import {
  addressesIn,
  type CauseFacts,
  certificateExpired,
  hostNameIn,
  hostOf,
  type LoggedError,
  type PeerFacts,
  portOf,
  says,
  tlsFailure,
} from '@reknit/diagnosis/causes';
import { askCertificate, askTcp, REMOTE, serverAt, within } from '@reknit/linux';
import type { RootCause } from '@reknit/model';
import { isWildcard } from './addresses.js';
import type { ServiceMap } from './calls/service-map.js';
import { descriptorsOf, otherProcess, searchDescriptors, type TcpSocket } from './descriptors.js';
import { addressAt, hostsFileEntriesOf } from './host-names.js';
import { readTcpCounter } from './socket-facts.js';

const CONTACTS_MAX = 4;
const PORTS_MAX = 64;
const HTTPS_PORT = 443;
/** The kernel repeats an unanswered SYN after a second, and counts it if that packet cannot leave the host. */
const CONNECT_MS: Millis = 1150;

interface Tables {
  readonly sockets: readonly TcpSocket[];
  readonly map: Pick<ServiceMap, 'isOwnAddress'>;
}

export interface KnownPeers {
  readonly seen: readonly string[];
  readonly declared: readonly string[];
  /** The addresses of components, whose own probes say more than a connection would. */
  readonly probed: readonly string[];
  /** Those that are declared to speak TLS. */
  readonly secure: readonly string[];
  /** For a service that is only watched, the sockets of its network take the place of any lookup, connection or handshake. */
  readonly tables?: Tables | undefined;
  /** It has a network of its own, in which names and the loopback mean something else than to the agent. */
  readonly isApart?: boolean;
  readonly outgoing: readonly TcpSocket[];
  readonly usual: readonly string[];
  /** A certificate is judged by the clocks of the other hosts. */
  readonly clockOffsetMs: number | undefined;
  /** The cause of the last process, if its peer is to be looked at again. */
  readonly earlier?: RootCause | undefined;
}

export function collectPeers(
  errors: readonly LoggedError[],
  { seen, declared, probed, secure, tables, isApart, outgoing, usual, clockOffsetMs = 0, earlier }: KnownPeers,
): Promise<readonly PeerFacts[]> {
  const mentioned = [earlier?.blamed?.name, ...errors.flatMap((error) => [...addressesIn(error), hostNameIn(error)])];
  const isMentioned = (address: string): boolean => mentioned.includes(address) || mentioned.includes(hostOf(address));
  const hasExpired = earlier?.name === certificateExpired.name || errors.some((error) => says(error, certificateExpired.clue!));
  const failsTls = tables === undefined && errors.some((error) => error.source === 'log' && says(error, tlsFailure.clue!));
  const speaksTls = (address: string): boolean => secure.includes(address) || portOf(address) === HTTPS_PORT;
  const wantsCertificate = (address: string): boolean => hasExpired || (failsTls && speaksTls(address));
  // A variable may hold an address that the program never calls.
  const lacksAddress = errors.some(
    (error) => says(error, /connect|certificate|time|resol|name or service/i) && addressesIn(error).length === 0,
  );
  const called = declared.filter((address) => lacksAddress || isMentioned(address));
  const weightOf = (address: string): number => 2 * Number(isMentioned(address)) + Number(failsTls && speaksTls(address));
  const addresses = [...new Set([...seen, ...called, ...(failsTls ? secure : [])])].sort((a, b) => weightOf(b) - weightOf(a));
  return Promise.all(
    addresses.map(async (address, at) => {
      const count = (state: TcpSocket['state']): number =>
        outgoing.filter((each) => each.remote === address && each.state === state).length;
      const peer = {
        address,
        connections: count('established'),
        connecting: count('connecting'),
        ports: outgoing.flatMap(({ remote, localPort }) => (remote === address ? localPort : [])).slice(0, PORTS_MAX),
        usualConnections: usual.filter((each) => each === address).length,
      };
      const isSuspect =
        isMentioned(address) || peer.connecting > 0 || (peer.connections === 0 && errors.length + peer.usualConnections > 0);
      const isInDoubt = isSuspect && !probed.includes(address);
      if (tables !== undefined)
        return { ...peer, isUnasked: true, reach: isInDoubt ? reachIn(tables, address, { outgoing, isApart }) : undefined };
      const isSameHere = !isApart || (isIP(hostOf(address)) !== 0 && !address.startsWith('127.'));
      const isAsked = isSameHere && at < CONTACTS_MAX && (wantsCertificate(address) || isInDoubt);
      if (!isAsked) return peer;
      const { certificate, ...found } = await contact(address, wantsCertificate(address), Date.now() - clockOffsetMs);
      // An address that was only seen does not tell by which name the program calls it.
      const isNamed = declared.includes(address) || secure.includes(address);
      return {
        ...peer,
        ...found,
        certificate: certificate && (isNamed ? certificate : { ...certificate, otherNames: undefined }),
      };
    }),
  );
}

/** The tables show that a call fails, but never that it would succeed, because a firewall may stand before a listener. */
function reachIn(
  { sockets, map }: Tables,
  address: string,
  { outgoing, isApart }: { readonly outgoing: readonly TcpSocket[]; readonly isApart: boolean | undefined },
): PeerFacts['reach'] {
  const [name, port] = [hostOf(address), portOf(address)];
  const hosts = isIP(name) !== 0 ? [name] : isApart ? [] : hostsFileEntriesOf(name);
  const addresses = hosts.map((host) => addressAt(host, port));
  const calls = outgoing.filter(({ remote }) => addresses.includes(remote));
  if (calls.some(({ state }) => state === 'established')) return undefined;
  if (calls.some(({ state, retransmits }) => state === 'connecting' && retransmits > 0)) return 'silent';
  // An empty table may be one that could not be read.
  if (isApart || sockets.length === 0 || addresses.length === 0) return undefined;
  const isServed = sockets.some(
    ({ state, local, localPort }) =>
      state === 'listening' && localPort === port && (isWildcard(local) || addresses.includes(local)),
  );
  return !isServed && addresses.every((each) => map.isOwnAddress(hostOf(each))) ? 'refused' : undefined;
}

async function contact(
  address: string,
  wantsCertificate: boolean,
  now: number,
): Promise<Pick<PeerFacts, 'reach' | 'certificate' | 'isDroppedHere'>> {
  const [name, port] = [hostOf(address), portOf(address)];
  if (port > 65_535) return {};
  const host = isIP(name)
    ? name
    : await REMOTE.run(name, () =>
        lookup(name).then(
          (found) => found.address,
          () => '',
        ),
      );
  if (host === undefined || host === '') return host === '' ? { reach: 'unresolved' } : {};
  const unsent = readTcpCounter('TCPRetransFail');
  const resolved = `${host.includes(':') ? `[${host}]` : host}:${port}`;
  const { outcome } = await askTcp(resolved, CONNECT_MS);
  // Both loopback addresses go by one name here.
  if (outcome === 'refused' && host === '127.0.0.1' && (await askTcp(`[::1]:${port}`, CONNECT_MS)).outcome === 'good')
    return { reach: 'accepted' };
  if (outcome === 'refused') return { reach: 'refused' };
  // MySQL would count a TLS handshake as a connection error.
  if (outcome !== 'silent' && serverAt(resolved).isMysql) return { reach: 'accepted' };
  if (outcome !== 'good') return { reach: 'silent', isDroppedHere: readTcpCounter('TCPRetransFail') > unsent };
  return { reach: 'accepted', certificate: wantsCertificate ? await certificateAt(host, port, name, now) : undefined };
}

async function certificateAt(host: string, port: number, name: string, now: number): Promise<PeerFacts['certificate']> {
  const shown = await within(CONNECT_MS, askCertificate({ host, port, serverName: name === host ? undefined : name }));
  if (typeof shown !== 'object') return undefined;
  const { endsAt, names, fitsName, distrust, issuer } = shown;
  const otherNames = fitsName ? undefined : names.slice(0, 3);
  return { validTo: new Date(endsAt).toUTCString(), isExpired: endsAt <= now, otherNames, distrust, issuer };
}

/** @param pids is asked last, because the instance may have been started again, and then holds its port rightly */
export async function collectTakenPorts(
  ports: { readonly own: readonly number[]; readonly mentioned: readonly number[]; readonly listens: readonly string[] },
  sockets: readonly TcpSocket[],
  pids: () => readonly number[],
): Promise<CauseFacts['takenPorts']> {
  const held = new Set(descriptorsOf(pids()).map(({ target }) => target));
  const taken: CauseFacts['takenPorts'][number][] = [];
  for (const port of [...new Set([...ports.own, ...ports.mentioned])].slice(0, CONTACTS_MAX)) {
    // A listener on another address of this host does not take the port.
    const used = ports.listens.map((each) => each.split('@')[0]!).filter((each) => portOf(each) === port);
    const overlaps = (local: string): boolean =>
      used.length === 0 || isWildcard(local) || used.some((each) => each === local || each.startsWith('*') || isWildcard(each));
    const socket = sockets.find(
      ({ state, local, localPort, target }) =>
        state === 'listening' && overlaps(local) && localPort === port && !held.has(target),
    );
    if (socket === undefined) continue;
    const [holder] = await searchDescriptors((target) => target === socket.target, 1);
    const isForeign = holder === undefined ? ports.mentioned.length > 0 : !pids().includes(holder.pid);
    if (isForeign) taken.push({ port, isOwn: ports.own.includes(port), holder: holder && otherProcess(holder.pid) });
  }
  return taken;
}
