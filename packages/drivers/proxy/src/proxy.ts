// A TCP proxy that leads to the primary of one component. It is no fence: only the primary's agent decides who takes writes.

import type { Socket } from 'node:net';
import { Forwarder } from './forwarder.js';
import { type FrontSettings, followPrimary } from './front.js';
import { NODE_PLATFORM } from './node-platform.js';
import { type Destination, NO_ANSWER, Paths } from './paths.js';
import { Peers } from './peers.js';
import type { ProxyPlatform } from './platform.js';
import type { Route, RouteAnswer } from './route-protocol.js';
import type { Target } from './target.js';

export interface ProxySettings extends FrontSettings {
  /** How long a new connection waits for a primary. */
  readonly holdMs?: number;
}

/** This covers a failover after a crash, and is below the connection timeout of most clients. */
const HOLD_MS = 5000;

const destinationsOf = (target: Target | undefined): readonly Destination[] =>
  target === undefined || target.standing === 'denied' ? [] : [target.primary];

/** @returns a function that stops it @throws if it cannot listen */
export async function startProxy(
  settings: ProxySettings,
  log: (line: string) => void,
  peers: Peers = new Peers(settings.peers),
  paths: Paths = new Paths(undefined),
  platform: ProxyPlatform = NODE_PLATFORM,
): Promise<() => void> {
  const forwarder = new Forwarder(platform, settings.holdMs ?? HOLD_MS, log, paths);
  const silent = new Map<string, Destination>();
  let missed: readonly Destination[] = [];
  const accept = (client: Socket): void => {
    for (const route of missed) paths.noteFailed(route, NO_ANSWER);
    forwarder.accept(client);
  };
  const servers = await platform.listen(settings, accept, log);
  const stopping = new AbortController();
  const onHeard = ({ address, port, component }: Route, answer: RouteAnswer, target: Target | undefined): void => {
    if (answer === 'unknown') silent.set(address, { address, port, routeOf: component });
    else silent.delete(address);
    // While no route confirms the target, the primary may be behind any other silent one.
    missed = target?.standing === 'confirmed' ? [] : [...silent.values()].filter((each) => each.address !== target?.route);
    paths.expect([...destinationsOf(target), ...missed]);
  };
  const onTarget = (target: Target, before: Target | undefined): void => {
    if (target.primary !== before?.primary) forwarder.closeJoined();
    forwarder.sendTo(destinationsOf(target));
  };
  followPrimary(settings, { platform, peers, onHeard, onTarget, log, signal: stopping.signal });
  return () => {
    stopping.abort();
    for (const server of servers) server.close();
    forwarder.close();
    paths.expect([]);
  };
}
