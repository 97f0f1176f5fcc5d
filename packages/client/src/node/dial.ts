// Makes one session from overlapping attempts. TCP repeats a lost SYN only after a second or more, so an attempt made during a
// cut still hangs when a new one would get through.

import type { ClientHttp2Session } from 'node:http2';
import type { MessageCode } from '@reknit/base/codes';
import type { ConnectFailure, Timer } from '../transport.js';
import { after } from './timer.js';

/** A healed network goes unnoticed for at most this long. */
const DIAL_EVERY_MS = 200;
/** The interval after an attempt that has connected. The network works, and more attempts would only burden a stalled server. */
const DIAL_EVERY_CONNECTED_MS = 800;
/** Beyond this many open attempts the second oldest is dropped, so that the first one gets the whole time-out. */
const ATTEMPTS_MAX = 10;

/** A session with TLS emits this when its socket has connected. Its own `connect` comes only after the handshake. */
export const HANDSHAKE_BEGUN = 'handshakeBegun';

export type DialOutcome =
  | { readonly kind: 'connected'; readonly session: ClientHttp2Session }
  | { readonly kind: 'failed'; readonly failure: ConnectFailure }
  | { readonly kind: 'timed-out' };

function failureOf({ code, message, detailCode }: NodeJS.ErrnoException & { readonly detailCode?: string }): ConnectFailure {
  if (code === 'ECONNREFUSED')
    return { cause: 'connection refused', detailCode: 'error.connection-refused' satisfies MessageCode };
  return detailCode === undefined ? { cause: message } : { cause: message, detailCode };
}

/** Calls back once, later, unless it is cancelled. */
export function dial(connect: () => ClientHttp2Session, timeoutMs: number, done: (outcome: DialOutcome) => void): Timer {
  const attempts = new Set<ClientHttp2Session>();
  const connected = new Set<ClientHttp2Session>();
  let next: Timer | undefined;
  const drop = (session: ClientHttp2Session): void => {
    attempts.delete(session);
    session.destroy();
  };
  const cancel = (): void => {
    next?.cancel();
    timeout.cancel();
    for (const session of attempts) drop(session);
  };
  const finish = (outcome: DialOutcome): void => {
    cancel();
    done(outcome);
  };
  const attemptAfter = (delayMs: number): void => {
    next?.cancel();
    next = after(delayMs, attempt);
  };
  const attempt = (): void => {
    if (attempts.size >= ATTEMPTS_MAX) drop([...attempts][1]!);
    const session = connect();
    attempts.add(session);
    attemptAfter(DIAL_EVERY_MS);
    let failure: ConnectFailure = { cause: 'the connection was closed' };
    session.on('error', (error: Error) => {
      failure = failureOf(error);
    });
    const onConnected = (): void => {
      if (!attempts.has(session)) return;
      connected.add(session);
      attemptAfter(DIAL_EVERY_CONNECTED_MS);
    };
    session.once('connect', () => {
      // A server that refuses the client resets the connection, which can overtake its alert.
      if (session.encrypted === true)
        failure = {
          ...failure,
          cause: `${failure.cause} before any answer; check that the server accepts the client certificate`,
        };
      onConnected();
    });
    session.once(HANDSHAKE_BEGUN, onConnected);
    // The server's first frame counts, not the connection: the kernel also accepts for a process that is stopped or hangs.
    session.once('remoteSettings', () => {
      if (!session.destroyed && attempts.delete(session)) finish({ kind: 'connected', session });
    });
    session.once('close', () => {
      connected.delete(session);
      if (attempts.delete(session) && connected.size === 0) finish({ kind: 'failed', failure });
    });
  };
  attempt();
  const timeout = after(timeoutMs, () => finish({ kind: 'timed-out' }));
  return { cancel };
}
