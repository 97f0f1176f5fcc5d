// Deletes many keys for one entry, in slices. Readers see nothing of it before it ends, because its revision is published last.
// Meanwhile the entry is half applied in memory, so no other entry may be applied and no flush may begin.

import { type KeyInterval, KeyScan } from './key-scan.js';
import type { ReadView } from './read-view.js';
import type { Head } from './record-codec.js';
import { extraCost } from './slicing.js';
import type { DeleteRangeResult, Job, KeyValue, Outcome } from './types.js';
import type { Writer } from './writer.js';

/** About two milliseconds of work. */
const KEYS_PER_STEP = 500;

export interface DeletionParts {
  readonly readView: ReadView;
  readonly writer: Writer;
  readonly interval: KeyInterval;
  readonly prevKv: boolean;
  /** Called when the entry is complete and its revision may be published. */
  finished(): void;
  /** Called when the entry will never be complete, because the key space is about to be closed or replaced. */
  cancelled(): void;
}

interface Found {
  readonly key: string;
  readonly head: Head;
}

export class DeletionJob implements Job<Outcome<DeleteRangeResult>> {
  readonly #parts: DeletionParts;
  readonly #scan: KeyScan;
  readonly #found: Found[] = [];
  readonly #prevKvs: KeyValue[] = [];
  #deleted = 0;
  #stage: 'scan' | 'delete' | 'ended' = 'scan';

  constructor(parts: DeletionParts) {
    this.#parts = parts;
    this.#scan = new KeyScan(parts.readView, parts.interval, parts.writer.main);
    parts.readView.retain();
  }

  step(): Outcome<DeleteRangeResult> | undefined {
    if (this.#stage === 'scan') this.#scanSome();
    if (this.#stage === 'delete') this.#deleteSome();
    if (this.#stage === 'scan' || this.#deleted < this.#found.length) return undefined;
    this.#end();
    this.#parts.finished();
    return { ok: true, value: { deleted: this.#deleted, prevKvs: this.#prevKvs } };
  }

  cancel(): void {
    if (this.#stage === 'ended') return;
    this.#scan.close();
    this.#end();
    this.#parts.cancelled();
  }

  #scanSome(): void {
    for (let left = KEYS_PER_STEP; left > 0; left--) {
      if (!this.#scan.next()) {
        this.#scan.close();
        this.#stage = 'delete';
        return;
      }
      this.#found.push({ key: this.#scan.key, head: this.#scan.head });
    }
  }

  #deleteSome(): void {
    const { readView, writer, prevKv } = this.#parts;
    for (let left = KEYS_PER_STEP; left > 0 && this.#deleted < this.#found.length; left--, this.#deleted++) {
      const { key, head } = this.#found[this.#deleted]!;
      if (prevKv) left -= this.#keepPrevious(readView.keyValue(key, head, true));
      writer.delete(key, head.lease);
    }
  }

  /** @returns the extra cost, in records */
  #keepPrevious(kv: KeyValue): number {
    this.#prevKvs.push(kv);
    return extraCost(kv.value.length);
  }

  #end(): void {
    this.#stage = 'ended';
    this.#parts.readView.release();
  }
}
