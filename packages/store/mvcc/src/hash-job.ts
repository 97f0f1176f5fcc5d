// HashKV: CRC-32C over the visible records in the order of revisions, each preceded by its revision. Equal on all members
// for equal (revision, compact revision), whatever each of them has flushed or removed.
import type { ReadView } from './read-view.js';
import { hashRecord } from './record-codec.js';
import { RecordScan } from './record-scan.js';
import type { HashResult, Job, Outcome } from './types.js';

/** About half a millisecond of work at 256-byte values. */
const RECORDS_PER_STEP = 200;

export class HashJob implements Job<Outcome<HashResult>> {
  readonly #readView: ReadView;
  readonly #scan: RecordScan;
  readonly #revision: number;
  readonly #compactRevision: number;
  #hash = 0;
  #open = true;

  constructor(readView: ReadView, revision: number, compactRevision: number) {
    this.#scan = new RecordScan(readView, revision, compactRevision);
    this.#readView = readView.retain();
    this.#revision = revision;
    this.#compactRevision = compactRevision;
  }

  step(): Outcome<HashResult> | undefined {
    for (let left = RECORDS_PER_STEP; left > 0; left -= this.#scan.cost) {
      const step = this.#scan.step();
      if (step === 'end') return this.#finish();
      if (step === 'visible') this.#add();
    }
    return undefined;
  }

  cancel(): void {
    if (!this.#open) return;
    this.#open = false;
    this.#scan.close();
    this.#readView.release();
  }

  #add(): void {
    this.#hash = hashRecord(this.#hash, this.#scan.record, this.#readView.salt);
  }

  #finish(): Outcome<HashResult> {
    this.cancel();
    return { ok: true, value: { hash: this.#hash, compactRevision: this.#compactRevision, revision: this.#revision } };
  }
}
