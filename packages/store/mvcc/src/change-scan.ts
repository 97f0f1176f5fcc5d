// Reads the changes of a keyspace in revision order, first from the pages and then from the layers. The start must not lie below
// the compact revision; above it every revision is present.
//
// A scan retains its read view until it is closed. The events that it returns stay valid afterwards.
import { copyOf, toBinaryString } from '@reknit/base';
import type { Layer } from './layer.js';
import { mainOfRecord, RECORDS, recordKey, subOfRecord } from './page-keys.js';
import type { ReadView } from './read-view.js';
import { checkRecord, type Head, headOfRecord, recordKeyView, recordValueView } from './record-codec.js';
import type { Changes, KeyValue, WatchEvent } from './types.js';

const PUT = 0;
const DELETE = 1;
const NO_BYTES = new Uint8Array(0);

export class ChangeScan implements Changes {
  readonly #readView: ReadView;
  readonly #compactRevision: number;
  readonly #pages: IterableIterator<readonly [Uint8Array, Uint8Array]> | undefined;
  /** The oldest layer comes last, so that `pop` yields the next one. */
  readonly #layers: Layer[];
  readonly #from: number;
  #inPages: boolean;
  #layer: Layer | undefined;
  #at = 0;
  #open = true;
  #key = '';
  #head: Head | undefined;
  #record: Uint8Array = NO_BYTES;
  #event: WatchEvent | undefined;
  #eventWithPrevious: WatchEvent | undefined;

  constructor(readView: ReadView, from: number, compactRevision: number) {
    this.#readView = readView;
    this.#from = from;
    this.#compactRevision = compactRevision;
    this.#inPages = from <= readView.flushedRevision;
    if (this.#inPages) {
      const range = { from: recordKey(from, 0).slice(), to: recordKey(readView.flushedRevision + 1, 0).slice(), verified: true };
      this.#pages = readView.view.range(RECORDS, range);
    }
    this.#layers = [...readView.layers];
    readView.retain();
  }

  get key(): string {
    return this.#key;
  }

  get main(): number {
    return this.#head!.main;
  }

  get deleted(): boolean {
    return this.#head!.deleted;
  }

  get bytes(): number {
    return this.#record.length;
  }

  get event(): WatchEvent {
    this.#event ??= { type: this.deleted ? DELETE : PUT, kv: this.#keyValue(), prevKv: undefined };
    return this.#event;
  }

  get eventWithPrevious(): WatchEvent {
    this.#eventWithPrevious ??= this.#withPrevious();
    return this.#eventWithPrevious;
  }

  next(): boolean {
    this.#event = undefined;
    this.#eventWithPrevious = undefined;
    return this.#inPages ? this.#nextInPages() : this.#nextInLayers();
  }

  close(): void {
    if (!this.#open) return;
    this.#open = false;
    this.#pages?.return?.();
    this.#readView.release();
  }

  #nextInPages(): boolean {
    const next = this.#pages!.next();
    if (next.done === true) {
      this.#inPages = false;
      return this.#nextInLayers();
    }
    const [at, record] = next.value;
    const main = mainOfRecord(at);
    const sub = subOfRecord(at);
    checkRecord(main, sub, record, this.#readView.salt);
    this.#record = copyOf(record);
    this.#head = headOfRecord(main, sub, this.#record);
    this.#key = toBinaryString(recordKeyView(this.#record));
    return true;
  }

  #nextInLayers(): boolean {
    while (this.#layer === undefined || this.#at === this.#layer.size) {
      const layer = this.#layers.pop();
      if (layer === undefined) return false;
      this.#layer = layer;
      this.#at = layer.firstFrom(this.#from);
    }
    const entry = this.#layer.entry(this.#at++);
    this.#record = entry.record;
    this.#head = entry;
    this.#key = toBinaryString(recordKeyView(entry.record));
    return true;
  }

  #keyValue(): KeyValue {
    const { create, main, version, lease, deleted } = this.#head!;
    const key = recordKeyView(this.#record);
    if (deleted) return { key, createRevision: 0, modRevision: main, version: 0, value: NO_BYTES, lease: 0n };
    return { key, createRevision: create, modRevision: main, version, value: recordValueView(this.#record), lease };
  }

  #withPrevious(): WatchEvent {
    const { main, create } = this.#head!;
    const event = this.event;
    if (create === main || main - 1 < this.#compactRevision) return event;
    const before = this.#readView.headAt(this.#key, main - 1);
    if (before === undefined || before.deleted) return event;
    return { type: event.type, kv: event.kv, prevKv: this.#readView.keyValue(this.#key, before, true) };
  }
}
