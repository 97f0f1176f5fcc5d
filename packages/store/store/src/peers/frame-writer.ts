// Gathers the parts of one frame. Large payloads are not copied into it: the frame leaves as a list of chunks, in which they stand
// for themselves. So they must not change until they have arrived, as is true of entries and of the pieces of a snapshot.
import { ByteWriter, sharedCopyOf } from '@reknit/base';

/** Above this size a separate chunk costs less than a copy. */
const COPIED_BYTES_MAX = 16 * 1024;

export class FrameWriter extends ByteWriter {
  /** Each stands before the written byte at `at`. */
  #large: { readonly at: number; readonly bytes: Uint8Array }[] = [];
  #largeBytes = 0;

  override get length(): number {
    return super.length + this.#largeBytes;
  }

  override raw(bytes: Uint8Array): this {
    if (bytes.length <= COPIED_BYTES_MAX) return super.raw(bytes);
    this.#large.push({ at: super.length, bytes });
    this.#largeBytes += bytes.length;
    return this;
  }

  override patchU32(at: number, value: number): this {
    let before = this.#largeBytes;
    for (let last = this.#large.length - 1; last >= 0 && this.#large[last]!.at + before > at; last--)
      before -= this.#large[last]!.bytes.length;
    return super.patchU32(at - before, value);
  }

  override reset(): this {
    if (this.#largeBytes > 0) this.#large = [];
    this.#largeBytes = 0;
    return super.reset();
  }

  /** Returns the frame and begins the next one. */
  take(): readonly Uint8Array[] {
    const written = sharedCopyOf(this.view());
    const chunks: Uint8Array[] = [];
    let from = 0;
    for (const { at, bytes } of this.#large) {
      chunks.push(written.subarray(from, at), bytes);
      from = at;
    }
    chunks.push(from === 0 ? written : written.subarray(from));
    this.reset();
    return chunks;
  }
}
