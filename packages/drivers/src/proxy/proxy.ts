// A TCP proxy that leads to the primary of one component. It is no fence: only the primary's agent decides who takes writes.
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { Forwarder, SOCKET_OPTIONS } from './forwarder.js';
import { type RouteAnswer, watchRoute } from './route-watch.js';
import { nextTarget, type Target } from './target.js';

export interface ProxySettings {
  readonly component: string;
  /** Unless this is a loopback address, it listens on 127.0.0.1 too. */
  readonly address: string;
  readonly port: number;
  readonly routePort: number;
  /** It connects to nothing else, whatever a route says. */
  readonly peers: readonly { readonly address: string; readonly port: number }[];
  /** How long a new connection waits for a primary. */
  readonly holdMs?: number;
}

/** This covers a failover after a crash, and is below the connection timeout of most clients. */
const HOLD_MS = 5000;

/** @returns a function that stops it @throws if it cannot listen */
export async function startProxy(settings: ProxySettings, log: (line: string) => void): Promise<() => void> {
  const { component, peers, routePort, holdMs = HOLD_MS } = settings;
  const forwarder = new Forwarder(holdMs);
  const servers = await listen(settings, forwarder, log);
  const stopping = new AbortController();
  let target: Target | undefined;
  const hear = (route: string, given: RouteAnswer, askedAt: number): void => {
    const isAllowed =
      typeof given === 'string' || peers.some(({ address, port }) => address === given.address && port === given.port);
    const before = target;
    target = nextTarget(before, { route, answer: isAllowed ? given : 'none', askedAt, now: performance.now() });
    if (target === undefined) return;
    if (target.primary !== before?.primary) forwarder.closeJoined();
    forwarder.sendTo(target.standing === 'denied' ? undefined : target.primary);
    if (target.primary !== before?.primary || target.standing !== before.standing) log(describe(target));
  };
  for (const address of new Set(peers.map((peer) => peer.address)))
    void watchRoute(
      { address, port: routePort, component },
      (answer, askedAt) => hear(address, answer, askedAt),
      stopping.signal,
    );
  return () => {
    stopping.abort();
    for (const server of servers) server.close();
    forwarder.close();
  };
}

function describe({ primary: { address, port, epoch }, standing }: Target): string {
  const primary = `${address} port ${port} (epoch ${epoch})`;
  if (standing === 'confirmed') return `the primary is ${primary}`;
  return standing === 'silent'
    ? `the agent of ${primary} does not answer; it stays the target`
    : `${primary} does not serve; new connections wait`;
}

async function listen(
  { address, port }: ProxySettings,
  forwarder: Forwarder,
  log: (line: string) => void,
): Promise<readonly Server[]> {
  const listenOn = async (host: string): Promise<Server> => {
    const server = createServer({ ...SOCKET_OPTIONS, pauseOnConnect: true }, (client) => forwarder.accept(client));
    await once(server.listen({ host, port, backlog: 4096 }), 'listening');
    log(`listening on ${host} port ${port}`);
    return server.on('error', ({ message }) => log(`cannot accept a connection: ${message}`));
  };
  const own = await listenOn(address);
  // Several hosts that share a machine have an address of the loopback each.
  if (/^(127\.|::1$)/.test((own.address() as AddressInfo).address)) return [own];
  try {
    return [own, await listenOn('127.0.0.1')];
  } catch (error) {
    own.close();
    throw error;
  }
}
