// Opens an HTTP/2 session to an endpoint, over TCP or a Unix socket, with or without TLS.
import { lookup } from 'node:dns';
import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2';
import { connect as connectSocket, isIP, type LookupFunction, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { sharedLookup } from '@reknit/base';
import { HANDSHAKE_BEGUN } from './dial.js';
import { describeHandshakeFailure, TlsSettings } from './tls.js';

/** The windows are large enough that a range of a few megabytes never waits for a window update. */
const STREAM_WINDOW_BYTES = 4 * 1024 * 1024;
const SESSION_WINDOW_BYTES = 16 * 1024 * 1024;

/** Many large responses may arrive at once, and beyond its default of 10 megabytes Node.js ends the session. */
const SESSION_MEMORY_MAX_MB = 1024;
const PORT_MAX = 65_535;

const lookupShared: LookupFunction = sharedLookup(lookup as LookupFunction, process.nextTick);

interface ParsedEndpoint {
  /** It is undefined for an endpoint without a scheme, which uses TLS if the client has TLS options. */
  readonly secure: boolean | undefined;
  readonly authority: string;
  readonly address: { readonly host: string; readonly port: number } | { readonly path: string };
}

/** Throws a TypeError. A client calls it when it is created, because an endpoint that can never work is not worth a retry. */
export function parseEndpoint(endpoint: string): ParsedEndpoint {
  const [, unix, path] = /^(unixs?):\/\/([^\0]+)$/.exec(endpoint) ?? [];
  if (path !== undefined) return { secure: unix === 'unixs', authority: 'localhost', address: { path } };
  const [, scheme, host, port] = /^(?:(https?):\/\/)?([^:/?#@\s]+|\[[0-9a-f:.]+\]):(\d{1,5})\/?$/i.exec(endpoint) ?? [];
  const authority = `${host}:${port}`;
  if (host === undefined || Number(port) > PORT_MAX || !URL.canParse(`http://${authority}`)) {
    const forms = 'host:port, http://host:port, https://host:port, unix://path and unixs://path';
    throw new TypeError(`endpoint ${JSON.stringify(endpoint)} is none of ${forms}`);
  }
  const secure = scheme === undefined ? undefined : scheme.toLowerCase() === 'https';
  return { secure, authority, address: { host: host.replace(/^\[|\]$/g, ''), port: Number(port) } };
}

export function connect(endpoint: string, tls?: TlsSettings): ClientHttp2Session {
  const { secure = tls !== undefined, authority, address } = parseEndpoint(endpoint);
  const session: ClientHttp2Session = connectHttp2(`${secure ? 'https' : 'http'}://${authority}`, {
    settings: { initialWindowSize: STREAM_WINDOW_BYTES, enablePush: false },
    maxSessionMemory: SESSION_MEMORY_MAX_MB,
    createConnection: () =>
      secure
        ? secureSocket(address, tls ?? new TlsSettings({})).once('connect', () => session.emit(HANDSHAKE_BEGUN))
        : connectSocket({ ...address, lookup: lookupShared }),
  });
  // Node.js reports the connection even if the client was closed while it was being made.
  session.once('connect', () => {
    if (!session.destroyed) session.setLocalWindowSize(SESSION_WINDOW_BYTES);
  });
  return session;
}

function secureSocket(address: ParsedEndpoint['address'], tls: TlsSettings): Socket {
  // A server name must not be an IP address. Without one, the certificate is checked against the host.
  const name = 'host' in address && isIP(address.host) === 0 ? { servername: address.host } : {};
  const socket = connectTls({ ...address, lookup: lookupShared, ...name, ...tls.connectionOptions() });
  // In TLS 1.3 a server refuses the client's certificate after the client has finished its part, so the handshake lasts until the
  // first byte of data. This listener runs before the session's, which passes the error on.
  socket.once('connect', () =>
    socket.prependOnceListener('error', (error: Error) => {
      tls.noteFailure(error);
      if (socket.bytesRead === 0) Object.assign(error, describeHandshakeFailure(error));
    }),
  );
  // After a TLS alert Node.js leaves the socket open, and the session would never report that it has closed.
  socket.once('error', () => setImmediate(() => socket.destroy()));
  return socket;
}
