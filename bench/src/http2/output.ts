// Output is collected in slabs. Bytes that were taken are never overwritten.

const SLAB_BYTES = 256 * 1024;

export class Output {
  #slab: Uint8Array = new Uint8Array(SLAB_BYTES);
  #start = 0;
  #at = 0;

  /** Write reserved bytes into this slab, at the offset that `reserve` returns. */
  get slab(): Uint8Array {
    return this.#slab;
  }

  /** Starts a new slab if the old one is full, and moves the bytes that were not yet taken. */
  reserve(bytes: number): number {
    if (this.#at + bytes > this.#slab.length) {
      const untaken = this.#slab.subarray(this.#start, this.#at);
      const slab = new Uint8Array(Math.max(SLAB_BYTES, 2 * (untaken.length + bytes)));
      slab.set(untaken);
      this.#slab = slab;
      this.#start = 0;
      this.#at = untaken.length;
    }
    const at = this.#at;
    this.#at += bytes;
    return at;
  }

  append(bytes: Uint8Array): void {
    const at = this.reserve(bytes.length);
    this.#slab.set(bytes, at);
  }

  take(): Uint8Array | undefined {
    if (this.#at === this.#start) return undefined;
    const output = this.#slab.subarray(this.#start, this.#at);
    this.#start = this.#at;
    return output;
  }
}
