// Counts the keys whose last version is not a deletion. It remembers a 62-bit hash of each key instead of the key, in an open
// hash table. Two of ten million keys collide, and are counted once, with a probability of 1 in 100 000.
//
// The table has a fixed limit. When it is full, half of its keys are left to another pass over the versions.

const LIVE = 1;
const USED = 2;
const FLAGS = LIVE | USED;

/** This takes 32 MiB, and counts 2.8 million keys in one pass. */
const SLOTS_MAX = 4 * 1024 * 1024;
const SLOTS_AT_FIRST = 16;
/** Only keys that were made to collide need more parts than this. */
const PART_MASK_MAX = 0xffff;

/** The keys whose hash has these bits where the mask has ones. */
interface Part {
  readonly mask: number;
  readonly bits: number;
}

export class LiveKeys {
  count = 0;
  readonly #slotsMax: number;
  /** A slot is two words. The low bits of the second hold the flags. */
  #slots = new Int32Array(2 * SLOTS_AT_FIRST);
  #used = 0;
  #part: Part = { mask: 0, bits: 0 };
  readonly #laterParts: Part[] = [];

  constructor(slotsMax: number = SLOTS_MAX) {
    this.#slotsMax = slotsMax;
  }

  /** Call this after a pass. Returns true if all versions must be noted once more. */
  nextPass(): boolean {
    const part = this.#laterParts.pop();
    if (part === undefined) return false;
    this.#part = part;
    this.#slots.fill(0);
    this.#used = 0;
    return true;
  }

  note(key: Uint8Array, state: 'live' | 'deleted'): void {
    let first = 0x811c_9dc5 | 0;
    let second = key.length;
    for (const byte of key) {
      first = Math.imul(first ^ byte, 0x0100_0193);
      first ^= first >>> 15;
      second = Math.imul(second + byte, 0x85eb_ca6b);
      second ^= second >>> 13;
    }
    if (!this.#isCounted(second)) return;
    const live = state === 'live' ? LIVE : 0;
    const before = this.#store(first, (second & ~FLAGS) | USED | live);
    this.count += live - (before & LIVE);
    if (before === 0 && 3 * ++this.#used > this.#slots.length) this.#makeRoom();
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

  #isCounted(second: number): boolean {
    return ((second >>> 2) & this.#part.mask) === this.#part.bits;
  }

  #makeRoom(): void {
    const old = this.#slots;
    const mayGrow = old.length < 2 * this.#slotsMax || this.#part.mask === PART_MASK_MAX;
    if (!mayGrow) this.#halvePart();
    this.#slots = new Int32Array(mayGrow ? 2 * old.length : old.length);
    for (let at = 0; at < old.length; at += 2) {
      const second = old[at + 1]!;
      if (second === 0) continue;
      if (this.#isCounted(second)) this.#store(old[at]!, second);
      else {
        this.#used--;
        this.count -= second & LIVE;
      }
    }
  }

  #halvePart(): void {
    const { mask, bits } = this.#part;
    this.#part = { mask: 2 * mask + 1, bits };
    this.#laterParts.push({ mask: 2 * mask + 1, bits: bits + mask + 1 });
  }
}
