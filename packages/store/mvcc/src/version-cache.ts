// Remembers the newest stored version of keys that were lately flushed or read, which spares a read its search in the index.
//
// A key has one of two neighbouring slots, and every flush of the key replaces what is there. So a slot that names a version of a key names its newest in
// the pages, or one that is on its way there.
// Slots hold no keys: whoever follows one must compare the key in the record, and otherwise ask the index.
import type { Version } from './record-codec.js';

const SLOTS_AT_FIRST = 2;
/** These take 6 MiB. */
const SLOTS_MAX = 2 ** 19;
/** The table grows by this factor once a quarter of it is used. */
const GROWTH = 8;
/** Between these sizes it only doubles, because a member may hold 64 small shards. */
const DOUBLES = { from: 2 ** 13, below: 2 ** 16 } as const;
const Slot = { hash: 0, mainLow: 1, rest: 2 } as const;
const SLOT_WORDS = 3;
/** `rest` holds the sub revision in its low bits, and the high bits of the main revision above them. */
const SUB_BITS = 16;
const SUB_LIMIT = 2 ** SUB_BITS;
const MAIN_LIMIT = 2 ** 47;
const TWO_32 = 0x1_0000_0000;

export class VersionCache {
  #slots = SLOTS_AT_FIRST;
  #words = new Int32Array(SLOTS_AT_FIRST * SLOT_WORDS);
  #used = 0;
  #lastFlushed = 0;
  readonly #slotsMax: number;

  constructor(slotsMax: number = SLOTS_MAX) {
    this.#slotsMax = slotsMax;
  }

  /** The result may be a version of another key with the same hash. */
  get(hash: number): Version | undefined {
    const words = this.#words;
    const at = this.#slotOf(hash);
    const rest = words[at + Slot.rest]!;
    const main = (rest >>> SUB_BITS) * TWO_32 + (words[at + Slot.mainLow]! >>> 0);
    return main === 0 || words[at + Slot.hash] !== hash ? undefined : { main, sub: rest & (SUB_LIMIT - 1) };
  }

  /** A flush must announce each of its versions, in their order, before a view shows them. */
  flushing(hash: number, main: number, sub: number): void {
    this.#lastFlushed = main;
    this.#set(hash, main, sub);
  }

  /** Takes the key's newest version in a view of that revision, unless a later flush has begun. */
  found(hash: number, { main, sub }: Version, flushedRevision: number): void {
    if (flushedRevision >= this.#lastFlushed) this.#set(hash, main, sub);
  }

  /** A version whose numbers are too large only empties the slot. */
  #set(hash: number, main: number, sub: number): void {
    if (this.#slots < this.#slotsMax) this.#makeRoom(hash);
    const words = this.#words;
    const at = this.#slotOf(hash);
    const fits = main < MAIN_LIMIT && sub < SUB_LIMIT;
    words[at + Slot.hash] = hash;
    words[at + Slot.mainLow] = fits ? main : 0;
    words[at + Slot.rest] = fits ? ((main / TWO_32) << SUB_BITS) | sub : 0;
  }

  #makeRoom(hash: number): void {
    const old = this.#words;
    if (old[this.#slotOf(hash) + Slot.mainLow] !== 0 || 4 * this.#used++ < this.#slots) return;
    this.#slots *= this.#slots >= DOUBLES.from && this.#slots < DOUBLES.below ? 2 : GROWTH;
    this.#words = new Int32Array(this.#slots * SLOT_WORDS);
    for (let from = 0; from < old.length; from += SLOT_WORDS) {
      if (old[from + Slot.mainLow] === 0) continue;
      const to = this.#slotOf(old[from + Slot.hash]!);
      for (let word = 0; word < SLOT_WORDS; word++) this.#words[to + word] = old[from + word]!;
    }
  }

  /** Returns the slot that has this hash, or else the one that it would take. So no hash ever has two. */
  #slotOf(hash: number): number {
    const words = this.#words;
    const own = (hash & (this.#slots - 1)) * SLOT_WORDS;
    const other = ((hash ^ 1) & (this.#slots - 1)) * SLOT_WORDS;
    if (words[own + Slot.hash] === hash) return own;
    if (words[other + Slot.hash] === hash) return other;
    return words[own + Slot.mainLow] !== 0 && words[other + Slot.mainLow] === 0 ? other : own;
  }
}
