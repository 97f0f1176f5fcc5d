// One port speaks HTTP/2 with prior knowledge and HTTP/1, and possibly TLS as well. The first bytes tell which. They are read
// and put back, so that the socket goes on as if nobody had touched it. A client that sends nothing in time is dropped.

import { METHODS } from 'node:http';
import type { Socket } from 'node:net';
import { clearTimeout, setTimeout } from 'node:timers';

/** The preface of HTTP/2 begins like this, and every method of HTTP/1 differs within these bytes. */
const PREFACE_START = Buffer.from('PRI ');

/** This is long enough for a first packet over any network. */
const SILENCE_MS = 20_000;

/** A longer first line is left to the HTTP/1 parser. */
const FIRST_LINE_BYTES_MAX = 128;

/** A TLS connection begins with a record of this type. */
const TLS_HANDSHAKE = 0x16;

type Protocol = 'http1' | 'http2' | 'tls';

/** A first line of text with neither a method nor a version is a wrong preface. Its sender could not read an HTTP/1 response. */
function isNoHttp(bytes: Buffer): boolean {
  const line = /^([ -~]+)\r\n/.exec(bytes.toString('latin1', 0, FIRST_LINE_BYTES_MAX))?.[1];
  return line !== undefined && !line.includes(' HTTP/') && !METHODS.some((method) => line.startsWith(method));
}

function protocolOf(bytes: Buffer): Protocol | undefined {
  if (bytes.subarray(0, PREFACE_START.length).equals(PREFACE_START)) return 'http2';
  if (bytes[0] === TLS_HANDSHAKE) return 'tls';
  return isNoHttp(bytes) ? undefined : 'http1';
}

/** Destroys the socket instead of calling back if the client speaks none of the protocols. */
export function sniff(socket: Socket, found: (protocol: Protocol) => void): void {
  let seen: Buffer = Buffer.alloc(0);
  const silence = setTimeout(() => socket.destroy(), SILENCE_MS);
  const stop = (): void => {
    clearTimeout(silence);
    socket.off('readable', look);
    socket.off('close', stop);
  };
  const look = (): void => {
    const chunk = socket.read() as Buffer | null;
    if (chunk === null) {
      if (socket.readableEnded) socket.destroy();
      return;
    }
    seen = seen.length === 0 ? chunk : Buffer.concat([seen, chunk]);
    if (seen.length < PREFACE_START.length) return;
    stop();
    socket.unshift(seen);
    const protocol = protocolOf(seen);
    if (protocol === undefined) socket.destroy();
    else found(protocol);
  };
  socket.on('readable', look);
  socket.on('close', stop);
}
