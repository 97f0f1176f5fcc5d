// Follows the route of one agent, with one request at a time.
import { Agent, get, type IncomingMessage } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { type PrimaryAddress, ROUTE_WAIT_MS, waitValueOf } from './route-protocol.js';

export interface Route {
  readonly address: string;
  readonly port: number;
  readonly component: string;
}

/** `none` is the agent's word that it has no serving primary. `unknown` is the lack of any word. */
export type RouteAnswer = PrimaryAddress | 'none' | 'unknown';

const ANSWER_MS_MAX = ROUTE_WAIT_MS + 1500;
const RETRY_MS = { first: 25, max: 500 };
const BODY_CHARACTERS_MAX = 1024;

/** @param onAnswer `askedAt` is the value of `performance.now()` before the request */
export async function watchRoute(
  route: Route,
  onAnswer: (answer: RouteAnswer, askedAt: number) => void,
  signal: AbortSignal,
): Promise<void> {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  signal.addEventListener('abort', () => agent.destroy());
  let known: string | undefined;
  let retryMs = RETRY_MS.first;
  while (!signal.aborted) {
    const askedAt = performance.now();
    const answer = await ask(route, known, agent).catch((): RouteAnswer => 'unknown');
    if (signal.aborted) return;
    onAnswer(answer, askedAt);
    const next = answer === 'unknown' ? undefined : waitValueOf(answer === 'none' ? undefined : answer);
    // A server that does not wait must not be asked in a tight loop either.
    const isUseless = next === undefined || (next === known && performance.now() - askedAt < RETRY_MS.max);
    known = next;
    if (isUseless) await sleep(retryMs, undefined, { signal }).catch(() => undefined);
    retryMs = isUseless ? Math.min(2 * retryMs, RETRY_MS.max) : RETRY_MS.first;
  }
}

async function ask({ address, port, component }: Route, known: string | undefined, agent: Agent): Promise<RouteAnswer> {
  const path = `/primary/${component}${known === undefined ? '' : `?wait=${known}`}`;
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get({ host: address, port, path, agent, signal: AbortSignal.timeout(ANSWER_MS_MAX) }, resolve).on('error', reject);
  });
  let body = '';
  for await (const chunk of response.setEncoding('utf8')) {
    body += chunk;
    if (body.length > BODY_CHARACTERS_MAX) return 'unknown';
  }
  if (response.statusCode !== 200) return response.statusCode === 503 ? 'none' : 'unknown';
  const primary: PrimaryAddress = JSON.parse(body);
  return Number.isSafeInteger(primary.epoch) ? { epoch: primary.epoch, address: primary.address, port: primary.port } : 'unknown';
}
