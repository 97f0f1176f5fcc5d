// What the kernel shows of one port or Unix socket of a service at one moment, and what that says of each connection.
import type { Millis } from '@reknit/base';
import { type Message, say } from '@reknit/base/codes';

export interface Connection {
  readonly id: number;
  /** A `queued` one has not been accepted. The ages of a `closed` one count from its end. */
  readonly state: 'queued' | 'open' | 'closed';
  readonly unread: number;
  /** The packets with data. The kernel counts none for a Unix socket. */
  readonly packetsIn: number;
  readonly packetsOut: number;
  readonly receivedAgoMs: Millis;
  readonly sentAgoMs: Millis;
  /** How much of what was sent has reached the client. */
  readonly ackedBytes?: number | undefined;
  /** A probe or a health check has made it. */
  readonly isCheck?: boolean | undefined;
}

export interface ListenerLook {
  readonly at: number;
  /** The port, or the path of a Unix socket. */
  readonly name: number | string;
  /** It changes when a new process opens the listener. */
  readonly identity: number;
  readonly queued: number;
  /** How many of the queued clients of a Unix socket have given up. */
  readonly abandoned?: number | undefined;
  /** Those that exist now, and those that have ended since the last look. */
  readonly connections: readonly Connection[];
  /** False if some connections may be missing. */
  readonly isComplete: boolean;
}

/** The requests that a service has answered in some time, with an error or not. */
export interface Answers {
  readonly count: number;
  /** False if some connections may be missing. */
  readonly isComplete: boolean;
}

export const sumOfAnswers = (all: readonly Answers[]): Answers => ({
  count: all.reduce((sum, { count }) => sum + count, 0),
  isComplete: all.every(({ isComplete }) => isComplete),
});

/** What keeps the clients of one listener from being served. */
export interface ListenerFailure {
  readonly reason: Message;
  readonly manner: 'wait' | 'turned-away';
  readonly since: number;
  /** It still works for other connections. */
  readonly isPartial?: boolean;
  /** It is too little to go by if the service answers elsewhere, because this listener may never be meant to accept. */
  readonly isWeak?: boolean;
}

/** The kernel counts in ticks of up to this length. */
const TICK_MS: Millis = 10;
/** A client that leaves sooner after its last words has said goodbye, as in TLS or to PostgreSQL. */
export const PATIENCE_MS: Millis = 800;

/** The client has spoken last. */
export const isOwed = ({ packetsIn, packetsOut, receivedAgoMs, sentAgoMs }: Connection): boolean =>
  packetsIn > 0 && (packetsOut === 0 || sentAgoMs - receivedAgoMs > TICK_MS);

/** It has ended, and its last request had no answer. */
export const wasAbandoned = (each: Connection): boolean =>
  each.state === 'closed' && isOwed(each) && (each.packetsOut === 0 || each.receivedAgoMs >= PATIENCE_MS);

/**
 * Some servers still answer a client that has given up, as Caddy does while its backend hangs. Nobody acknowledges that, so the
 * request counts as abandoned. What a server sends unasked to end an idle connection is left as it is.
 * @param before the same connection at the last look
 */
export function withoutLostAnswer(each: Connection, before: Connection | undefined): Connection {
  const { packetsOut = 0, ackedBytes = 0 } = before ?? {};
  if (each.state !== 'closed' || each.packetsOut <= packetsOut || each.ackedBytes !== ackedBytes) return each;
  const waitedMs = Math.max(each.receivedAgoMs - each.sentAgoMs, before?.receivedAgoMs ?? 0);
  if (before === undefined ? waitedMs < PATIENCE_MS : !isOwed(before)) return each;
  const receivedAgoMs = Math.max(PATIENCE_MS, waitedMs);
  return { ...each, packetsOut, receivedAgoMs, sentAgoMs: receivedAgoMs + PATIENCE_MS };
}

export const sayListener = (name: ListenerLook['name']): Message =>
  typeof name === 'number' ? say('clients.port', { port: name }) : say('clients.socket', { path: name });
