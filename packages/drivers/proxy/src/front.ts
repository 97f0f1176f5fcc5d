// What a proxy and a sentinel share: they listen on every host, and learn the primary from the routes of the agents.

import type { Peers } from './peers.js';
import type { ProxyPlatform } from './platform.js';
import type { Address, Route, RouteAnswer } from './route-protocol.js';
import { watchRoute } from './route-watch.js';
import { nextTarget, type Target } from './target.js';

export interface Listener {
  /** Unless this is a loopback address or a wildcard, it listens on 127.0.0.1 too. */
  readonly address: string;
  readonly port: number;
}

export interface FrontSettings extends Listener {
  readonly component: string;
  readonly routePort: number;
  /** The instances at its start. */
  readonly peers: readonly Address[];
}

interface Follower {
  readonly platform: ProxyPlatform;
  /** It leads to nothing else, whatever a route says. */
  readonly peers: Peers;
  readonly onTarget: (target: Target, before: Target | undefined) => void;
  /** It is called after each answer of a route, and after each lack of one. */
  readonly onHeard?: (route: Route, answer: RouteAnswer, target: Target | undefined) => void;
  readonly log: (line: string) => void;
  readonly signal: AbortSignal;
}

export const routeAt = ({ component, routePort }: FrontSettings, address: string): Route => ({
  address,
  port: routePort,
  component,
});

export function followPrimary(settings: FrontSettings, { platform, peers, onTarget, onHeard, log, signal }: Follower): void {
  const { clock } = platform;
  let target: Target | undefined;
  const hear = (route: string, given: RouteAnswer, askedAt: number): void => {
    const isAllowed = typeof given === 'string' || peers.has(given);
    const before = target;
    target = nextTarget(before, { route, answer: isAllowed ? given : 'none', askedAt, now: clock.now() });
    onHeard?.(routeAt(settings, route), given, target);
    if (target === undefined) return;
    onTarget(target, before);
    if (target.primary !== before?.primary || target.standing !== before.standing) log(describe(target));
  };
  peers.watchEach(signal, (address, until) => {
    // The last word of a route that is no longer asked must not stand for ever.
    until.addEventListener('abort', () => signal.aborted || hear(address, 'unknown', clock.now()));
    void watchRoute(platform, routeAt(settings, address), (answer, askedAt) => hear(address, answer, askedAt), until);
  });
}

function describe({ primary: { address, port, epoch }, standing }: Target): string {
  const primary = `${address} port ${port} (epoch ${epoch})`;
  if (standing === 'confirmed') return `the primary is ${primary}`;
  return standing === 'silent'
    ? `the agent of ${primary} does not answer; it stays the target`
    : `${primary} does not serve; new connections wait`;
}
