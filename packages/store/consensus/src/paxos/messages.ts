// Multi-Paxos' messages and their bytes. Every message carries the ballot that its sender is in (a pre-vote: the one it would
// begin), under the name that all protocols share: round.
//
// Phase 1 is prepare and promise ("Paxos Made Simple", section 2.2), for all open slots at once (section 3) and in pages; phase 2 is
// accept and accepted. The values in an accept were all accepted at its ballot: it is not written beside each of them.
import { type ByteReader, type ByteWriter, MalformedBytesError } from '@reknit/base';
import {
  decodeEntries,
  decodeEntry,
  decodeShared,
  encodeEntries,
  encodeEntry,
  encodeShared,
  type Probe,
  readCount,
  readIndex,
  readRound,
  type SharedMessage,
} from '../common/messages.js';
import { following } from '../index-arithmetic.js';
import type { Entry, Index, Round } from '../types.js';
import type { SlotRange } from './ranges.js';

/** It carries the commit index that the sender would lead with. */
export interface PreVote extends Probe {
  readonly decided: Index;
}

export interface Prepare {
  readonly kind: 'prepare';
  readonly round: Round;
  /** The slots above this index are requested. */
  readonly after: Index;
  /** With 'transfer' the leader itself asked for this election, so a live leader is no reason to refuse. */
  readonly cause: 'time-out' | 'transfer';
}

/** Promises to accept nothing of a lower ballot, and reports what was accepted so far. */
export interface Promised {
  readonly kind: 'promise';
  readonly round: Round;
  /** It echoes the request, which distinguishes answers to another page or to a request from before a crash. */
  readonly after: Index;
  /** The last ballot for which the sender holds everything that its phase 1 found. */
  readonly history: Round;
  /** The sender knows all up to here as decided, at whatever ballot its copies were accepted. */
  readonly decided: Index;
  /** The slots up to here are gone from the sender's log. */
  readonly base: Index;
  readonly baseRound: Round;
  /** Whether another page follows. */
  readonly more: boolean;
  /** The filled slots above `after` and `base`, each with the ballot at which it was accepted. */
  readonly entries: readonly Entry[];
}

export interface Accept {
  readonly kind: 'accept';
  readonly round: Round;
  /** Phase 1 found nothing above this index. */
  readonly recovered: Index;
  /** All slots up to here were sent before. */
  readonly previous: Index;
  readonly commit: Index;
  /** Rises with each heartbeat and each read barrier; never reused within a round. */
  readonly sequence: number;
  /** The entries follow `previous`, and each has this round as its ballot. */
  readonly entries: readonly Entry[];
}

export interface Accepted {
  readonly kind: 'accepted';
  readonly round: Round;
  /** The sender's durable history. It is this ballot once the sender holds all that its phase 1 found. */
  readonly history: Round;
  /** Up to here, each slot is durable at the sender: accepted at this ballot, or known to be decided. */
  readonly match: Index;
  /** Further such slots beyond a hole. */
  readonly beyond: readonly SlotRange[];
  readonly sequence: number;
}

/** Requests the slots that the sender lacks: those above `after`, up to and including `through`. */
export interface Learn {
  readonly kind: 'learn';
  readonly round: Round;
  readonly after: Index;
  readonly through: Index;
}

export type PaxosMessage = PreVote | Prepare | Promised | Accept | Accepted | Learn | SharedMessage;

type Kind = PaxosMessage['kind'];

/** The byte for each kind on the wire. These numbers must never change. */
const TAGS: { readonly [K in Kind]: number } = {
  'pre-vote': 1,
  'pre-vote-answer': 2,
  prepare: 3,
  promise: 4,
  accept: 5,
  accepted: 6,
  learn: 7,
  outdated: 8,
  'offer-snapshot': 9,
  'timeout-now': 10,
  read: 11,
  'read-answer': 12,
};
const KINDS: ReadonlyMap<number, Kind> = new Map(Object.entries(TAGS).map(([kind, tag]) => [tag, kind as Kind]));

/** Every slot takes at least its index, ballot, round, kind and length. */
const SLOT_BYTES_MIN = 29;
const RANGE_BYTES = 16;

