// Tells the other side why its connection is refused. Node cannot send a TLS alert for a certificate that it does not accept, so
// the handshake is completed and the reason travels in the protocol above it.
//
// On a session each side begins with its verdict: two bytes of length and the reason, which is empty for an accepted certificate.
import type { Socket } from 'node:net';
import type { MessageCode } from '@reknit/base/codes';

/** How long a refused connection is kept, so that the other side can read the reason. */
const LINGER_MS = 4000;
const REASON_BYTES_MAX = 1024;
const INADEQUATE_SECURITY = 0xc;
/** A gRPC client gets this code for any failed handshake, and tries another endpoint. */
const UNAVAILABLE = 14;

const bytesOf = (reason: string): Buffer => Buffer.from(reason).subarray(0, REASON_BYTES_MAX);

export function sessionVerdict(reason: string): Buffer {
  const text = bytesOf(reason);
  return Buffer.concat([Buffer.from([text.length >> 8, text.length & 0xff]), text]);
}

/** Calls back with the other side's reason, or '' if it accepts. What follows the verdict stays in the socket. */
export function readSessionVerdict(socket: Socket, done: (reason: string) => void): void {
  let bytes: Buffer = Buffer.alloc(0);
  const onData = (chunk: Buffer): void => {
    bytes = Buffer.concat([bytes, chunk]);
    if (bytes.length < 2) return;
    const length = bytes.readUInt16BE(0);
    if (length <= REASON_BYTES_MAX && bytes.length < 2 + length) return;
    socket.off('data', onData).pause();
    if (length > REASON_BYTES_MAX) return done('it speaks another protocol inside TLS; check the port');
    if (bytes.length > 2 + length) socket.unshift(bytes.subarray(2 + length));
    done(bytes.toString('utf8', 2, 2 + length));
  };
  socket.on('data', onData);
}

/**
 * Answers requests with the reason, because curl and gRPC clients do not show the debug data of a GOAWAY frame. That frame
 * follows with the reason too, for a client that has not asked anything yet.
 */
export function refuseHttp2(socket: Socket, reason: string): void {
  // Node loads the module here, so that a process which refuses nobody does not pay for it.
  const server = process.getBuiltinModule('node:http2').createServer();
  const text = bytesOf(reason);
  server.on('sessionError', () => socket.destroy());
  server.on('session', (session) => {
    const goAway = (): void => void (session.destroyed || session.goaway(INADEQUATE_SECURITY, 0, text));
    const timer = setTimeout(goAway, LINGER_MS / 2).unref();
    socket.once('close', () => clearTimeout(timer));
    session.on('stream', (stream, headers) => {
      stream.on('error', () => undefined).resume();
      if (stream.destroyed || stream.closed) return;
      if (headers['content-type']?.startsWith('application/grpc')) {
        const status = { 'grpc-status': UNAVAILABLE, 'grpc-message': encodeURIComponent(text.toString()) };
        return stream.respond({ ':status': 200, 'content-type': 'application/grpc', ...status }, { endStream: true });
      }
      stream.respond({ ':status': 403, 'content-type': 'text/plain; charset=utf-8' });
      if (!stream.writableEnded)
        stream.end(`${text}
`);
    });
  });
  server.emit('connection', socket);
  destroyLater(socket);
}

export function http1Refusal(status: '400 Bad Request' | '403 Forbidden', reason: string, code?: MessageCode): Buffer {
  const body = bytesOf(`${reason}\n`);
  const head = `HTTP/1.1 ${status}\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Length: ${body.length}\r\nConnection: close`;
  const named = code === undefined ? '' : `\r\nReknit-Code: ${code}`;
  return Buffer.concat([Buffer.from(`${head}${named}\r\n\r\n`), body]);
}

/** Input is discarded meanwhile, because closing a socket with unread input resets the connection and loses the reason. */
export function endWith(socket: Socket, last: Buffer): void {
  socket.end(last);
  socket.resume();
  destroyLater(socket);
}

function destroyLater(socket: Socket): void {
  const timer = setTimeout(() => socket.destroy(), LINGER_MS).unref();
  socket.once('close', () => clearTimeout(timer));
}
