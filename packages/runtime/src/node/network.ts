// Sessions over TCP and Unix sockets. Keep-alive stays off: the protocols above have heartbeats that are faster.
import net from 'node:net';
import { assert } from '@reknit/base';
import { parseAddress, usesTls, withoutTls } from '../address.js';
import type { Logger } from '../logger.js';
import type { Listener, Network, Session, SessionHandlers } from '../network.js';
import { createNodeClock } from './clock.js';
import { NodeListener, type Ready } from './listener.js';
import { lookupLocalFirst } from './lookup.js';
import { remoteAddressOf, SocketSession } from './session.js';
import type { Tls } from './tls/endpoint.js';
import { FailureLog } from './tls/failure-log.js';

/** On a network that Reknit can serve at all, a handshake takes milliseconds; the third SYN goes out after 3 s. */
const CONNECT_MS_MAX = 2_000;
/** A TLS connection begins with these bytes. No first frame does, because they would announce one that is too large. */
const CLIENT_HELLO = Buffer.from([0x16, 3, 1]);
const FIRST_BYTES_MS_MAX = 10_000;
const clock = createNodeClock();

export interface NodeNetworkOptions {
  /** Secures the addresses that begin with `tls:`. */
  readonly tls?: Tls | undefined;
  /** While it returns true, listeners with TLS also accept sessions in plain text. Afterwards those end at their next input. */
  readonly acceptsPlain?: (() => boolean) | undefined;
  /** Receives a warning when only one side of a session uses TLS. */
  readonly log?: Logger;
}

type Accept = (session: Session) => SessionHandlers;

export function createNodeNetwork({ tls, acceptsPlain = () => false, log }: NodeNetworkOptions = {}): Network {
  const failures = log === undefined ? undefined : new FailureLog(log);
  return {
    listen: (address, accept, ready) => {
      if (!usesTls(address)) return listenPlain(address, failures, accept, ready);
      assert(tls !== undefined, 'listening with TLS needs a certificate', () => address);
      return listenSecure(address, { tls, acceptsPlain }, accept, ready);
    },
    connect: (address, handlers) => {
      // A cluster without certificates may have registered https URLs for its members, and must keep working.
      if (usesTls(address) && tls === undefined)
        failures?.report(
          'dialling an https URL without TLS',
          withoutTls(address),
          'no certificate or authority is set for peers',
        );
      return connect(address, usesTls(address) ? tls : undefined, handlers);
    },
  };
}

function openAccepted(socket: net.Socket, accept: Accept): void {
  const session = new SocketSession(socket, remoteAddressOf(socket), 'open');
  session.attach(accept(session));
}

function listenPlain(address: string, failures: FailureLog | undefined, accept: Accept, ready: Ready): Listener {
  const open = (socket: net.Socket): void => {
    const from = remoteAddressOf(socket);
    socket.once('data', (first: Buffer) => {
      if (first.subarray(0, CLIENT_HELLO.length).equals(CLIENT_HELLO))
        failures?.report('rejected connection', from, `the other side begins TLS, but ${address} listens without it`);
    });
    openAccepted(socket, accept);
  };
  return new NodeListener(parseAddress(address), open, ready);
}

/** Tells whether the other side begins with TLS, and leaves its bytes in the socket. */
function peek(socket: net.Socket, found: (kind: 'tls' | 'plain') => void): void {
  const end = (): void => void socket.destroy();
  const timer = clock.after(FIRST_BYTES_MS_MAX, end);
  let first: Buffer = Buffer.alloc(0);
  const look = (): void => {
    // Everything is read, because only then does putting it back wake the next reader.
    first = Buffer.concat([first, socket.read() ?? Buffer.alloc(0)]);
    if (first.length < CLIENT_HELLO.length) return;
    timer.cancel();
    socket.off('readable', look).unshift(first);
    found(first.subarray(0, CLIENT_HELLO.length).equals(CLIENT_HELLO) ? 'tls' : 'plain');
  };
  socket
    .on('readable', look)
    .on('error', end)
    .once('close', () => timer.cancel());
}

interface SecureListening {
  readonly tls: Tls;
  readonly acceptsPlain: () => boolean;
}

function listenSecure(address: string, { tls, acceptsPlain }: SecureListening, accept: Accept, ready: Ready): Listener {
  // No session may begin after `close`, so the handshakes that are under way end with the listener.
  const handshaking = new Set<net.Socket>();
  const secure = (socket: net.Socket): void => {
    tls.acceptSession(socket, (secured) => {
      handshaking.delete(socket);
      openAccepted(secured, accept);
    });
  };
  const plain = (socket: net.Socket): void => {
    handshaking.delete(socket);
    openAccepted(socket, accept);
    socket.on('data', () => acceptsPlain() || socket.destroy());
  };
  const accepted = (socket: net.Socket): void => {
    handshaking.add(socket.once('close', () => handshaking.delete(socket)));
    if (acceptsPlain()) peek(socket, (kind) => (kind === 'tls' ? secure : plain)(socket));
    else secure(socket);
  };
  const listener = new NodeListener(parseAddress(address), accepted, ready);
  return {
    close: () => {
      listener.close();
      for (const socket of handshaking) socket.destroy();
    },
  };
}

function connect(address: string, tls: Tls | undefined, handlers: SessionHandlers): Session {
  const target = parseAddress(address);
  const socket =
    target.kind === 'unix'
      ? net.connect({ path: target.path })
      : net.connect({ host: target.host || 'localhost', port: target.port, noDelay: true, lookup: lookupLocalFirst });
  const session = new SocketSession(socket, address, 'connecting');
  session.attach(handlers);
  const timer = clock.after(CONNECT_MS_MAX, () => session.abandon('failed'));
  socket.once('close', () => timer.cancel());
  const open = (ready: net.Socket): void => {
    timer.cancel();
    session.opened(ready);
  };
  socket.once('connect', () => {
    if (isConnectedToItself(socket)) return session.abandon('refused');
    if (tls === undefined) return open(socket);
    tls.dialSession(socket, (target.kind === 'tcp' && target.host) || 'localhost', open);
    handlers.onHandshake?.();
  });
  return session;
}

/**
 * A port that nobody listens on may be chosen as the connection's own source port, and TCP then connects the socket to
 * itself: a retry loop on loopback meets this sooner or later.
 */
function isConnectedToItself(socket: net.Socket): boolean {
  return socket.localPort !== undefined && socket.localPort === socket.remotePort && socket.localAddress === socket.remoteAddress;
}
