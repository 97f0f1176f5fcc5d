// Counts the keys whose last version is not a deletion. It remembers a 62-bit hash of each key instead of the key, in an open
// hash table. Two of ten million keys collide, and are counted once, with a probability of 1 in 100 000.

const LIVE = 1;
const USED = 2;
const FLAGS = LIVE | USED;

export class LiveKeys {
  count = 0;
  /** A slot is two words. The low bits of the second hold the flags. */
  #slots = new Int32Array(2 * 1024);
  #used = 0;

  note(key: Uint8Array, state: 'live' | 'deleted'): void {
    let first = 0x811c_9dc5 | 0;
    let second = key.length;
    for (const byte of key) {
      first = Math.imul(first ^ byte, 0x0100_0193);
      first ^= first >>> 15;
      second = Math.imul(second + byte, 0x85eb_ca6b);
      second ^= second >>> 13;
    }
    const live = state === 'live' ? LIVE : 0;
    const before = this.#store(first, (second & ~FLAGS) | USED | live);
    this.count += live - (before & LIVE);
    if (before === 0 && 3 * ++this.#used > this.#slots.length) this.#grow();
  }

  /** Returns the second word that the slot held before. */
  #store(first: number, second: number): number {
    const slots = this.#slots;
    const mask = slots.length - 2;
    let at = (first << 1) & mask;
    while (slots[at + 1] !== 0 && (slots[at] !== first || ((slots[at + 1]! ^ second) & ~FLAGS) !== 0)) at = (at + 2) & mask;
    const before = slots[at + 1]!;
    slots[at] = first;
    slots[at + 1] = second;
    return before;
  }

  #grow(): void {
    const old = this.#slots;
    this.#slots = new Int32Array(2 * old.length);
    for (let at = 0; at < old.length; at += 2) if (old[at + 1] !== 0) this.#store(old[at]!, old[at + 1]!);
  }
}
