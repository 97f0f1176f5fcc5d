// The client's side of one HTTP/2 connection with long-lived calls such as watches, without a socket.
// Messages come out whole. For what is measured by the hundred thousand a second in single calls, `calls.ts` is cheaper.

import { ClientSession, NOTHING } from './client-session.js';
import { Flag, FRAME_HEADER_BYTES, FrameType, frame, GRPC_PREFIX_BYTES, readU32, writeFrameHeader, writeU32 } from './frames.js';
import { plainRequestHeaders } from './request-headers.js';

export interface StreamEvents {
  /** The view may be reused afterwards. */
  readonly message: (stream: number, view: Uint8Array) => void;
  /** The server ended the stream, with any status. */
  readonly ended: (stream: number) => void;
}

export class Streams extends ClientSession {
  readonly #authority: string;
  readonly #events: StreamEvents;
  /** The incomplete message of each stream. */
  readonly #rests: Map<number, Uint8Array> = new Map();
  #unsent: Uint8Array[] = [];

  constructor(authority: string, events: StreamEvents) {
    super();
    this.#authority = authority;
    this.#events = events;
  }

  /** Returns the stream's number. */
  open(path: string): number {
    const stream = this.nextStream;
    this.nextStream += 2;
    this.#rests.set(stream, NOTHING);
    this.output.append(frame(FrameType.headers, Flag.endHeaders, stream, plainRequestHeaders(this.#authority, path)));
    return stream;
  }

  /** Only the connection's window is tracked, because these small messages never use up a stream's. */
  send(stream: number, message: Uint8Array): void {
    const length = GRPC_PREFIX_BYTES + message.length;
    const bytes = new Uint8Array(FRAME_HEADER_BYTES + length);
    writeFrameHeader(bytes, 0, { length, type: FrameType.data, flags: 0, stream });
    writeU32(bytes, FRAME_HEADER_BYTES + 1, message.length);
    bytes.set(message, FRAME_HEADER_BYTES + GRPC_PREFIX_BYTES);
    this.#unsent.push(bytes);
    this.onWindow();
  }

  /** Sends what the window allows. */
  protected override onWindow(): void {
    let sent = 0;
    for (; sent < this.#unsent.length; sent++) {
      const bytes = this.#unsent[sent]!;
      const length = bytes.length - FRAME_HEADER_BYTES;
      if (length > this.window) break;
      this.window -= length;
      this.output.append(bytes);
    }
    if (sent > 0) this.#unsent = this.#unsent.slice(sent);
  }

  protected override onData(stream: number, input: Uint8Array, from: number, to: number): void {
    const payload = input.subarray(from, to);
    const rest = this.#rests.get(stream);
    if (rest === undefined) return;
    const bytes = rest.length === 0 ? payload : Buffer.concat([rest, payload]);
    let at = 0;
    while (bytes.length - at >= GRPC_PREFIX_BYTES) {
      const end = at + GRPC_PREFIX_BYTES + readU32(bytes, at + 1);
      if (end > bytes.length) break;
      this.#events.message(stream, bytes.subarray(at + GRPC_PREFIX_BYTES, end));
      at = end;
    }
    this.#rests.set(stream, at === bytes.length ? NOTHING : Uint8Array.from(bytes.subarray(at)));
  }

  protected override onEnd(stream: number): void {
    if (this.#rests.delete(stream)) this.#events.ended(stream);
  }
}
