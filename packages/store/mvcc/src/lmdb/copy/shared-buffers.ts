// The memory in which pieces pass between the serving thread and the copy thread. A new buffer for each piece would have to be zeroed
// and mapped, and V8 would collect the serving thread's whole heap after every 64 MB of them.

/** Buffers grow in steps of this size, so that one fits most pieces of a snapshot. */
const STEP_BYTES = 128 * 1024;

export class SharedBuffers {
  #free: SharedArrayBuffer[] = [];

  take(bytes: number): SharedArrayBuffer {
    const at = this.#free.findLastIndex(({ byteLength }) => byteLength >= bytes);
    if (at >= 0) return this.#free.splice(at, 1)[0]!;
    // The new one takes the place of one that is too small.
    this.#free.shift();
    return new SharedArrayBuffer(Math.ceil(bytes / STEP_BYTES) * STEP_BYTES);
  }

  /** Neither thread may use the buffer any more. */
  giveBack(buffer: SharedArrayBuffer): void {
    this.#free.push(buffer);
  }

  clear(): void {
    this.#free = [];
  }
}
