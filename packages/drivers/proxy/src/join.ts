// Copies bytes between two sockets, so that each side sees what a direct connection would show it: all that the other has sent, and then
// the same kind of end. A FIN stays a FIN, and a reset stays a reset.
//
// `pipe` cannot do that. Node.js closes a socket whose write has failed, although its answer may be unread, and it reports a reset that
// arrives together with data as an orderly end.
import { readSync, writeSync } from 'node:fs';
import type { Socket } from 'node:net';

/** Once one side is gone, the other is reset if it takes none of the remaining bytes for this long. */
const STALLED_MS = 1000;
/**
 * A reset follows the last bytes after this time, as it would over a longer path. A sender such as curl gives up at a failed write, so it
 * needs a moment to read the answer first.
 */
const RESET_AFTER_MS = 100;
const [NOTHING, ONE_BYTE] = [Buffer.alloc(0), Buffer.alloc(1)];

/** Ends the connection with a reset. That fails while a FIN is about to be sent, so it waits for that. */
export function reset(socket: Socket): void {
  if (socket.destroyed) return;
  if (socket.writableEnded && !socket.writableFinished) socket.once('finish', () => reset(socket));
  else socket.resetAndDestroy();
}

/**
 * Returns the error that the kernel holds for a socket that was read to its end. Node.js has no call for that. An empty write sends
 * nothing, but it always fails after the proxy's own FIN.
 */
function pendingError(socket: Socket): NodeJS.ErrnoException | undefined {
  const { _handle: handle } = socket as Socket & { readonly _handle?: { readonly fd: number } | null };
  try {
    if (handle && socket.writableEnded) readSync(handle.fd, ONE_BYTE);
    else if (handle) writeSync(handle.fd, NOTHING);
    return undefined;
  } catch (error) {
    return error as NodeJS.ErrnoException;
  }
}

class Side {
  other!: Side;
  readonly #socket: Socket;
  /** The number of writes to it that the kernel has not taken yet. */
  #writes = 0;
  /** All that it has sent was read. */
  #hasEnded = false;
  /** It takes no more bytes. One that has `closed` sent a FIN before its reset. */
  #gone: 'closed' | 'reset' | undefined;
  /** It passes the reset on. */
  #timer: NodeJS.Timeout | undefined;

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  start(): void {
    this.#socket.on('data', (chunk: Buffer) => this.other.#write(chunk));
    this.#socket.once('end', () => this.#onEnd()).once('error', (error) => this.#onReadError(error));
    this.#socket.resume();
  }

  /** This bypasses the stream, which would close the socket after an error. */
  #write(chunk: Buffer): void {
    if (this.#gone !== undefined || this.#socket.destroyed) return void this.other.#socket.pause();
    this.#writes++;
    this.#socket._write(chunk, 'buffer' as BufferEncoding, this.#onWritten);
    if (this.#writes > 0) this.other.#socket.pause();
  }

  readonly #onWritten = (error?: Error | null): void => {
    this.#writes--;
    // A side that has closed answers a write with a reset, and nothing reads its socket any more.
    const failure = error ?? (this.#hasEnded ? pendingError(this.#socket) : undefined);
    if (failure !== undefined) this.#onGone(failure);
    if (this.#writes > 0) return;
    this.other.#timer?.refresh();
    if (this.other.#socket.isPaused()) this.other.#socket.resume();
    this.other.#passOnEnd();
  };

  #onEnd(): void {
    const error = pendingError(this.#socket);
    this.#hasEnded = true;
    if (error !== undefined) this.#onGone(error);
    else this.#passOnEnd();
  }

  #onReadError(error: Error): void {
    this.#socket.removeAllListeners('data');
    for (let rest = this.#socket.read(); rest !== null; rest = this.#socket.read()) this.other.#write(rest);
    this.#hasEnded = true;
    this.#onGone(error);
  }

  #onGone({ code }: NodeJS.ErrnoException): void {
    this.#gone ??= code === 'EPIPE' ? 'closed' : 'reset';
    this.#timer ??= setTimeout(() => this.#abort(), STALLED_MS);
    this.#passOnEnd();
  }

  #passOnEnd(): void {
    if (!this.#hasEnded || this.other.#writes > 0) return;
    if (this.#gone !== 'reset') this.other.#socket.end();
    if (this.#gone === undefined) return;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#abort(), RESET_AFTER_MS);
  }

  #abort(): void {
    this.#socket.destroy();
    reset(this.other.#socket);
  }
}

/** Both must allow half-open connections, and have a listener for errors. Each closes once both directions have ended. */
export function join(client: Socket, server: Socket): void {
  const [first, second] = [new Side(client), new Side(server)];
  [first.other, second.other] = [second, first];
  first.start();
  second.start();
}
