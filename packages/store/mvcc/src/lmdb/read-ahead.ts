// Reads pages with one system call for many, as long as they are asked for in the order of the file. It serves one transaction, whose
// pages do not change, so what it has read early cannot be stale.
import { readSync } from 'node:fs';

const WINDOW_BYTES_MAX = 128 * 1024;

export class ReadAhead {
  readonly #file: number;
  #window = new Uint8Array(0);
  /** The part of the file that was read last. It is in the window only if it was longer than what was asked for. */
  #from = 0;
  #to = 0;
  #held = false;

  constructor(file: number) {
    this.#file = file;
  }

  /** Returns false if the file ends before `into` is full. */
  read(into: Uint8Array, position: number): boolean {
    const end = position + into.length;
    const isHeld = (): boolean => this.#held && position >= this.#from && end <= this.#to;
    // A few pages of other trees may lie between two leaves.
    if (!isHeld() && position >= this.#to && position - this.#to <= 2 * into.length) this.#fill(position, 2 * into.length);
    if (isHeld()) {
      into.set(this.#window.subarray(position - this.#from, end - this.#from));
      return true;
    }
    this.#from = position;
    this.#to = end;
    this.#held = false;
    return readSync(this.#file, into, 0, into.length, position) === into.length;
  }

  /** An error may belong to a page that nobody needs, so it is left to the read of that page. */
  #fill(position: number, bytesMin: number): void {
    const length = Math.min(Math.max(2 * (this.#to - this.#from), bytesMin), WINDOW_BYTES_MAX);
    if (this.#window.length < length) this.#window = new Uint8Array(length);
    try {
      this.#to = position + readSync(this.#file, this.#window, 0, length, position);
      this.#from = position;
      this.#held = true;
    } catch {
      this.#held = false;
    }
  }
}
