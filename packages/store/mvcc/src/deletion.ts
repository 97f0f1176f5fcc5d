// Deletes a key or a range for one entry. Readers see nothing of it before the entry ends, because its revision is published last.
import type { ClearedRanges } from './cleared-ranges.js';
import { select } from './interval.js';
import { type KeyInterval, KeyScan } from './key-scan.js';
import type { ReadLimit } from './read-limit.js';
import type { Head } from './record-codec.js';
import { extraCost, type Slice, type Work } from './slicing.js';
import type { DeleteRangeRequest, DeleteRangeResult, KeyValue } from './types.js';
import type { Writer } from './writer.js';

/** This many keys are found before they are deleted, because a scan must find its place again after each insertion. */
const KEYS_PER_BATCH = 128;
const FIND_AND_DELETE_COST = 2;

interface Found {
  readonly key: string;
  readonly head: Head;
}

export class Deletion {
  readonly #writer: Writer;
  readonly #slice: Slice;
  readonly #limit: ReadLimit;
  readonly #request: DeleteRangeRequest;
  readonly #prevKvs: KeyValue[] = [];
  #deleted = 0;

  constructor(writer: Writer, request: DeleteRangeRequest, slice: Slice, limit: ReadLimit) {
    this.#writer = writer;
    this.#request = request;
    this.#slice = slice;
    this.#limit = limit;
  }

  /** @param cleared what earlier deletions of the same entry have covered */
  *run(cleared?: ClearedRanges): Work<DeleteRangeResult> {
    this.#writer.counts.deletes++;
    const selection = select(this.#request.key, this.#request.rangeEnd);
    if (selection.kind === 'interval') {
      for (const part of cleared?.add(selection.interval) ?? [selection.interval]) yield* this.#deleteInterval(part);
    }
    if (selection.kind === 'point') {
      const head = this.#writer.liveHead(selection.key);
      if (head !== undefined) this.#delete({ key: selection.key, head });
    }
    const deleted = this.#deleted;
    return this.#limit.exceeded ? { deleted, prevKvs: [], tooLarge: true } : { deleted, prevKvs: this.#prevKvs };
  }

  *#deleteInterval(interval: KeyInterval): Work<void> {
    const scan = new KeyScan(this.#writer.readView, interval, this.#writer.main);
    try {
      for (let ended = false; !ended;) {
        const batch: Found[] = [];
        while (!ended && batch.length < KEYS_PER_BATCH) {
          const step = scan.step();
          ended = step === 'end';
          if (step === 'live') batch.push({ key: scan.key, head: scan.head });
          else if (this.#slice.spend(1)) yield;
        }
        for (const found of batch) {
          this.#delete(found);
          if (this.#slice.spend(FIND_AND_DELETE_COST)) yield;
        }
      }
    } finally {
      scan.close();
    }
  }

  #delete({ key, head }: Found): void {
    if (this.#request.prevKv && !this.#limit.exceeded) {
      const kv = this.#writer.readView.keyValue(key, head, true);
      this.#limit.count(kv);
      this.#slice.charge(extraCost(kv.value.length));
      this.#prevKvs.push(kv);
    }
    this.#writer.delete(key, head.lease);
    this.#deleted++;
  }
}
