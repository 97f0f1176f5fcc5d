// Follows the route of one agent, with one request at a time.
import { Agent, get, type IncomingMessage } from 'node:http';
import type { ProxyPlatform } from './platform.js';
import { type PrimaryAddress, ROUTE_WAIT_MS, type Route, type RouteAnswer, waitValueOf } from './route-protocol.js';

export const ANSWER_MS_MAX: number = ROUTE_WAIT_MS + 1500;
const RETRY_MS = { first: 25, max: 500 };
const BODY_CHARACTERS_MAX = 16_384;

/** @param onAnswer `askedAt` is the value of `clock.now()` before the request */
export async function watchRoute(
  { clock, openRoute }: ProxyPlatform,
  route: Route,
  onAnswer: (answer: RouteAnswer, askedAt: number) => void,
  signal: AbortSignal,
): Promise<void> {
  const ask = openRoute(route, signal);
  let known: string | undefined;
  let retryMs = RETRY_MS.first;
  while (!signal.aborted) {
    const askedAt = clock.now();
    const answer = await ask(known).catch((): RouteAnswer => 'unknown');
    if (signal.aborted) return;
    onAnswer(answer, askedAt);
    const next = answer === 'unknown' ? undefined : waitValueOf(answer === 'none' ? undefined : answer);
    // A server that does not wait must not be asked in a tight loop either.
    const isUseless = next === undefined || (next === known && clock.now() - askedAt < RETRY_MS.max);
    known = next;
    if (isUseless) await new Promise<void>((resolve) => clock.after(retryMs, resolve));
    retryMs = isUseless ? Math.min(2 * retryMs, RETRY_MS.max) : RETRY_MS.first;
  }
}

export function connectionUntil(signal: AbortSignal): Agent {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  signal.addEventListener('abort', () => agent.destroy());
  return agent;
}

export async function askRoute(route: Route, known: string | undefined, agent: Agent): Promise<RouteAnswer> {
  const path = `/primary/${route.component}${known === undefined ? '' : `?wait=${known}`}`;
  const primary = await request<PrimaryAddress>(route, path, agent);
  if (primary === 'none') return primary;
  return Number.isSafeInteger(primary.epoch) ? { epoch: primary.epoch, address: primary.address, port: primary.port } : 'unknown';
}

/** @returns the unchecked body, or `none` for 503 @throws for any other answer */
export async function request<Body>({ address, port }: Route, path: string, agent: Agent): Promise<Body | 'none'> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get({ host: address, port, path, agent, signal: AbortSignal.timeout(ANSWER_MS_MAX) }, resolve).on('error', reject);
  });
  let body = '';
  for await (const chunk of response.setEncoding('utf8')) {
    body += chunk;
    if (body.length > BODY_CHARACTERS_MAX) throw new Error(`the answer to ${path} is too long`);
  }
  if (response.statusCode === 503) return 'none';
  if (response.statusCode === 200) return JSON.parse(body);
  throw new Error(`the answer to ${path} has the status ${response.statusCode}`);
}
