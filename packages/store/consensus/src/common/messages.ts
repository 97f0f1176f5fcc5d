// Messages that mean the same in every protocol, and the bytes of parts that several messages share. The byte that stands for
// a kind is each protocol's own; it and the round come first, written by the protocol.
import { type ByteReader, type ByteWriter, MalformedBytesError, unreachable } from '@reknit/base';
import { shift } from '../index-arithmetic.js';
import type { Entry, EntryKind, Index, Round } from '../types.js';

/** Asks who would support the sender in `round`, which nobody has entered. Each protocol adds what it compares candidates by. */
export interface Probe {
  readonly kind: 'pre-vote';
  readonly round: Round;
  /** The number of the sender's attempt. It is echoed, so that an old grant cannot support a later attempt. */
  readonly attempt: number;
}

/** A grant echoes the requested `round`. A refusal carries the refuser's round. */
export interface PreVoteAnswer {
  readonly kind: 'pre-vote-answer';
  readonly round: Round;
  readonly granted: boolean;
  readonly attempt: number;
}

/** The answer to a leader of an older round. */
export interface Outdated {
  readonly kind: 'outdated';
  readonly round: Round;
}

export interface OfferSnapshot {
  readonly kind: 'offer-snapshot';
  readonly round: Round;
  readonly index: Index;
  readonly indexRound: Round;
}

/** The leader asks the transfer target to campaign at once. */
export interface TimeoutNow {
  readonly kind: 'timeout-now';
  readonly round: Round;
}

export interface ReadRequest {
  readonly kind: 'read';
  readonly round: Round;
  readonly id: number;
}

/** The read is refused if `index` is undefined. */
export interface ReadAnswer {
  readonly kind: 'read-answer';
  readonly round: Round;
  readonly id: number;
  readonly index: Index | undefined;
}

export type SharedMessage = PreVoteAnswer | Outdated | OfferSnapshot | TimeoutNow | ReadRequest | ReadAnswer;

export function encodeShared(message: SharedMessage, writer: ByteWriter): void {
  switch (message.kind) {
    case 'pre-vote-answer':
      writer.bool(message.granted).u64(message.attempt);
      return;
    case 'offer-snapshot':
      writer.u64(message.index).u64(message.indexRound);
      return;
    case 'read':
      writer.u64(message.id);
      return;
    case 'read-answer':
      writer
        .u64(message.id)
        .bool(message.index !== undefined)
        .u64(message.index ?? 0);
      return;
    case 'outdated':
    case 'timeout-now':
      return;
    default:
      return unreachable(message);
  }
}

export function decodeShared(kind: SharedMessage['kind'], round: Round, reader: ByteReader): SharedMessage {
  switch (kind) {
    case 'pre-vote-answer':
      return { kind, round, granted: reader.bool(), attempt: reader.u64() };
    case 'offer-snapshot':
      return { kind, round, index: readIndex(reader), indexRound: readRound(reader) };
    case 'read':
      return { kind, round, id: reader.u64() };
    case 'read-answer':
      return { kind, round, id: reader.u64(), index: decodeOptionalIndex(reader) };
    case 'outdated':
    case 'timeout-now':
      return { kind, round };
    default:
      return unreachable(kind);
  }
}

// Numbers from the wire get their brand here.
export const readIndex = (reader: ByteReader): Index => reader.u64() as Index;
export const readRound = (reader: ByteReader): Round => reader.u64() as Round;

/** These numbers are on the wire and must never change. */
const ENTRY_TAGS: { readonly [K in EntryKind]: number } = { normal: 0, noop: 1, 'stop-sign': 2 };
const ENTRY_KINDS: readonly EntryKind[] = ['normal', 'noop', 'stop-sign'];
/** Every entry takes at least its round, kind and length. */
const ENTRY_BYTES_MIN = 13;

/** The indexes are not written, because the entries are consecutive. */
export function encodeEntries(entries: readonly Entry[], writer: ByteWriter): void {
  writer.u32(entries.length);
  for (const entry of entries) encodeEntry(entry, writer);
}

/**
 * @param first the index of the first entry
 * @param ballot the ballot of all entries, if they are slots
 */
export function decodeEntries(first: Index, reader: ByteReader, ballot?: Round): readonly Entry[] {
  const count = readCount(ENTRY_BYTES_MIN, reader);
  const entries: Entry[] = [];
  for (let at = 0; at < count; at++) entries.push(decodeEntry(shift(first, at), reader, ballot));
  return entries;
}

/** Writes neither the index nor the ballot of a slot. */
export function encodeEntry({ round, kind, payload }: Entry, writer: ByteWriter): void {
  writer.u64(round).u8(ENTRY_TAGS[kind]).bytes(payload);
}

/** The payload is a view of the reader's bytes. */
export function decodeEntry(index: Index, reader: ByteReader, ballot?: Round): Entry {
  const round = readRound(reader);
  const kind = ENTRY_KINDS[reader.u8()];
  if (kind === undefined) throw new MalformedBytesError('an entry of unknown kind');
  const payload = reader.bytesView();
  return ballot === undefined ? { index, round, kind, payload } : { index, round, ballot, kind, payload };
}

/**
 * Refuses a count that the rest of the message cannot hold.
 * @param bytesMin the least size of one item
 */
export function readCount(bytesMin: number, reader: ByteReader): number {
  const count = reader.u32();
  if (count * bytesMin > reader.remaining) throw new MalformedBytesError(`${count} entries do not fit the message`);
  return count;
}

function decodeOptionalIndex(reader: ByteReader): Index | undefined {
  const present = reader.bool();
  const index = readIndex(reader);
  return present ? index : undefined;
}
