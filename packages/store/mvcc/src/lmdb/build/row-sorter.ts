// Sorts more small rows than memory should hold. Rows are sorted in runs, which go to a scratch file and are merged at the end.
//
//   row  key length u16, value length u8, key, value
import { openSync, readSync, rmSync } from 'node:fs';
import { assert } from '@reknit/base';
import { reorderFirst } from '../../merge-heap.js';
import { FileOutput } from './file-output.js';

/** A run is sorted within the processor's cache, in a few milliseconds. It is a power of two, and at most 2^21. */
const RUN_BYTES = 1024 * 1024;
/** The runs share this while they are merged. Beyond 8 GiB of rows it grows, by the smallest window for each run. */
const MERGE_BYTES = 32 * 1024 * 1024;
const WINDOW_BYTES_MAX = 64 * 1024;
/** The longest row fits into this. */
const WINDOW_BYTES_MIN = 4096;
/** A read may have to wait for the disk, so one call makes only this many. */
const READS_MAX = 4;
const RANKED_ROWS_MIN = 8;
const KEY_AT = 3;
const VALUE_BYTES_MAX = 255;

type Done = (error: Error | undefined) => void;

/** A window on a run in the scratch file. It always holds the whole row that begins at `at`. */
interface Run {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  at: number;
  end: number;
  /** The part of the file that has not been read yet. */
  from: number;
  readonly to: number;
}

export class RowSorter {
  readonly #output: FileOutput;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  /** Where the runs end in the scratch file. */
  readonly #ends: number[] = [];
  #offsets: number[] = [];
  #used = 0;
  /** The runs that have rows left, as a heap by their next row. */
  readonly #heap: Run[] = [];
  #opened = 0;
  #readsLeft = 0;

  /** @param path where the scratch file is made. It is unlinked at once, so that no crash leaves it behind */
  constructor(path: string, runBytes: number = RUN_BYTES) {
    this.#output = new FileOutput(openSync(path, 'w+', 0o600), 'scratch');
    rmSync(path);
    this.#bytes = new Uint8Array(runBytes);
    this.#view = new DataView(this.#bytes.buffer);
  }

