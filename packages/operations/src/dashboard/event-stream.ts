// One stream of server-sent events. Nothing is queued for a reader that is behind: its producer leaves events out, and a reader that
// stays behind is dropped. So a stream holds at most one event beyond the socket's buffer.
import type { ServerResponse } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Refusal } from './api.js';

const BEAT_EVERY_MS = 2000;
/** A reader that has not caught up for this many beats has stopped reading. */
const BLOCKED_BEATS_MAX = 5;

export interface StreamOptions {
  readonly toJson: (value: unknown) => Promise<string>;
  /** Returns why the reader may no longer read. */
  readonly objection: () => Refusal | undefined;
}

export class EventStream<Events> {
  readonly #response: ServerResponse;
  readonly #options: StreamOptions;
  readonly #closed: AbortController = new AbortController();
  #blockedBeats = 0;

  constructor(response: ServerResponse, options: StreamOptions) {
    this.#response = response;
    this.#options = options;
    // A response that waits behind another one on its connection never hears that the connection has closed.
    const { socket } = response.req;
    const end = (): void => {
      socket.off('close', end);
      this.#closed.abort();
    };
    socket.once('close', end);
    response.once('close', end);
    if (socket.destroyed) end();
  }

  /** It is aborted when the stream has ended. */
  get signal(): AbortSignal {
    return this.#closed.signal;
  }

  get isBlocked(): boolean {
    return this.#response.writableNeedDrain;
  }

  /** Sends the head. Until then a refusal is an ordinary answer with its status. */
  open(): void {
    if (this.signal.aborted || this.#response.headersSent) return;
    this.#response.writeHead(200, { 'content-type': 'text/event-stream', 'x-accel-buffering': 'no' });
    const timer = setInterval(() => this.#beat(), BEAT_EVERY_MS);
    this.signal.addEventListener('abort', () => clearInterval(timer));
    this.#response.on('drain', () => {
      this.#blockedBeats = 0;
    });
    this.#beat();
  }

  /** @returns false if the event was left out */
  async send<Name extends keyof Events & string>(name: Name, data: Events[Name]): Promise<boolean> {
    return !this.isBlocked && this.#write(name, await this.#options.toJson(data));
  }

  /** @returns false if the stream has ended meanwhile */
  pause(ms: number): Promise<boolean> {
    return sleep(ms, true, { signal: this.signal }).catch(() => false);
  }

  /** @param refusal as JSON */
  refuse(refusal: string): void {
    this.#closed.abort();
    if (this.isBlocked) this.#response.req.socket.destroy();
    else this.#response.end(`event: refusal\ndata: ${refusal}\n\n`);
  }

  #beat(): void {
    const objection = this.#options.objection();
    if (objection !== undefined) this.refuse(JSON.stringify(objection));
    else if (!this.#write('beat', `{"now":${Date.now()}}`) && ++this.#blockedBeats >= BLOCKED_BEATS_MAX)
      this.#response.req.socket.destroy();
  }

  #write(name: string, json: string): boolean {
    if (this.isBlocked || this.signal.aborted) return false;
    this.#response.write(`event: ${name}\ndata: ${json}\n\n`);
    return true;
  }
}
