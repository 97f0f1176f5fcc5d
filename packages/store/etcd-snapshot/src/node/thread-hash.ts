// Without the processor's SHA instructions, the hash is a quarter of the work on a snapshot. So another thread computes it.
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { assert, toHex } from '@reknit/base';
import type { Sha256 } from '../types.js';

/** Starting a thread takes about as long as hashing half of this. */
const THREAD_BYTES_MIN = 32 * 1024 * 1024;
const BLOCK_BYTES = 128 * 1024;

const startThread = (workerData?: unknown): Worker =>
  new Worker(new URL('hash-thread.js', import.meta.url), { workerData, execArgv: [] });

/** Returns the SHA-256 of a file's first bytes, in hex. The caller can read the file meanwhile. */
export async function hashSnapshotFile(path: string, databaseBytes: number, signal?: AbortSignal): Promise<string> {
  const thread = startThread({ path, bytes: databaseBytes });
  try {
    return toHex((await once(thread, 'message', { signal }))[0]);
  } finally {
    await thread.terminate();
  }
}

/** A process that may start no more threads hashes by itself. @param bytes about how much will be hashed */
export function createSha256(bytes: number): Sha256 {
  try {
    return bytes < THREAD_BYTES_MIN ? createHash('sha256') : new ThreadHash();
  } catch {
    return createHash('sha256');
  }
}

class ThreadHash implements Sha256 {
  waitingBytes = 0;
  failure: Error | undefined;
  readonly #thread = startThread();
  /** The chunks that the thread has yet to hash, and the blocks that it has finished with. */
  readonly #waiting: Uint8Array[] = [];
  readonly #free: SharedArrayBuffer[] = [];
  #digest: Uint8Array = createHash('sha256').digest();

  constructor() {
    this.#thread.on('message', (digest: Uint8Array) => {
      this.#digest = digest;
      const { length, buffer } = this.#waiting.shift()!;
      this.waitingBytes -= length;
      this.#free.push(buffer as SharedArrayBuffer);
    });
    this.#thread.on('error', (error: Error) => {
      this.failure = error;
    });
  }

  /** A message would copy the bytes twice, into new memory each time. */
  update(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; at += BLOCK_BYTES) {
      const part = bytes.subarray(at, at + BLOCK_BYTES);
      const shared = new Uint8Array(this.#free.pop() ?? new SharedArrayBuffer(BLOCK_BYTES), 0, part.length);
      shared.set(part);
      this.#waiting.push(shared);
      this.waitingBytes += shared.length;
      this.#thread.postMessage(shared);
    }
  }

  digest(): Uint8Array {
    assert(this.waitingBytes === 0, 'a hash is read once its thread has caught up');
    return this.#digest;
  }

  close(): void {
    void this.#thread.terminate();
  }
}
