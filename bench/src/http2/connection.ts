// A link connects a protocol to a socket. It answers everything that one read brings in with one write.
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { Calls } from './calls.js';
import type { HeaderBlocks } from './request-headers.js';

const READ_BYTES = 64 * 1024;

/** A protocol turns received bytes into bytes to send. */
export interface Protocol {
  /** The protocol is ready for calls. */
  readonly ready: boolean;
  readonly receive: (chunk: Uint8Array) => void;
  readonly takeOutput: () => Uint8Array | undefined;
}

export interface LinkEvents {
  /** It is called once the server is ready and after each read, which is the moment to make more calls. */
  readonly turn: (now: number) => void;
  /** It is called once. Calls in flight get no reply. */
  readonly closed: (cause: string) => void;
}

export interface ConnectionEvents extends LinkEvents {
  /** @param now The time in milliseconds at which the reply was read. */
  readonly reply: (sentAt: number, bytes: number, now: number) => void;
}

export class Link<P extends Protocol> {
  readonly protocol: P;
  readonly #socket: Socket;
  readonly #events: LinkEvents;
  #now = 0;
  #open = true;

  constructor(port: number, protocol: P, events: LinkEvents, security: 'plain' | 'tls' = 'plain') {
    this.protocol = protocol;
    this.#events = events;
    const options = {
      host: '127.0.0.1',
      port,
      noDelay: true,
      onread: {
        buffer: Buffer.allocUnsafeSlow(READ_BYTES),
        callback: (count: number, buffer: Uint8Array) => this.#read(buffer, count),
      },
    };
    // The members have made their own certificates, so there is nothing to verify them against.
    this.#socket =
      security === 'tls'
        ? connectTls({ ...options, ALPNProtocols: ['h2'], rejectUnauthorized: false }).setNoDelay()
        : connect(options);
    this.#socket.once('connect', () => this.flush());
    this.#socket.once('error', (error) => this.#end(error.message));
    this.#socket.once('close', () => this.#end('the server closed the connection'));
  }

  get open(): boolean {
    return this.#open;
  }

  /** The time in milliseconds at which the current input was read. */
  get now(): number {
    return this.#now;
  }

  /** Sends the calls made since the last flush. */
  flush(): void {
    const output = this.protocol.takeOutput();
    if (output !== undefined && this.#open) this.#socket.write(output);
  }

  close(): void {
    this.#open = false;
    this.#socket.destroy();
  }

  #read(buffer: Uint8Array, count: number): boolean {
    this.#now = performance.now();
    try {
      this.protocol.receive(buffer.subarray(0, count));
    } catch (error) {
      this.#end(error instanceof Error ? error.message : String(error));
      return false;
    }
    if (this.protocol.ready) this.#events.turn(this.#now);
    this.flush();
    return true;
  }

  #end(cause: string): void {
    if (!this.#open) return;
    this.close();
    this.#events.closed(cause);
  }
}

/** Unary calls of one method. */
export class Connection extends Link<Calls> {
  constructor(port: number, headers: HeaderBlocks, events: ConnectionEvents) {
    super(port, new Calls(headers, (sentAt, bytes) => events.reply(sentAt, bytes, this.now)), events);
  }

  get calls(): Calls {
    return this.protocol;
  }
}
