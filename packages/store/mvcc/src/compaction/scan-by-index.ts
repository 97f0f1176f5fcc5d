// Finds a compaction's removals by reading the whole index, in which the versions of a key stand together, newest first. This looks
// nothing up, so it is several times as fast as scan-by-records.ts when much of the state is to be compacted.
// It first checks the same pages of records as that scan, because LMDB may end the process if it removes a row from a damaged one.
// Neither checks the pages of records from before the last compaction.
//
// It cannot resume an interrupted compaction, which may have left the record of a tombstone without its index entry.
import { copyOf } from '@reknit/base';
import { INDEX, isSameKey, LONG, mainOfRecord, RECORDS, recordKey, SUB_MAX } from '../page-keys.js';
import type { ReadView } from '../read-view.js';
import { decodeIndexEntry } from '../record-codec.js';
import { ScratchBytes } from '../scratch-bytes.js';
import type { RemovalScan, Removals, ScanOutcome } from './removals.js';

/** About two milliseconds of work. With shorter steps the pauses between them take as long as the scan. */
const ENTRIES_PER_STEP = 2000;
const RECORD_BYTES_PER_STEP = 1024 * 1024;
/** One look-up costs as much as reading this many entries. */
const ENTRIES_PER_LOOK_UP = 6;
const SAMPLED_REVISIONS = 16;
/** The depth of a key's newest version. Older ones count down from it, and memory ends long before they reach zero. */
const NEWEST_DEPTH = 2 ** 24;
/** The removals of one key cannot be split, because the oldest must go first. The scan gives up if they take too much memory. */
const FULLNESS_MAX = 1.5;
const PLACE_BYTES_MAX = 2048;

/** Compares the look-ups for the versions after `from` and up to `to` with the size of the index. Both are estimates. */
export function isWorthScanningIndex(readView: ReadView, from: number, to: number, keys: number): boolean {
  const lookUps = versionsBetween(readView, Math.max(from, 0), to);
  return lookUps * ENTRIES_PER_LOOK_UP >= keys + lookUps + versionsBetween(readView, to, readView.flushedRevision);
}

function versionsBetween(readView: ReadView, after: number, through: number): number {
  const samples = Math.min(SAMPLED_REVISIONS, through - after);
  let versions = 0;
  for (let sample = 1; sample <= samples; sample++)
    versions += versionsAt(readView, after + Math.ceil(((through - after) * sample) / samples));
  return samples > 0 ? (versions * (through - after)) / samples : 0;
}

/** Returns the number of a revision's versions, rounded down to a power of two. */
function versionsAt({ view }: ReadView, main: number): number {
  for (let count = 1; ; count *= 2) {
    const found = view.first(RECORDS, { from: recordKey(main, count - 1), keysOnly: true });
    if (found === undefined || mainOfRecord(found[0]) !== main || count > SUB_MAX) return Math.floor(count / 2);
  }
}

export class ScanByIndex implements RemovalScan {
  readonly #to: number;
  readonly #tables: string[] = [RECORDS, INDEX, LONG];
  /** The place at which the scan continues. */
  #from: Uint8Array;
  readonly #scratch = new ScratchBytes(PLACE_BYTES_MAX);
  /** An entry of the key that is being passed, and how many of its versions at or below `to` were met. */
  #key: Uint8Array = this.#scratch.first(0);
  #met = 0;

  constructor(from: number, to: number) {
    this.#from = copyOf(recordKey(Math.max(from, 0), 0));
    this.#to = to;
  }

  step(readView: ReadView, removals: Removals): ScanOutcome {
    for (; this.#tables.length > 0; this.#tables.shift()) {
      const table = this.#tables[0]!;
      const outcome = table === RECORDS ? this.#checkSome(readView) : this.#scanSome(readView, removals, table);
      if (outcome !== 'ended') return outcome;
      this.#from = new Uint8Array(1);
      this.#key = this.#scratch.first(0);
    }
    return 'ended';
  }

  #checkSome({ view }: ReadView): ScanOutcome {
    const range = { from: this.#from, to: copyOf(recordKey(this.#to + 1, 0)), verified: true, direct: true };
    let left = ENTRIES_PER_STEP;
    for (const [place, record] of view.range(RECORDS, range)) {
      if (left <= 0) {
        this.#from = copyOf(place);
        return 'more';
      }
      left -= 1 + (ENTRIES_PER_STEP * record.length) / RECORD_BYTES_PER_STEP;
    }
    return 'ended';
  }

  #scanSome(readView: ReadView, removals: Removals, table: string): ScanOutcome {
    let left = ENTRIES_PER_STEP;
    // A flush that `direct` may show early adds only later versions.
    for (const [place, value] of readView.view.range(table, { from: this.#from, verified: true, direct: true })) {
      const isNewKey = !isSameKey(place, this.#key);
      const isFull = isNewKey && removals.fullness >= 1;
      if (isFull || left-- === 0) {
        this.#from = copyOf(place);
        if (isFull) return 'full';
        return removals.fullness >= FULLNESS_MAX ? 'given-up' : 'more';
      }
      if (isNewKey) this.#begin(place);
      this.#visit(removals, table, place, value, readView.salt);
    }
    return 'ended';
  }

  #begin(place: Uint8Array): void {
    this.#key = this.#scratch.first(place.length);
    this.#key.set(place);
    this.#met = 0;
  }

  /** A version written exactly at the compact revision stays, because a watch may still start at it. */
  #visit(removals: Removals, table: string, place: Uint8Array, value: Uint8Array, salt: number): void {
    const head = decodeIndexEntry('', place, value, salt);
    if (head.main > this.#to) return;
    const newer = this.#met++;
    if (head.main === this.#to) return;
    if (newer > 0) removals.addSuperseded(table, place, NEWEST_DEPTH - newer);
    else if (head.deleted) removals.addTombstone(head, table, place, NEWEST_DEPTH);
  }
}