export function encode(message: PaxosMessage, writer: ByteWriter): void {
  writer.u8(TAGS[message.kind]).u64(message.round);
  switch (message.kind) {
    case 'pre-vote':
      writer.u64(message.decided).u64(message.attempt);
      return;
    case 'prepare':
      writer.u64(message.after).bool(message.cause === 'transfer');
      return;
    case 'promise':
      writer
        .u64(message.after)
        .u64(message.history)
        .u64(message.decided)
        .u64(message.base)
        .u64(message.baseRound)
        .bool(message.more);
      return encodeSlots(message.entries, writer);
    case 'accept':
      writer.u64(message.recovered).u64(message.previous).u64(message.commit).u64(message.sequence);
      return encodeEntries(message.entries, writer);
    case 'accepted':
      writer.u64(message.history).u64(message.match).u64(message.sequence);
      return encodeRanges(message.beyond, writer);
    case 'learn':
      writer.u64(message.after).u64(message.through);
      return;
    default:
      return encodeShared(message, writer);
  }
}

export function decode(reader: ByteReader): PaxosMessage {
  const tag = reader.u8();
  const kind = KINDS.get(tag);
  if (kind === undefined) throw new MalformedBytesError(`no message has the tag ${tag}`);
  const round = readRound(reader);
  switch (kind) {
    case 'pre-vote':
      return { kind, round, decided: readIndex(reader), attempt: reader.u64() };
    case 'prepare':
      return { kind, round, after: readIndex(reader), cause: reader.bool() ? 'transfer' : 'time-out' };
    case 'promise':
      return decodePromise(round, reader);
    case 'accept':
      return decodeAccept(round, reader);
    case 'accepted':
      return decodeAccepted(round, reader);
    case 'learn':
      return { kind, round, after: readIndex(reader), through: readIndex(reader) };
    default:
      return decodeShared(kind, round, reader);
  }
}

function decodePromise(round: Round, reader: ByteReader): Promised {
  const after = readIndex(reader);
  const history = readRound(reader);
  const decided = readIndex(reader);
  const base = readIndex(reader);
  const baseRound = readRound(reader);
  const more = reader.bool();
  return { kind: 'promise', round, after, history, decided, base, baseRound, more, entries: decodeSlots(reader) };
}

function decodeAccept(round: Round, reader: ByteReader): Accept {
  const recovered = readIndex(reader);
  const previous = readIndex(reader);
  const commit = readIndex(reader);
  const sequence = reader.u64();
  const entries = decodeEntries(following(previous), reader, round);
  return { kind: 'accept', round, recovered, previous, commit, sequence, entries };
}

function decodeAccepted(round: Round, reader: ByteReader): Accepted {
  const history = readRound(reader);
  const match = readIndex(reader);
  const sequence = reader.u64();
  return { kind: 'accepted', round, history, match, sequence, beyond: decodeRanges(reader) };
}

function encodeSlots(slots: readonly Entry[], writer: ByteWriter): void {
  writer.u32(slots.length);
  for (const slot of slots) {
    writer.u64(slot.index).u64(slot.ballot ?? slot.round);
    encodeEntry(slot, writer);
  }
}

function decodeSlots(reader: ByteReader): readonly Entry[] {
  const slots: Entry[] = [];
  for (let left = readCount(SLOT_BYTES_MIN, reader); left > 0; left--) {
    const index = readIndex(reader);
    const ballot = readRound(reader);
    slots.push(decodeEntry(index, reader, ballot));
  }
  return slots;
}

function encodeRanges(ranges: readonly SlotRange[], writer: ByteWriter): void {
  writer.u32(ranges.length);
  for (const { first, last } of ranges) writer.u64(first).u64(last);
}

const NO_RANGES: readonly SlotRange[] = [];

function decodeRanges(reader: ByteReader): readonly SlotRange[] {
  const count = readCount(RANGE_BYTES, reader);
  if (count === 0) return NO_RANGES;
  const ranges: SlotRange[] = [];
  for (let left = count; left > 0; left--) ranges.push({ first: readIndex(reader), last: readIndex(reader) });
  return ranges;
}
