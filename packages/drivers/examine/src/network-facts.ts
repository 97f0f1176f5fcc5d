// Collects facts on ports and peers. It contacts only an address that is declared for the program, or that the program was seen
// connected to. The log merely chooses among those.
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
import { descriptorsOf, otherProcess, searchDescriptors, type TcpSocket } from './descriptors.js';
import { readTcpCounter } from './socket-facts.js';

const CONTACTS_MAX = 4;
const PORTS_MAX = 64;
const HTTPS_PORT = 443;
/** The kernel repeats an unanswered SYN after a second, and counts it if that packet cannot leave the host. */
const CONNECT_MS: Millis = 1150;

export interface KnownPeers {
  readonly seen: readonly string[];
  readonly declared: readonly string[];
  /** The addresses of components, whose own probes say more than a connection would. */
  readonly probed: readonly string[];
  /** Those that are declared to speak TLS. It is absent for a service that is only watched, whose peers get no handshake. */
  readonly secure: readonly string[] | undefined;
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
  { seen, declared, probed, secure, isApart, outgoing, usual, clockOffsetMs = 0, earlier }: KnownPeers,
): Promise<readonly PeerFacts[]> {
  const mentioned = [earlier?.blamed?.name, ...errors.flatMap((error) => [...addressesIn(error), hostNameIn(error)])];
  const isMentioned = (address: string): boolean => mentioned.includes(address) || mentioned.includes(hostOf(address));
  const hasExpired = earlier?.name === certificateExpired.name || errors.some((error) => says(error, certificateExpired.clue!));
  const failsTls = secure !== undefined && errors.some((error) => error.source === 'log' && says(error, tlsFailure.clue!));
  const speaksTls = (address: string): boolean => secure?.includes(address) === true || portOf(address) === HTTPS_PORT;
  const wantsCertificate = (address: string): boolean => secure !== undefined && (hasExpired || (failsTls && speaksTls(address)));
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
      const isSameHere = !isApart || (isIP(hostOf(address)) !== 0 && !address.startsWith('127.'));
      const isAsked = isSameHere && at < CONTACTS_MAX && (wantsCertificate(address) || (isSuspect && !probed.includes(address)));
      if (!isAsked) return peer;
      const { certificate, ...found } = await contact(address, wantsCertificate(address), Date.now() - clockOffsetMs);
      // An address that was only seen does not tell by which name the program calls it.
      const isNamed = declared.includes(address) || secure?.includes(address);
      return {
        ...peer,
        ...found,
        certificate: certificate && (isNamed ? certificate : { ...certificate, otherNames: undefined }),
      };
    }),
  );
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
