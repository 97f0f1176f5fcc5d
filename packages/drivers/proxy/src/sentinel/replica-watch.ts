// Follows the replicas that the route of one agent offers.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Millis } from '@reknit/base';
import type { ReadableReplica } from '@reknit/engine';
import { isListening } from '@reknit/linux/is-listening';
import type { Peers } from '../peers.js';
import type { Route } from '../route-protocol.js';
import { connectionUntil, request } from '../route-watch.js';

/** An agent observes its instances this often. */
const ASK_EVERY_MS: Millis = 500;

/** A silent agent may only be restarting, so its replicas are offered for as long as they accept connections. */
export async function watchReplicas(
  route: Route,
  peers: Peers,
  onReplicas: (replicas: readonly ReadableReplica[]) => void,
  signal: AbortSignal,
): Promise<void> {
  const agent = connectionUntil(signal);
  let known: readonly ReadableReplica[] = [];
  while (!signal.aborted) {
    try {
      const answer = await request<{ readonly replicas: typeof known }>(route, `/replica/${route.component}`, agent);
      known = answer === 'none' ? [] : answer.replicas.filter((each) => peers.has(each));
      onReplicas(known);
    } catch {
      const accepts = await Promise.all(known.map(isListening));
      onReplicas(known.filter((_, at) => accepts[at]));
    }
    await sleep(ASK_EVERY_MS, undefined, { signal }).catch(() => undefined);
  }
}
