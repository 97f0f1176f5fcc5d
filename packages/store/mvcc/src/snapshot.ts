// A flushed state as a stream of pieces, and back. Only records travel (the index is made from them on arrival), and only
// visible ones, so that a snapshot is also a finished physical compaction. Leases follow the records.
//
//   item 1  u8 1, main u64, sub u32, record (u32 length, bytes)
//   item 3  u8 3, lease id u64, ordinal u64, content (u32 length, bytes; see leases/lease-rows.ts), CRC-32C of the item
//   item 2  u8 2, state (u32 length, bytes), count of records u64, hash of the records u32, count of leases' rows u64: the last
//
// The hash is the very HashKV of the state, so whoever installs a snapshot has proved that it is equal to its source.
import { ByteReader, ByteWriter, copyOf, crc32c } from '@reknit/base';
import { CorruptRecordError, SnapshotError } from './errors.js';
import { type LeaseRow, liveLeaseRows, readContent, writeContent } from './leases/lease-rows.js';
import { decodeState, encodeState, readCompacted, type StoredState } from './meta.js';
import type { PagesView } from './pages.js';
import type { ReadView } from './read-view.js';
import { checkRecord, hashRecord } from './record-codec.js';
import { RecordScan } from './record-scan.js';
import type { AppliedPosition, SnapshotSource } from './types.js';

const ITEM_RECORD = 1;
const ITEM_END = 2;
const ITEM_LEASE = 3;
/** A piece ends with the item that fills it. With this much room it is seldom copied into a larger buffer. */
const ROOM_FOR_LAST_ITEM = 1.25;
const PIECE_ROOM_MAX = 1024 * 1024;
/** A piece ends early after invisible versions, dead rows or look-ups of this cost, which is a few milliseconds. */
const SKIPPED_COST_MAX = 4000;
/** A state of this size is read in less time than a thread takes to be told about it. */
const THREAD_BYTES_MIN = 128 * 1024;
/** The serving thread reads at most this much between two requests. */
const THIS_THREAD_BYTES_MAX = 256 * 1024;

export const roomForPiece = (bytes: number): number => Math.ceil(Math.min(bytes, PIECE_ROOM_MAX) * ROOM_FOR_LAST_ITEM);

export type PieceReader = Pick<SnapshotSource, 'read' | 'recycle' | 'close'>;

/** A view whose pages another thread can read. */
export interface ThreadReadableView extends PagesView {
  /** Returns undefined if there is no thread. The view must stay open until the reader is closed. */
  readInThread(state: StoredState, bytes: number): PieceReader | undefined;
}

const isThreadReadable = (view: PagesView): view is ThreadReadableView => 'readInThread' in view;

export class ViewSnapshot implements SnapshotSource {
  readonly position: AppliedPosition;
  readonly bytes: number;
  readonly #readView: ReadView;
  readonly #state: StoredState;
  readonly #scan: RecordScan;
  readonly #leases: Iterator<LeaseRow | 'skipped', undefined>;
  /** Before the compaction has finished, each older version needs a look-up in the index, which only this thread has open. */
  readonly #needsIndex: boolean;
  #reader: PieceReader | 'this-thread' | undefined;
  #hash = 0;
  #count = 0;
  #leaseCount = 0;
  #skipped = 0;
  #inRecords = true;
  #ended = false;
  #open = true;

  constructor(readView: ReadView, state: StoredState, bytes: number) {
    this.position = state.position;
    this.bytes = bytes;
    this.#needsIndex = readCompacted(readView.view, readView.salt) < state.compactRevision;
    this.#scan = new RecordScan(readView, state.revision, state.compactRevision, 'direct');
    this.#readView = readView.retain();
    this.#leases = liveLeaseRows(readView.view, state.flush, readView.salt);
    this.#state = state;
  }

