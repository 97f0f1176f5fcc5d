// Hands out consecutive pages. While a file is only measured, it counts them. While it is written, it collects them in chunks.
import { EMPTY_BYTES } from '@reknit/base';
import { META_PAGES } from './layout.js';

const CHUNK_BYTES = 128 * 1024;

export class PageOutput {
  readonly pageBytes: number;
  readonly measuring: boolean;
  /** The number of the next page. */
  next: number = META_PAGES;
  readonly #full: Uint8Array[] = [];
  #chunk: Uint8Array = EMPTY_BYTES;
  #used = 0;

  constructor(pageBytes: number, pass: 'measuring' | 'writing') {
    this.pageBytes = pageBytes;
    this.measuring = pass === 'measuring';
  }

  get hasFullChunk(): boolean {
    return this.#full.length > 0;
  }

  /** Returns zeroed pages with room for `bytes`, or undefined while measuring. The caller fills them at once. */
  allocate(bytes: number): Uint8Array | undefined {
    const pages = Math.ceil(bytes / this.pageBytes);
    this.next += pages;
    if (this.measuring) return undefined;
    const length = pages * this.pageBytes;
    if (this.#used + length > this.#chunk.length) {
      this.endChunk();
      this.#chunk = new Uint8Array(Math.max(length, CHUNK_BYTES));
    }
    this.#used += length;
    return this.#chunk.subarray(this.#used - length, this.#used);
  }

  endChunk(): void {
    if (this.#used > 0) this.#full.push(this.#chunk.subarray(0, this.#used));
    this.#chunk = EMPTY_BYTES;
    this.#used = 0;
  }

  takeFullChunks(): Uint8Array[] {
    return this.#full.splice(0);
  }
}
