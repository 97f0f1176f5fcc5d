// Tells that a key is certainly not live, which spares the put of a new key its look-up in the pages. It is a Bloom filter in
// memory, local to this member, that holds every live key and some others.
//
// It costs nothing until many look-ups have been in vain. From then on created keys are added, and the stored ones are added a few
// at a time, paid for by further vain look-ups. Meanwhile it answers for the keys that this scan has passed. It grows by levels, and
// starts again once most of its keys have been deleted.
import { CorruptRecordError } from './errors.js';
import { hashOfKey } from './key-hash.js';
import { INDEX, indexCeiling, isLong, keyOfIndex } from './page-keys.js';
import type { ReadView } from './read-view.js';

const MISSES_BEFORE_START = 1024;
/** Adding the keys of more versions than this at once would block the member. */
const LAYER_VERSIONS_MAX = 20_000;
const MISSES_PER_STEP = 64;
/** About half a millisecond of work. */
const ENTRIES_PER_STEP = 256;
/** Each level has four times the words of the one before. */
const FIRST_LEVEL_WORDS = 16_384;
/** A full level then takes about one absent key in forty for a present one. */
const KEYS_PER_WORD = 3;
const DELETIONS_BEFORE_RESTART = 100_000;

type Phase =
  | { readonly kind: 'off' | 'complete' }
  /** The scan begins once the pages hold this revision. */
  | { readonly kind: 'waiting'; readonly revision: number }
  /** `passed` is the last stored key that was added. */
  | { readonly kind: 'scanning'; readonly passed: string | undefined }
  | { readonly kind: 'damaged' };

export class KeyFilter {
  #phase: Phase = { kind: 'off' };
  #levels: Int32Array[] = [];
  /** The keys that the last level can still take. */
  #room = 0;
  #added = 0;
  #deleted = 0;
  #misses = 0;

  excludes(key: string, hash: number = hashOfKey(key)): boolean {
    const phase = this.#phase;
    const covered = phase.kind === 'complete' || (phase.kind === 'scanning' && phase.passed !== undefined && key <= phase.passed);
    if (!covered || isLong(key)) return false;
    const bits = bitsOf(hash);
    for (const level of this.#levels) if ((level[hash & (level.length - 1)]! & bits) === bits) return false;
    return true;
  }

  /** Notes that a look-up in the newest read view found no version of its key. */
  missed(readView: ReadView): void {
    const phase = this.#phase;
    this.#misses++;
    if (phase.kind === 'off' && this.#misses >= MISSES_BEFORE_START) this.#start(readView);
    else if (phase.kind === 'waiting' && readView.flushedRevision >= phase.revision) this.#scanSome(readView, undefined);
    else if (phase.kind === 'scanning' && this.#misses % MISSES_PER_STEP === 0) this.#scanSome(readView, phase.passed);
  }

  created(hash: number): void {
    if (this.#phase.kind !== 'off' && this.#phase.kind !== 'damaged') this.#add(hash);
  }

  deleted(): void {
    if (this.#added > 0 && ++this.#deleted >= Math.max(DELETIONS_BEFORE_RESTART, 0.75 * this.#added)) this.#drop('off');
  }

  /** A key in a layer may be flushed to a place that the scan has passed, so these are added first, or their flush is awaited. */
  #start(readView: ReadView): void {
    const layers = readView.layers.filter(({ size }) => size > 0);
    if (layers.reduce((sum, { size }) => sum + size, 0) > LAYER_VERSIONS_MAX) {
      this.#phase = { kind: 'waiting', revision: layers[0]!.mainOf(layers[0]!.size - 1) };
      return;
    }
    this.#phase = { kind: 'scanning', passed: undefined };
    for (const layer of readView.layers) for (const [key] of layer.keys('')) this.#add(hashOfKey(key));
  }

  /** Damage elsewhere must not fail this put. The scrubber reports it, and so does a read that meets it. */
  #scanSome(readView: ReadView, after: string | undefined): void {
    const range = after === undefined ? { verified: true } : { from: indexCeiling(after), verified: true };
    let passed = after;
    let left = ENTRIES_PER_STEP;
    try {
      for (const [at] of readView.view.range(INDEX, range)) {
        const key = keyOfIndex(at);
        if (key !== passed) this.#add(hashOfKey(key));
        passed = key;
        if (--left === 0) break;
      }
      this.#phase = left === 0 ? { kind: 'scanning', passed } : { kind: 'complete' };
    } catch (error) {
      if (!(error instanceof CorruptRecordError)) throw error;
      this.#drop('damaged');
    }
  }

  #add(hash: number): void {
    if (this.#room === 0) {
      const words = FIRST_LEVEL_WORDS * 4 ** this.#levels.length;
      this.#levels.push(new Int32Array(words));
      this.#room = words * KEYS_PER_WORD;
    }
    const level = this.#levels[this.#levels.length - 1]!;
    level[hash & (level.length - 1)]! |= bitsOf(hash);
    this.#room--;
    this.#added++;
  }

  #drop(kind: 'off' | 'damaged'): void {
    this.#phase = { kind };
    this.#levels = [];
    this.#room = 0;
    this.#added = 0;
    this.#deleted = 0;
    this.#misses = 0;
  }
}

/** A key sets four bits of one word, so a look-up touches one cache line in each level. */
function bitsOf(hash: number): number {
  const mixed = Math.imul(hash, 0x9e37_79b1);
  return (1 << (mixed >>> 27)) | (1 << (mixed >>> 22)) | (1 << (mixed >>> 17)) | (1 << (mixed >>> 12));
}
