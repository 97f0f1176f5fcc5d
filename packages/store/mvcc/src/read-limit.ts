// What a transaction or a deletion reads is held in memory until it is answered, and a small request can ask for very much.
import type { KeyValue } from './types.js';

const BYTES_MAX = 1024 ** 3;
/** The objects of one key and value take about this much. */
const KEY_VALUE_BYTES = 256;

export class ReadLimit {
  #bytes = 0;

  /** From now on nothing more is read. The writes are applied all the same. */
  get exceeded(): boolean {
    return this.#bytes > BYTES_MAX;
  }

  count({ key, value }: KeyValue): void {
    this.#bytes += key.length + value.length + KEY_VALUE_BYTES;
  }
}