  add(key: Uint8Array, value: Uint8Array): void {
    const length = KEY_AT + key.length + value.length;
    assert(value.length <= VALUE_BYTES_MAX && length <= WINDOW_BYTES_MIN, 'a row that is sorted is small');
    if (this.#used + length > this.#bytes.length) this.#writeRun();
    const at = this.#used;
    this.#view.setUint16(at, key.length);
    this.#bytes[at + 2] = value.length;
    this.#bytes.set(key, at + KEY_AT);
    this.#bytes.set(value, at + KEY_AT + key.length);
    this.#offsets.push(at);
    this.#used += length;
  }

  drain(done: Done): void {
    this.#output.drain(done);
  }

  /** Ends the adding. Rows can be taken once `done` is called without an error. */
  seal(done: Done): void {
    this.#writeRun();
    this.#output.flush(done);
  }

  /** Passes on at most `count` rows, which are borrowed. Returns false once there are no more. */
  take(count: number, onRow: (key: Uint8Array, value: Uint8Array) => void): boolean {
    this.#readsLeft = READS_MAX;
    if (this.#opened < this.#ends.length) return this.#openRuns();
    const heap = this.#heap;
    for (let left = count; left > 0 && heap.length > 0 && this.#readsLeft > 0; left--) {
      const run = heap[0]!;
      const valueAt = run.at + KEY_AT + run.view.getUint16(run.at);
      const end = endOfRow(run.view, run.at);
      onRow(run.bytes.subarray(run.at + KEY_AT, valueAt), run.bytes.subarray(valueAt, end));
      run.at = end;
      reorderFirst(heap, !this.#holdRow(run), compareNext);
    }
    return heap.length > 0;
  }

  close(): void {
    this.#output.close();
  }

  #writeRun(): void {
    if (this.#used === 0) return;
    const view = this.#view;
    const ranks = Float64Array.from(this.#offsets);
    sortRanks(view, ranks, KEY_AT);
    for (const rank of ranks) {
      const at = offsetOf(rank);
      this.#output.add(this.#bytes.subarray(at, endOfRow(view, at)));
    }
    this.#ends.push(this.#output.length);
    this.#offsets = [];
    this.#used = 0;
  }

  #openRuns(): true {
    const ends = this.#ends;
    const length = Math.max(WINDOW_BYTES_MIN, Math.min(WINDOW_BYTES_MAX, Math.floor(MERGE_BYTES / ends.length)));
    for (; this.#opened < ends.length && this.#readsLeft > 0; this.#opened++) {
      const bytes = new Uint8Array(length);
      const run = {
        bytes,
        view: new DataView(bytes.buffer),
        at: 0,
        end: 0,
        from: ends[this.#opened - 1] ?? 0,
        to: ends[this.#opened]!,
      };
      if (this.#holdRow(run)) this.#heap.push(run);
    }
    if (this.#opened === ends.length) this.#heap.sort(compareNext);
    return true;
  }

  /** Reads on if the next row is not whole in the window. Returns false at the end of the run. */
  #holdRow(run: Run): boolean {
    if (run.at + KEY_AT <= run.end && endOfRow(run.view, run.at) <= run.end) return true;
    if (run.from === run.to) return false;
    const kept = run.end - run.at;
    const length = Math.min(run.bytes.length - kept, run.to - run.from);
    this.#readsLeft--;
    run.bytes.copyWithin(0, run.at, run.end);
    if (readSync(this.#output.file, run.bytes, kept, length, run.from) < length) throw new Error('a scratch file was cut short');
    run.at = 0;
    run.end = kept + length;
    run.from += length;
    return true;
  }
}

/** A rank holds four bytes of a key above the offset of its row. */
const offsetOf = (rank: number): number => rank & (RUN_BYTES - 1);

/**
 * Sorts rows whose keys are equal before `depth` by their next four bytes, and then those that are still equal. Numbers are sorted
 * natively, which is several times as fast as calling a comparison.
 */
function sortRanks(view: DataView, ranks: Float64Array, depth: number): void {
  const byKey = (left: number, right: number): number => compareRows(view, offsetOf(left), view, offsetOf(right));
  if (ranks.length < RANKED_ROWS_MIN) return void ranks.sort(byKey);
  for (let at = 0; at < ranks.length; at++) {
    const row = offsetOf(ranks[at]!);
    if (KEY_AT + view.getUint16(row) < depth + 4) return void ranks.sort(byKey);
    ranks[at] = view.getUint32(row + depth) * RUN_BYTES + row;
  }
  const wordAt = (at: number): number => ranks[at]! - offsetOf(ranks[at]!);
  if (ranks.some((_, at) => wordAt(at) !== wordAt(0))) ranks.sort();
  for (let from = 0, to = 1; from < ranks.length; from = to++) {
    while (to < ranks.length && wordAt(to) === wordAt(from)) to++;
    if (to - from > 1) sortRanks(view, ranks.subarray(from, to), depth + 4);
  }
}

const endOfRow = (view: DataView, at: number): number => at + KEY_AT + view.getUint16(at) + view.getUint8(at + 2);

const compareNext = (left: Run, right: Run): number => compareRows(left.view, left.at, right.view, right.at);

function compareRows(left: DataView, leftAt: number, right: DataView, rightAt: number): number {
  const leftLength = left.getUint16(leftAt);
  const rightLength = right.getUint16(rightAt);
  const end = KEY_AT + Math.min(leftLength, rightLength);
  let at = KEY_AT;
  for (; at + 4 <= end; at += 4) {
    const leftWord = left.getUint32(leftAt + at);
    const rightWord = right.getUint32(rightAt + at);
    if (leftWord !== rightWord) return leftWord < rightWord ? -1 : 1;
  }
  for (; at < end; at++) {
    const difference = left.getUint8(leftAt + at) - right.getUint8(rightAt + at);
    if (difference !== 0) return difference;
  }
  return leftLength - rightLength;
}