  /** @param into an empty writer for the piece */
  next(bytesMax: number, into?: ByteWriter): Uint8Array | undefined {
    if (this.#ended || !this.#open) return undefined;
    const out = into ?? new ByteWriter(roomForPiece(Math.min(bytesMax, this.bytes)));
    this.#skipped = 0;
    while (!this.#ended && out.length < bytesMax && this.#skipped < SKIPPED_COST_MAX) this.#addNext(out);
    return out.view();
  }

  read(bytesMax: number, done: (piece: Uint8Array | undefined | Error) => void): void {
    if (!this.#open) return;
    this.#reader ??= this.#threadReader() ?? 'this-thread';
    if (this.#reader === 'this-thread') done(this.#nextOrDamage(Math.min(bytesMax, THIS_THREAD_BYTES_MAX)));
    else this.#reader.read(bytesMax, done);
  }

  recycle(piece: Uint8Array): void {
    if (this.#reader !== 'this-thread') this.#reader?.recycle?.(piece);
  }

  close(): void {
    if (!this.#open) return;
    this.#open = false;
    if (this.#reader !== 'this-thread') this.#reader?.close();
    this.#scan.close();
    this.#leases.return?.();
    this.#readView.release();
  }

  #threadReader(): PieceReader | undefined {
    const { view } = this.#readView;
    if (this.#needsIndex || this.bytes < THREAD_BYTES_MIN || !isThreadReadable(view)) return undefined;
    return view.readInThread(this.#state, this.bytes);
  }

  #nextOrDamage(bytesMax: number): Uint8Array | undefined | CorruptRecordError {
    try {
      return this.next(bytesMax);
    } catch (error) {
      if (error instanceof CorruptRecordError) return error;
      throw error;
    }
  }

  #addNext(out: ByteWriter): void {
    if (this.#inRecords) return this.#addRecord(out);
    const next = this.#leases.next();
    if (next.done === true) return this.#addEnd(out);
    if (next.value === 'skipped') {
      this.#skipped++;
      return;
    }
    const item = leaseItem(next.value);
    out.raw(item).u32(crc32c(item, this.#readView.salt));
    this.#leaseCount++;
  }

  #addRecord(out: ByteWriter): void {
    const step = this.#scan.step();
    if (step === 'end') this.#inRecords = false;
    if (step === 'skipped' || this.#needsIndex) this.#skipped += this.#scan.cost;
    if (step !== 'visible') return;
    const { main, sub, record } = this.#scan;
    out.u8(ITEM_RECORD).u64(main).u32(sub).bytes(record);
    this.#hash = hashRecord(this.#hash, record, this.#readView.salt);
    this.#count++;
  }

  #addEnd(out: ByteWriter): void {
    out.u8(ITEM_END).bytes(encodeState(this.#state, this.#readView.salt)).u64(this.#count).u32(this.#hash).u64(this.#leaseCount);
    this.#ended = true;
  }
}

export interface SnapshotReader {
  /** The record is checked. It is a view of the piece. */
  record(main: number, sub: number, record: Uint8Array): void;
  /** The row is checked, and the reader may keep it. */
  lease(row: LeaseRow): void;
}

/** Takes pieces in order; throws SnapshotError or MalformedBytesError on the first that cannot be right. */
export class SnapshotDecoder {
  readonly #salt: number;
  readonly #reader: SnapshotReader;
  #hash = 0;
  #count = 0;
  #leaseCount = 0;
  #state: StoredState | undefined;

  constructor(salt: number, reader: SnapshotReader) {
    this.#salt = salt;
    this.#reader = reader;
  }

  /** The state is defined once the last piece has been taken and all checks have passed. */
  get state(): StoredState | undefined {
    return this.#state;
  }

  add(piece: Uint8Array): void {
    const from = new ByteReader(piece);
    while (from.remaining > 0) {
      if (this.#state !== undefined) throw new SnapshotError('a snapshot has data after its end');
      const kind = from.u8();
      if (kind === ITEM_RECORD) this.#takeRecord(from);
      else if (kind === ITEM_LEASE) this.#takeLease(piece, from);
      else if (kind === ITEM_END) this.#takeEnd(from);
      else throw new SnapshotError(`a snapshot has an item of unknown kind ${kind}`);
    }
  }

  #takeRecord(from: ByteReader): void {
    const main = from.u64();
    const sub = from.u32();
    const record = from.bytesView();
    checkRecord(main, sub, record, this.#salt);
    this.#reader.record(main, sub, record);
    this.#hash = hashRecord(this.#hash, record, this.#salt);
    this.#count++;
  }

  #takeLease(piece: Uint8Array, from: ByteReader): void {
    const start = from.position - 1;
    const id = BigInt.asIntN(64, from.bigU64());
    const ordinal = from.u64();
    const content = readContent(new ByteReader(from.bytesView()));
    const expected = crc32c(piece.subarray(start, from.position), this.#salt);
    if (from.u32() !== expected || content === undefined) throw new SnapshotError('a snapshot has a damaged lease');
    this.#reader.lease({ id, ordinal, content });
    this.#leaseCount++;
  }

  #takeEnd(from: ByteReader): void {
    const state = decodeState(copyOf(from.bytesView()), this.#salt);
    const count = from.u64();
    if (count !== this.#count) throw new SnapshotError(`a snapshot has ${this.#count} records of ${count}`);
    if (from.u32() !== this.#hash) throw new SnapshotError('a snapshot has a wrong checksum');
    const leases = from.u64();
    if (leases !== this.#leaseCount) throw new SnapshotError(`a snapshot has ${this.#leaseCount} rows of leases of ${leases}`);
    this.#state = state;
  }
}

function leaseItem({ id, ordinal, content }: LeaseRow): Uint8Array {
  const bytes = new ByteWriter();
  writeContent(bytes, content);
  return new ByteWriter().u8(ITEM_LEASE).bigU64(id).u64(ordinal).bytes(bytes.view()).view();
}
