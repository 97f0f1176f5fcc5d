/** A small buffer that is written again and again. It keeps its views, because making one costs more than filling a key. */
export class ScratchBytes {
  readonly buffer: ArrayBufferLike;
  readonly bytes: Uint8Array;
  readonly #views: (Uint8Array | undefined)[];

  constructor(length: number, buffer: ArrayBufferLike = new ArrayBuffer(length), offset: number = 0) {
    this.buffer = buffer;
    this.bytes = new Uint8Array(buffer, offset, length);
    this.#views = Array.from({ length: length + 1 }, () => undefined);
  }

  /** Returns a view of the first bytes. */
  first(length: number): Uint8Array {
    this.#views[length] ??= this.bytes.subarray(0, length);
    return this.#views[length];
  }
}
