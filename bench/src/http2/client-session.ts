// What calls and streams share of the client's side of HTTP/2: it cuts the input into frames, however the reads fall, and handles
// those of the connection itself.
import {
  CONNECTION_WINDOW_BYTES,
  DEFAULT_WINDOW_BYTES,
  Flag,
  FRAME_HEADER_BYTES,
  FrameType,
  frame,
  preface,
  readU32,
  windowUpdate,
} from './frames.js';
import { Output } from './output.js';

export const NOTHING: Uint8Array = new Uint8Array(0);

export abstract class ClientSession {
  protected readonly output: Output = new Output();
  protected nextStream = 1;
  protected window: number = DEFAULT_WINDOW_BYTES;
  #rest: Uint8Array = NOTHING;
  #consumed = 0;
  #ready = false;

  constructor() {
    this.output.append(preface());
  }

  /** The server's settings are known. */
  get ready(): boolean {
    return this.#ready;
  }

  /** Returns the bytes to send now. They are never overwritten. */
  takeOutput(): Uint8Array | undefined {
    return this.output.take();
  }

  /** Throws when the connection cannot go on. The chunk may be reused afterwards. */
  receive(chunk: Uint8Array): void {
    const bytes = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    let at = 0;
    while (bytes.length - at >= FRAME_HEADER_BYTES) {
      const end = at + FRAME_HEADER_BYTES + ((bytes[at]! << 16) | (bytes[at + 1]! << 8) | bytes[at + 2]!);
      if (end > bytes.length) break;
      this.#frame(bytes, at, end);
      at = end;
    }
    this.#rest = at === bytes.length ? NOTHING : Uint8Array.from(bytes.subarray(at));
  }

  /** A payload is given by its bounds, so that no view is made of one that nobody reads. */
  protected abstract onData(stream: number, bytes: Uint8Array, start: number, end: number): void;
  protected abstract onEnd(stream: number, how: 'finished' | 'reset'): void;
  protected onTrailers?(stream: number, bytes: Uint8Array, start: number, end: number): void;
  protected onSetting?(id: number, value: number): void;
  protected onWindow?(): void;

  #frame(bytes: Uint8Array, at: number, end: number): void {
    const flags = bytes[at + 4]!;
    const stream = readU32(bytes, at + 5);
    const start = at + FRAME_HEADER_BYTES;
    switch (bytes[at + 3]) {
      case FrameType.data:
        this.#giveBack(end - start);
        this.onData(stream, bytes, start, end);
        if ((flags & Flag.endStream) !== 0) this.onEnd(stream, 'finished');
        return;
      case FrameType.headers:
        if ((flags & Flag.endStream) === 0) return;
        this.onTrailers?.(stream, bytes, start, end);
        return this.onEnd(stream, 'finished');
      case FrameType.reset:
        return this.onEnd(stream, 'reset');
      case FrameType.settings:
        if ((flags & Flag.ack) === 0) this.#settings(bytes, start, end);
        return;
      case FrameType.ping:
        if ((flags & Flag.ack) !== 0) return;
        return this.output.append(frame(FrameType.ping, Flag.ack, 0, bytes.subarray(start, end)));
      case FrameType.windowUpdate:
        if (stream === 0) this.window += readU32(bytes, start);
        return this.onWindow?.();
      case FrameType.goAway:
        throw new Error(`the server ends the connection, code ${readU32(bytes, start + 4)}`);
    }
  }

  #settings(bytes: Uint8Array, start: number, end: number): void {
    for (let at = start; at + 6 <= end; at += 6) this.onSetting?.((bytes[at]! << 8) | bytes[at + 1]!, readU32(bytes, at + 2));
    this.output.append(frame(FrameType.settings, Flag.ack, 0, NOTHING));
    this.#ready = true;
  }

  #giveBack(bytes: number): void {
    this.#consumed += bytes;
    if (this.#consumed < CONNECTION_WINDOW_BYTES / 2) return;
    this.output.append(windowUpdate(0, this.#consumed));
    this.#consumed = 0;
  }
}
