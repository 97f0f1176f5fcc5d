// Every version that is visible under the compaction rule, in the order of revisions: all above the compact revision, and
// of those at or below it each key's newest, unless that is a tombstone from before it. What the physical compaction has
// removed so far makes no difference.
//
// A tombstone written exactly at the compact revision stays (as in etcd since 3.5.19): a watch may still start there.
import { copyOf, toBinaryString } from '@reknit/base';
import type { Entry } from './layer.js';
import { readCompacted } from './meta.js';
import { mainOfRecord, RECORDS, recordKey, subOfRecord } from './page-keys.js';
import type { ReadView } from './read-view.js';
import { checkRecord, recordDeleted, recordKeyView, recordValueBytes } from './record-codec.js';
import { extraCost } from './slicing.js';

/** Finding a key's newest version takes as long as reading this many records. */
const LOOK_UP_COST = 10;

type Reading = 'by-view' | 'direct' | 'unchecked';

export class RecordScan {
  readonly #checksAll: boolean;
  readonly #readView: ReadView;
  readonly #revision: number;
  readonly #compactRevision: number;
  /** In this view, no superseded version at or below this revision is left. */
  readonly #compactedRevision: number;
  readonly #pages: IterableIterator<readonly [Uint8Array, Uint8Array]>;
  readonly #entries: Iterator<Entry>;
  #inPages = true;
  #main = 0;
  #sub = 0;
  #record: Uint8Array = NO_RECORD;
  #cost = 0;

  /**
   * @param revision the last to be visited
   * @param reading see `PageRange.direct`. A batch that it shows early adds only later records, and removes only invisible ones.
   * 'unchecked' is 'direct' without the checksums of records whose content the scan does not need.
   */
  constructor(readView: ReadView, revision: number, compactRevision: number, reading: Reading = 'by-view') {
    this.#checksAll = reading !== 'unchecked';
    this.#readView = readView;
    this.#revision = revision;
    this.#compactRevision = compactRevision;
    this.#compactedRevision = readCompacted(readView.view, readView.salt);
    const to = recordKey(Math.min(revision, readView.flushedRevision) + 1, 0).slice();
    this.#pages = readView.view.range(RECORDS, { to, verified: true, direct: reading !== 'by-view' });
    this.#entries = entriesOf(readView);
  }

  get main(): number {
    return this.#main;
  }

  get sub(): number {
    return this.#sub;
  }

  /** The whole record, borrowed until the next step. */
  get record(): Uint8Array {
    return this.#record;
  }

  /** The cost of the last step, measured in reads of small records. Callers use it to bound a slice. */
  get cost(): number {
    return this.#cost;
  }

  /** Returns 'skipped' after an invisible version, and 'end' when there are no more. */
  step(): 'visible' | 'skipped' | 'end' {
    this.#cost = 1;
    const step = this.#inPages ? this.#stepInPages() : this.#stepInLayers();
    this.#cost += extraCost(this.#record.length);
    return step;
  }

  close(): void {
    this.#pages.return?.();
  }

  #stepInPages(): 'visible' | 'skipped' | 'end' {
    const next = this.#pages.next();
    if (next.done === true) {
      this.#inPages = false;
      return this.#stepInLayers();
    }
    const [at, record] = next.value;
    this.#main = mainOfRecord(at);
    this.#sub = subOfRecord(at);
    const isVisible = this.#main >= this.#compactRevision || this.#compactedRevision >= this.#compactRevision;
    if (this.#checksAll || !isVisible || recordValueBytes(record) < 0)
      checkRecord(this.#main, this.#sub, record, this.#readView.salt);
    this.#record = record;
    if (isVisible) return 'visible';
    this.#record = copyOf(record);
    return this.#survives(toBinaryString(recordKeyView(record)), recordDeleted(record)) ? 'visible' : 'skipped';
  }

  #stepInLayers(): 'visible' | 'skipped' | 'end' {
    const next = this.#entries.next();
    if (next.done === true || next.value.main > this.#revision) return 'end';
    const entry = next.value;
    this.#main = entry.main;
    this.#sub = entry.sub;
    this.#record = entry.record;
    if (this.#checksAll) checkRecord(entry.main, entry.sub, entry.record, this.#readView.salt);
    if (entry.main >= this.#compactRevision) return 'visible';
    return this.#survives(toBinaryString(recordKeyView(entry.record)), entry.deleted) ? 'visible' : 'skipped';
  }

  #survives(key: string, deleted: boolean): boolean {
    if (deleted && this.#main < this.#compactRevision) return false;
    this.#cost = LOOK_UP_COST;
    const newest = this.#readView.headAt(key, this.#compactRevision);
    return newest !== undefined && newest.main === this.#main && newest.sub === this.#sub;
  }
}

const NO_RECORD = new Uint8Array(0);

/** Starts with the oldest layer. Entries that are appended meanwhile are yielded too; they lie above every requested revision. */
function* entriesOf(readView: ReadView): Generator<Entry> {
  for (const layer of readView.layers.toReversed()) for (let number = 0; number < layer.size; number++) yield layer.entry(number);
}
