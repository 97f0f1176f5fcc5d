// Appends to a file off the event loop. Bytes are copied into large buffers, which are reused once they are written.

import { close, fdatasync, writev } from 'node:fs';
import { setImmediate } from 'node:timers';
import { copyBytes } from '../copy-bytes.js';

const BUFFER_BYTES = 1024 * 1024;
/** With this many buffers waiting, the disk has work until its writer is called again. */
const WAITING_BUFFERS_MAX = 8;
/** Syncing as it goes keeps the disk busy. A sync of the log waits for the one under way, so beside a log they are small. */
const SYNC_EVERY_BYTES: Readonly<Record<OutputKind, number>> = {
  durable: 16 * 1024 * 1024,
  'beside-log': 2 * 1024 * 1024,
  scratch: 0,
};
/** A disk that is slower than the writer gets syncs of up to this many times that size. */
const UNSYNCED_TIMES_MAX = 8;

export type OutputKind = 'durable' | 'beside-log' | 'scratch';

type Done = (error: Error | undefined) => void;

export class FileOutput {
  readonly file: number;
  readonly #durable: boolean;
  readonly #syncEvery: number;
  readonly #free: Uint8Array[] = [];
  /** The first of them may be partly written. */
  readonly #full: Uint8Array[] = [];
  readonly #waiting: { readonly isDue: () => boolean; readonly done: Done }[] = [];
  #buffer: Uint8Array = new Uint8Array(0);
  #used = 0;
  #added = 0;
  #written = 0;
  #synced = 0;
  #writing = false;
  #syncing = false;
  #flushing = false;
  #closed = false;
  #failure: Error | undefined;

  /** It owns the file from now on. A `scratch` file is never synced. */
  constructor(file: number, kind: OutputKind) {
    this.file = file;
    this.#durable = kind !== 'scratch';
    this.#syncEvery = SYNC_EVERY_BYTES[kind];
  }

  get length(): number {
    return this.#added;
  }

  /** After a failure the bytes are dropped. */
  add(bytes: Uint8Array): void {
    this.#added += bytes.length;
    for (let rest = bytes; this.#failure === undefined;) {
      const room = this.#buffer.length - this.#used;
      copyBytes(this.#buffer, rest.length <= room ? rest : rest.subarray(0, room), this.#used);
      this.#used += Math.min(room, rest.length);
      if (rest.length <= room) return;
      rest = rest.subarray(room);
      this.#handOver(this.#free.pop() ?? new Uint8Array(BUFFER_BYTES));
    }
  }

  /** Calls `done` in a later turn, once little waits for the disk. Calls are answered in their order. */
  drain(done: Done): void {
    const unsyncedMax = UNSYNCED_TIMES_MAX * this.#syncEvery;
    this.#wait(() => this.#full.length <= WAITING_BUFFERS_MAX && this.#written - this.#synced <= unsyncedMax, done);
  }

  /** Calls `done` once everything is in the file. Nothing may be added afterwards. */
  flush(done: Done): void {
    this.#flushing = true;
    this.#handOver(new Uint8Array(0));
    this.#wait(() => this.#synced === this.#added, done);
  }

  /** Whoever waits gets an error. The file stays open until the system calls that use it have returned. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#failure ??= new Error('the file was closed');
    this.#closeIfIdle();
  }

  #wait(isDue: () => boolean, done: Done): void {
    this.#waiting.push({ isDue, done });
    setImmediate(() => this.#advance());
  }

  #handOver(next: Uint8Array): void {
    if (this.#used > 0) this.#full.push(this.#buffer.subarray(0, this.#used));
    this.#buffer = next;
    this.#used = 0;
    this.#write();
  }

  #advance(): void {
    this.#write();
    this.#sync();
    // What a callback begins to wait for belongs to a later turn.
    for (let left = this.#waiting.length; left > 0; left--) {
      const first = this.#waiting[0]!;
      if (this.#failure === undefined && !first.isDue()) return;
      this.#waiting.shift();
      first.done(this.#failure);
    }
  }

  #write(): void {
    if (this.#writing || this.#full.length === 0 || this.#failure !== undefined) return;
    this.#writing = true;
    writev(this.file, [...this.#full], this.#written, (error, bytes) => {
      this.#writing = false;
      if (error === null) this.#release(bytes);
      this.#returned(error);
    });
  }

  /** A disk that is nearly full takes a part, and refuses the rest at the next call. */
  #release(bytes: number): void {
    this.#written += bytes;
    if (!this.#durable) this.#synced = this.#written;
    for (let left = bytes; left > 0;) {
      const first = this.#full.shift()!;
      if (first.length > left) this.#full.unshift(first.subarray(left));
      else this.#free.push(new Uint8Array(first.buffer));
      left -= first.length;
    }
  }

  #sync(): void {
    const written = this.#written;
    const isDue = this.#durable && written - this.#synced >= (this.#flushing && written === this.#added ? 1 : this.#syncEvery);
    if (this.#syncing || !isDue || this.#failure !== undefined) return;
    this.#syncing = true;
    fdatasync(this.file, (error) => {
      this.#syncing = false;
      this.#synced = written;
      this.#returned(error);
    });
  }

  #returned(error: Error | null): void {
    this.#failure ??= error ?? undefined;
    if (this.#closed) this.#closeIfIdle();
    else this.#advance();
  }

  /** Closing a large removed file frees its space, which takes long. */
  #closeIfIdle(): void {
    if (!this.#writing && !this.#syncing) close(this.file, () => this.#advance());
  }
}
