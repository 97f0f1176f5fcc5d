// A port for the clients of Redis Sentinel. It follows the routes as a proxy does, and takes no part in a failover.

import type { Socket } from 'node:net';
import type { ReadableReplica } from '@reknit/engine';
import { Admission } from '../admission.js';
import { type FrontSettings, followPrimary, routeAt } from '../front.js';
import { NODE_PLATFORM } from '../node-platform.js';
import { Peers } from '../peers.js';
import { isSameAddress } from '../route-protocol.js';
import type { Target } from '../target.js';
import type { Topology } from './discovery.js';
import { Announcer } from './events.js';
import { watchReplicas } from './replica-watch.js';
import { Session } from './session.js';

/** Each of them holds memory, and gets every event. */
const SESSIONS_MAX = 10_000;

/** @returns a function that stops it @throws if it cannot listen */
export async function startSentinel(
  settings: FrontSettings,
  log: (line: string) => void,
  peers: Peers = new Peers(settings.peers),
): Promise<() => void> {
  const { component: name, address, port } = settings;
  const sessions = new Set<Session>();
  const offered = new Map<string, readonly ReadableReplica[]>();
  let target: Target | undefined;
  const topology = (): Topology => {
    const serving = target?.standing === 'denied' ? undefined : target?.primary;
    return {
      name,
      self: { address, port },
      primary: target?.primary,
      isServing: serving !== undefined,
      replicas: peers.addresses
        .flatMap((each) => offered.get(each) ?? [])
        .filter((each) => serving === undefined || !isSameAddress(each, serving)),
      otherSentinels: peers.addresses.filter((each) => each !== address).map((each) => ({ address: each, port })),
    };
  };
  const admission = new Admission(1, log);
  const accept = (socket: Socket): void => {
    if (sessions.size >= SESSIONS_MAX) admission.noteRefusal(`${SESSIONS_MAX} are open; let the clients share their connections`);
    if (sessions.size >= SESSIONS_MAX || !admission.admits(sessions.size)) return void socket.destroy();
    const session = new Session(socket, topology);
    sessions.add(session);
    socket.once('close', () => sessions.delete(session));
  };
  const announcer = new Announcer((channel, message) => {
    for (const session of sessions) session.publish(channel, message);
  });
  const onTarget = (next: Target): void => {
    target = next;
    announcer.update(topology());
  };
  const servers = await NODE_PLATFORM.listen(settings, accept, log);
  const stopping = new AbortController();
  followPrimary(settings, { platform: NODE_PLATFORM, peers, onTarget, log, signal: stopping.signal });
  peers.watchEach(stopping.signal, (each, until) => {
    const onReplicas = (replicas: readonly ReadableReplica[]): void => {
      offered.set(each, replicas);
      announcer.update(topology());
    };
    void watchReplicas(routeAt(settings, each), peers, onReplicas, until);
  });
  return () => {
    stopping.abort();
    for (const server of servers) server.close();
    for (const session of sessions) session.close();
  };
}
