// The control messages, by which members talk about the epochs themselves. Each names the epoch that it is about, so it is never
// dropped because its sender is in another one.
import { type ByteReader, ByteWriter, crc32c, MalformedBytesError, unreachable } from '@reknit/base';
import { decodeEntry, encodeEntry, readCount, readIndex, readRound } from '../common/messages.js';
import { shift } from '../index-arithmetic.js';
import type { Entry, Epoch, Index, Round } from '../types.js';
import type { EpochEnd } from './configuration-epoch.js';
import { type ConfigurationEpoch, readConfigurationEpoch, writeConfigurationEpoch } from './configuration-epoch.js';

/**
 * Says that `end.epoch` has ended. It answers any message of that epoch, and is repeated until the next epoch has decided
 * something.
 */
export interface Stopped {
  readonly kind: 'stopped';
  readonly end: EpochEnd;
}

/** The sender is in this epoch and lacks what it decided, from this index on. */
export interface Fetch {
  readonly kind: 'fetch';
  readonly epoch: Epoch;
  readonly from: Index;
}

/** Entries that `end.epoch` decided, without a hole, none beyond its end. */
export interface Decided {
  readonly kind: 'decided';
  readonly end: EpochEnd;
  readonly entries: readonly Entry[];
}

/** The requested entries are gone from the sender's log, but its snapshot contains them. */
export interface Offer {
  readonly kind: 'offer';
  /** The sender's current epoch. */
  readonly epoch: Epoch;
  readonly index: Index;
  readonly indexRound: Round;
}

/** The sender has durably begun this epoch. */
export interface Started {
  readonly kind: 'started';
  readonly epoch: Epoch;
  /** Whether the sender has seen the epoch decide an entry. */
  readonly decided: boolean;
}

/** A leader sends this before it proposes the stop-sign that names this epoch. */
export interface Prepare {
  readonly kind: 'prepare';
  readonly stage: ConfigurationEpoch;
}

export interface Prepared {
  readonly kind: 'prepared';
  readonly plan: string;
  /** The sender's log is durable up to here. */
  readonly stored: Index;
  /** Why the sender cannot run the epoch; empty when it can. */
  readonly refusal: string;
}

/** The sender cannot read the entry that this epoch decided at this index. */
export interface Mend {
  readonly kind: 'mend';
  readonly epoch: Epoch;
  readonly from: Index;
}

/** The sender's entries of that epoch from the requested index on, decided or not. */
export interface Mended {
  readonly kind: 'mended';
  readonly epoch: Epoch;
  readonly entries: readonly Entry[];
}

export type ControlMessage = Stopped | Fetch | Decided | Offer | Started | Prepare | Prepared | Mend | Mended;

type Kind = ControlMessage['kind'];

/** The byte for each kind on the wire. These numbers must never change. */
const TAGS: { readonly [K in Kind]: number } = {
  stopped: 1,
  fetch: 2,
  decided: 3,
  offer: 4,
  started: 5,
  prepare: 6,
  prepared: 7,
  mend: 8,
  mended: 9,
};
const KINDS: ReadonlyMap<number, Kind> = new Map(Object.entries(TAGS).map(([kind, tag]) => [tag, kind as Kind]));

export function encodeControl(message: ControlMessage, writer: ByteWriter): void {
  writer.u8(TAGS[message.kind]);
  switch (message.kind) {
    case 'stopped':
      return writeEnd(message.end, writer);
    case 'fetch':
      writer.u64(message.epoch).u64(message.from);
      return;
    case 'decided':
      writeEnd(message.end, writer);
      return writeEntries(message.entries, writer);
    case 'offer':
      writer.u64(message.epoch).u64(message.index).u64(message.indexRound);
      return;
    case 'started':
      writer.u64(message.epoch).bool(message.decided);
      return;
    case 'prepare':
      return writeConfigurationEpoch(message.stage, writer);
    case 'prepared':
      writer.string(message.plan).u64(message.stored).string(message.refusal);
      return;
    case 'mend':
      writer.u64(message.epoch).u64(message.from);
      return;
    case 'mended':
      writer.u64(message.epoch);
      return writeEntries(message.entries, writer);
    default:
      return unreachable(message);
  }
}

/** Entry payloads are views of the reader's bytes. Throws MalformedBytesError. */
export function decodeControl(reader: ByteReader): ControlMessage {
  const tag = reader.u8();
  const kind = KINDS.get(tag);
  if (kind === undefined) throw new MalformedBytesError(`no control message has the tag ${tag}`);
  switch (kind) {
    case 'stopped':
      return { kind, end: readEnd(reader) };
    case 'fetch':
      return { kind, epoch: readEpoch(reader), from: readIndex(reader) };
    case 'decided':
      return { kind, end: readEnd(reader), entries: readEntries(reader) };
    case 'offer':
      return { kind, epoch: readEpoch(reader), index: readIndex(reader), indexRound: readRound(reader) };
    case 'started':
      return { kind, epoch: readEpoch(reader), decided: reader.bool() };
    case 'prepare':
      return { kind, stage: readConfigurationEpoch(reader) };
    case 'prepared':
      return { kind, plan: reader.string(), stored: readIndex(reader), refusal: reader.string() };
    case 'mend':
      return { kind, epoch: readEpoch(reader), from: readIndex(reader) };
    case 'mended':
      return { kind, epoch: readEpoch(reader), entries: readEntries(reader) };
    default:
      return unreachable(kind);
  }
}

// Numbers from the wire get their brand here.
const readEpoch = (reader: ByteReader): Epoch => reader.u64() as Epoch;

function writeEnd({ epoch, index, next }: EpochEnd, writer: ByteWriter): void {
  writer.u64(epoch).u64(index);
  writeConfigurationEpoch(next, writer);
}

function readEnd(reader: ByteReader): EpochEnd {
  const epoch = readEpoch(reader);
  const index = readIndex(reader);
  const next = readConfigurationEpoch(reader);
  if (next.epoch !== epoch + 1) throw new MalformedBytesError(`epoch ${next.epoch} does not follow epoch ${epoch}`);
  return { epoch, index, next };
}

/** Every entry takes at least its checksum, round, kind and length. */
const ENTRY_BYTES_MIN = 17;

/** Each entry carries a checksum, because an entry that is taken over as decided is never compared with anything again. */
function writeEntries(entries: readonly Entry[], writer: ByteWriter): void {
  writer.u64(entries[0]?.index ?? 0).u32(entries.length);
  for (const entry of entries) {
    writer.u32(checksum(entry));
    encodeEntry(entry, writer);
  }
}

function readEntries(reader: ByteReader): readonly Entry[] {
  const first = readIndex(reader);
  const count = readCount(ENTRY_BYTES_MIN, reader);
  const entries: Entry[] = [];
  for (let at = 0; at < count; at++) {
    const expected = reader.u32();
    const entry = decodeEntry(shift(first, at), reader);
    if (checksum(entry) !== expected) throw new MalformedBytesError(`entry ${entry.index} is not what was sent`);
    entries.push(entry);
  }
  return entries;
}

function checksum(entry: Entry): number {
  const writer = new ByteWriter();
  writer.u64(entry.index);
  encodeEntry(entry, writer);
  return crc32c(writer.view());
}
