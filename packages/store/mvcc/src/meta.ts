// The metadata beside the tables. One checksummed record, the last write of every flush, holds the applied position, the revisions
// and the counters. A second record holds the progress of the physical compaction.
import {
  ByteReader,
  ByteWriter,
  copyOf,
  crc32c,
  EMPTY_BYTES,
  FLOOR_LEVEL,
  formatAt,
  newestFormat,
  utf8Encode,
} from '@reknit/base';
import { CorruptRecordError, FormatError } from './errors.js';
import { META } from './page-keys.js';
import type { PagesView, PageWrite } from './pages.js';
import type { AppliedPosition } from './types.js';

/** The first format that a released version wrote. */
const FORMAT_WITH_ALL = 3;
/** This format has no configuration. */
const FORMAT_WITHOUT_CONFIGURATION = 2;
/** This format has no leases and no flush counter. */
const FORMAT_WITHOUT_LEASES = 1;
const STATE_KEY = utf8Encode('state');
const COMPACTED_KEY = utf8Encode('compacted');
const CRC_BYTES = 4;
const FIRST_REVISION = 1;
const NEVER_COMPACTED = -1;

export interface StoredState {
  /** The format in which the state is written. The cluster's level must allow it. */
  readonly format: number;
  readonly position: AppliedPosition;
  readonly revision: number;
  /** It is -1 if the keyspace was never compacted. */
  readonly compactRevision: number;
  readonly keys: number;
  /** Rises by one with each flush. */
  readonly flush: number;
  /** The caller's own record, which may be empty. */
  readonly configuration: Uint8Array;
}

/** The state of a keyspace that has applied nothing yet. */
export const emptyState = (branch: string): StoredState => ({
  format: formatAt('state', FLOOR_LEVEL),
  position: { branch, epoch: 0, index: 0, round: 0 },
  revision: FIRST_REVISION,
  compactRevision: NEVER_COMPACTED,
  keys: 0,
  flush: 0,
  configuration: EMPTY_BYTES,
});

export function encodeState(state: StoredState, salt: number): Uint8Array {
  const out = new ByteWriter().u16(state.format);
  writePosition(out, state.position);
  out
    .u64(state.revision)
    .u64(state.compactRevision + 1)
    .u64(state.keys)
    .u64(state.flush)
    .bytes(state.configuration);
  return seal(out, salt);
}

export function decodeState(bytes: Uint8Array, salt: number): StoredState {
  const from = unseal(bytes, STATE_KEY, salt);
  const version = from.u16();
  const newest = newestFormat('state');
  if (version < FORMAT_WITHOUT_LEASES || version > newest) {
    throw new FormatError(`the state has format ${version}, this version of Reknit knows up to ${newest}`);
  }
  const position = readPosition(from);
  const state = { position, revision: from.u64(), compactRevision: from.u64() - 1, keys: from.u64() };
  const flush = version < FORMAT_WITHOUT_CONFIGURATION ? 0 : from.u64();
  const configuration = version < FORMAT_WITH_ALL ? EMPTY_BYTES : copyOf(from.bytesView());
  return { format: Math.max(version, FORMAT_WITH_ALL), ...state, flush, configuration };
}

export const stateWrite = (state: StoredState, salt: number): PageWrite => ({
  table: META,
  key: STATE_KEY,
  value: encodeState(state, salt),
});

/** Returns undefined for an empty generation. */
export function readState(view: PagesView, salt: number): StoredState | undefined {
  const bytes = view.get(META, STATE_KEY);
  return bytes === undefined ? undefined : decodeState(bytes, salt);
}

/** Everything superseded at or below this revision is gone from the pages. */
export const compactedWrite = (revision: number, salt: number): PageWrite => ({
  table: META,
  key: COMPACTED_KEY,
  value: seal(new ByteWriter().u64(revision + 1), salt),
});

export function readCompacted(view: PagesView, salt: number): number {
  const bytes = view.get(META, COMPACTED_KEY);
  return bytes === undefined ? -1 : unseal(bytes, COMPACTED_KEY, salt).u64() - 1;
}

function writePosition(out: ByteWriter, position: AppliedPosition): void {
  out.string(position.branch).u64(position.epoch).u64(position.index).u64(position.round);
}

const readPosition = (from: ByteReader): AppliedPosition => ({
  branch: from.string(),
  epoch: from.u64(),
  index: from.u64(),
  round: from.u64(),
});

const seal = (out: ByteWriter, salt: number): Uint8Array => out.u32(crc32c(out.view(), salt)).copy();

function unseal(bytes: Uint8Array, key: Uint8Array, salt: number): ByteReader {
  const end = bytes.length - CRC_BYTES;
  const whole = end >= 0 && new ByteReader(bytes.subarray(end)).u32() === crc32c(bytes.subarray(0, end), salt);
  if (!whole) throw new CorruptRecordError(META, key, 'a state record with a wrong checksum');
  return new ByteReader(bytes.subarray(0, end));
}
