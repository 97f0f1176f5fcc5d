// Moving a whole state from one member to another: the receiver asks, the sender streams pieces of a flushed, consistent
// state, a window of them unacknowledged at a time; the receiver loads them into a new generation beside the current one.
// Nothing of the old state is lost before the new one is verified and durable.
//
// A piece is acknowledged when it arrives, unless too many wait for the disk: what is under way stays bounded where the disk is slower
// than the network. While the disk works, the receiver repeats its acknowledgement, so the sender knows that its log is still needed.
//
// Each side pauses after each piece, for as long as its limits say (copy-pace.ts): the sender before it reads the next one, and the
// receiver before it acknowledges. Pieces travel on a session of their own, and requests and acknowledgements on the main link.
//
// A transfer outlives its link: whatever the receiver misses it asks for again, and the sender still holds what is not
// acknowledged. A sender that no longer knows of the transfer begins another under the same number, at piece 0.

import { assert, type ByteReader, type ByteWriter, EMPTY_BYTES, type Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import { type AppliedPosition, CorruptRecordError, type KeySpace, type SnapshotSink, type SnapshotSource } from '@reknit/mvcc';
import { PartKind } from '../peers/frames.js';
import type { CopyLimit } from './copy-pace.js';
import { KeptLog, LOG_KEPT_FOR } from './kept-log.js';
import { unlessDamaged } from './state-damage.js';

/** A piece is large enough to amortise a frame, and small enough to be handled between two requests. */
const PIECE_BYTES = 256 * 1024;
/** Each piece wakes four threads. So on a link that has proved fast, a piece holds what travels in this time, up to this size. */
const LARGE_PIECE = { time: 32, bytes: 4 * PIECE_BYTES, after: 8 } as const;
/** Four pieces in flight cover the round trip of a local network, and keep a transfer at one megabyte on a slow link. */
const WINDOW = 4;
/** This many acknowledged pieces of the usual size may wait for the disk, so that neither the link nor the disk waits for the other. */
const UNWRITTEN_MAX = 32;
/** A disk that completes no write for this long no longer holds the sender's snapshot and log. */
const DISK_AWAITED_FOR: Millis = 120_000;
/** A receiver asks again after this time, or after twice the time that the last piece took. Asking makes the sender repeat its window. */
const ASK_AGAIN_AFTER: Millis = 1000;
/** A receiver gives up after this long without a piece. That is enough to redial, and soon enough to try another sender. */
const STALLED_AFTER: Millis = 5000;

interface Piece {
  readonly number: number;
  /** A piece without bytes marks the end. */
  readonly bytes: Uint8Array | undefined;
  /** Its repetition may still wait in a socket when it is acknowledged. */
  isRepeated: boolean;
}

interface Sending {
  readonly to: NodeId;
  readonly transfer: number;
  readonly source: SnapshotSource;
  readonly channel: PieceChannel;
  /** A piece is being read, or the pause after it has not ended. */
  busy: boolean;
  next: number;
  /** These are in order, and at most WINDOW. */
  unacknowledged: Piece[];
  finished: boolean;
  sentBytes: number;
  readonly beganAt: Millis;
  progressAt: Millis;
}

interface Receiving {
  readonly from: NodeId;
  /** The offered index. An older state would take the replica back to where its log cannot continue. */
  readonly least: number;
  readonly transfer: number;
  sink: SnapshotSink | undefined;
  position: AppliedPosition | undefined;
  /** The sender's round in the position's epoch. */
  heard: number;
  expected: number;
  /** These count pieces from the first on: those given to the sink, written by it, paused for, and acknowledged. */
  added: number;
  paced: number;
  written: number;
  acknowledged: number;
  /** The count of written pieces at the last tick, and since when the disk has been awaited without a change of it. */
  disk: { readonly written: number; readonly since: Millis };
  remindedAt: Millis;
  finishing: boolean;
  progressAt: Millis;
  askedAt: Millis;
  askAgainAfter: Millis;
}

export interface SnapshotCallbacks {
  /** Returns this member's round, or 0 if it is in another epoch. */
  roundIn(epoch: number): number;
  /** A peer wants the state, so it should be flushed soon. */
  flushSoon(): void;
  /** Returns how far a peer's log reaches, if this member leads. */
  readonly matched: (peer: NodeId) => number | undefined;
  /** This member's state cannot be sent. The receiver gives up after a while and turns to another member. */
  damaged(damage: string): void;
  /** Asks for the pieces from this one on. The request is lost if the peer cannot be reached now. */
  request(to: NodeId, transfer: number, piece: number): void;
  /** @param onOpen called whenever the channel gets a new session. Pieces that were sent before may be lost. */
  connect(to: NodeId, onOpen: () => void): PieceChannel;
  /** Calls `then` in a later turn, once the member's pace and this rate allow more bytes. */
  pause(bytes: number, rate: CopyLimit | undefined, then: () => void): void;
  /** Reading has failed for another reason than damage. The receiver asks again. */
  unreadable(cause: string): void;
  acknowledge(to: NodeId, transfer: number, piece: number): void;
  /** Durably notes that a state ahead of the log is about to become current; called before it does. */
  beforeInstall(position: AppliedPosition): void;
  /** @param heard the sender's round, from its `roundIn` */
  installed(position: AppliedPosition, heard: number): void;
  /** @param isUsual the sender has not flushed what it offered yet, and soon will */
  failed(cause: string, isUsual?: boolean): void;
  /** A peer has acknowledged the last piece. */
  sent?(took: Millis): void;
}

export interface PieceChannel {
  send(write: (writer: ByteWriter) => void): void;
  close(): void;
}

export const isTransfer = (kind: number): boolean =>
  kind === PartKind.snapshotRequest || kind === PartKind.snapshotPiece || kind === PartKind.snapshotAck;

export class Snapshots {
  readonly #space: KeySpace;
  readonly #callbacks: SnapshotCallbacks;
  readonly #sending = new Map<NodeId, Sending>();
  readonly #kept = new KeptLog();
  #receiving: Receiving | undefined;
  #nextTransfer = 1;
  #couldNotStore = false;
  /** Snapshots for this peer keep to the rate. */
  limit: { readonly peer: NodeId; readonly rate: CopyLimit } | undefined;

  constructor(space: KeySpace, callbacks: SnapshotCallbacks) {
    this.#space = space;
    this.#callbacks = callbacks;
  }

  /** No snapshot travels, and no log is kept for one, so a tick has nothing to do. */
  get isIdle(): boolean {
    return this.#sending.size === 0 && this.#receiving === undefined && this.keptFrom === Number.POSITIVE_INFINITY;
  }

  /** Recent receivers of a snapshot need the entries above this index. */
  get keptFrom(): number {
    return this.#kept.from;
  }

  /** The last snapshot that arrived whole could not be installed, which a full disk causes. */
  get couldNotStore(): boolean {
    return this.#couldNotStore;
  }

  /** The loaded state is about to become current. Until that has succeeded or failed, anything applied would be lost. */
  get replacing(): boolean {
    return this.#receiving?.finishing === true;
  }

  /** Returns the approximate share, from 0 to 1, of the snapshot on its way to this peer that has been sent. */
  sentShare(peer: NodeId): number {
    const sending = this.#sending.get(peer);
    return sending === undefined ? 0 : Math.min(1, sending.sentBytes / Math.max(1, sending.source.bytes));
  }

  /** @param least the offered index */
  fetch(from: NodeId, least: number, now: Millis): void {
    if (this.#receiving !== undefined) return;
    const transfer = this.#nextTransfer++;
    this.#receiving = {
      from,
      least,
      transfer,
      sink: undefined,
      position: undefined,
      heard: 0,
      expected: 0,
      added: 0,
      paced: 0,
      written: 0,
      acknowledged: 0,
      disk: { written: 0, since: now },
      remindedAt: now,
      finishing: false,
      progressAt: now,
      askedAt: now,
      askAgainAfter: ASK_AGAIN_AFTER,
    };
    this.#callbacks.request(from, transfer, 0);
  }

  /** @param kind a kind for which `isTransfer` holds */
  onPart(from: NodeId, kind: number, reader: ByteReader, now: Millis): void {
    if (kind === PartKind.snapshotRequest) this.onRequest(from, reader.u32(), reader.u32(), now);
    else if (kind === PartKind.snapshotPiece) this.onPiece(from, reader, now);
    else this.onAcknowledged(from, reader.u32(), reader.u32(), now);
  }

  onRequest(from: NodeId, transfer: number, piece: number, now: Millis): void {
    const known = this.#sending.get(from);
    if (known?.transfer === transfer && piece >= known.next - known.unacknowledged.length) return this.#resume(known, piece, now);
    this.#stopSending(from);
    // The snapshot shows the last flush. If the offer was newer, the receiver will ask again.
    if (this.#space.flushed.index < this.#space.applied.index) this.#callbacks.flushSoon();
    const source = unlessDamaged(() => this.#space.snapshot(), this.#callbacks.damaged);
    if (source === undefined) return;
    const sending: Sending = {
      to: from,
      transfer,
      source,
      channel: this.#callbacks.connect(from, () => this.#repeat(sending)),
      busy: false,
      next: 0,
      unacknowledged: [],
      finished: false,
      sentBytes: 0,
      beganAt: now,
      progressAt: now,
    };
    this.#sending.set(from, sending);
    this.#keep(sending);
    this.#pump(sending);
  }

  onAcknowledged(from: NodeId, transfer: number, piece: number, now: Millis): void {
    const sending = this.#sending.get(from);
    if (sending === undefined || sending.transfer !== transfer) return;
    this.#acknowledged(sending, piece + 1, now);
    if (!sending.finished || sending.unacknowledged.length > 0) return this.#pump(sending);
    this.#stopSending(from);
    this.#callbacks.sent?.(now - sending.beganAt);
  }

  onPiece(from: NodeId, reader: ByteReader, now: Millis): void {
    const transfer = reader.u32();
    const number = reader.u32();
    const receiving = this.#receiving;
    if (receiving === undefined || receiving.from !== from || receiving.transfer !== transfer || receiving.finishing) return;
    const begins = number === 0;
    // The piece is asked for again after a while.
    if (begins && !this.#space.mayInstall) return;
    if (begins && receiving.expected > 0) this.#forget(receiving);
    // No sender repeats a piece from before its window. Such a piece is of a new snapshot, whose first piece was lost.
    if (number > receiving.expected || number < receiving.expected - WINDOW) return;
    // A repeated piece counts too, because on a slow link the next new one waits behind it.
    receiving.askAgainAfter = Math.max(ASK_AGAIN_AFTER, 2 * (now - receiving.progressAt));
    receiving.progressAt = now;
    receiving.askedAt = now;
    if (number < receiving.expected) return this.#acknowledgeAgain(receiving);
    receiving.expected++;
    receiving.remindedAt = now;
    if (begins && !this.#begin(receiving, reader)) return;
    const last = reader.bool();
    const bytes = reader.bytesView();
    assert(receiving.sink !== undefined, 'the first piece opens the sink');
    if (last) return this.#finish(receiving);
    const { sink } = receiving;
    receiving.added++;
    const count = (step: 'written' | 'paced'): void => {
      if (this.#receiving !== receiving || receiving.sink !== sink) return;
      receiving[step]++;
      this.#acknowledge(receiving, Math.ceil(UNWRITTEN_MAX / Math.max(1, Math.floor(bytes.length / PIECE_BYTES))));
    };
    sink.add(bytes, () => count('written'));
    this.#callbacks.pause(bytes.length, undefined, () => count('paced'));
  }

  /** Asks again for what may be lost, and gives up what no longer moves. */
  tick(now: Millis): void {
    for (const { to, progressAt } of this.#sending.values()) if (now - progressAt > LOG_KEPT_FOR) this.#stopSending(to);
    this.#kept.tick(now, this.#space.applied.index, this.#callbacks.matched);
    const receiving = this.#receiving;
    if (receiving === undefined) return;
    this.#remind(receiving, now);
    if (receiving.finishing) return;
    if (receiving.written < receiving.added) {
      // The sender waits for this disk, not the other way round.
      receiving.progressAt = now;
      receiving.askedAt = now;
    }
    if (now - receiving.progressAt > STALLED_AFTER) this.#giveUp('no piece arrived in time');
    else if (now - receiving.askedAt > receiving.askAgainAfter) this.#askAgain(receiving, now);
  }

  /** Pieces that were in flight on the old link are lost. */
  onPeerUp(peer: NodeId, now: Millis): void {
    const receiving = this.#receiving;
    if (receiving?.from === peer && !receiving.finishing) this.#askAgain(receiving, now);
  }

  close(): void {
    for (const peer of [...this.#sending.keys()]) this.#stopSending(peer);
    this.#stopReceiving();
  }

  #pump(sending: Sending): void {
    if (sending.busy || sending.finished || sending.unacknowledged.length >= WINDOW) return;
    sending.busy = true;
    sending.source.read(pieceBytesOf(sending), (read) =>
      read instanceof Error ? this.#onUnreadable(sending, read) : this.#onRead(sending, read),
    );
  }

  #onRead(sending: Sending, bytes: Uint8Array | undefined): void {
    const piece = { number: sending.next++, bytes, isRepeated: false };
    sending.finished = bytes === undefined;
    sending.sentBytes += bytes?.length ?? 0;
    sending.unacknowledged.push(piece);
    this.#send(sending, piece);
    if (bytes === undefined) return;
    this.#callbacks.pause(bytes.length, this.limit?.peer === sending.to ? this.limit.rate : undefined, () => {
      sending.busy = false;
      if (this.#sending.get(sending.to) === sending) this.#pump(sending);
    });
  }

  #onUnreadable({ to }: Sending, error: Error): void {
    this.#stopSending(to);
    if (error instanceof CorruptRecordError) this.#callbacks.damaged(error.message);
    else this.#callbacks.unreadable(error.message);
  }

  #repeat(sending: Sending): void {
    for (const lost of sending.unacknowledged) {
      lost.isRepeated = true;
      this.#send(sending, lost);
    }
  }

  #send({ channel, transfer, source }: Sending, { number, bytes }: Piece): void {
    channel.send((writer) => {
      writer.u32(transfer).u32(number);
      if (number === 0) writePosition(writer, source.position).u64(this.#callbacks.roundIn(source.position.epoch));
      writer.bool(bytes === undefined).bytes(bytes ?? EMPTY_BYTES);
    });
  }

  /** A request for a piece acknowledges all earlier ones. */
  #resume(sending: Sending, piece: number, now: Millis): void {
    this.#acknowledged(sending, piece, now);
    this.#repeat(sending);
    this.#pump(sending);
  }

  #acknowledged(sending: Sending, next: number, now: Millis): void {
    for (const { number, bytes, isRepeated } of sending.unacknowledged)
      if (number < next && bytes !== undefined && !isRepeated) sending.source.recycle?.(bytes);
    sending.unacknowledged = sending.unacknowledged.filter(({ number }) => number >= next);
    sending.progressAt = now;
    this.#keep(sending);
  }

  #acknowledge(receiving: Receiving, unwrittenMax: number): void {
    const count = Math.min(receiving.paced, receiving.written + unwrittenMax);
    if (count <= receiving.acknowledged) return;
    receiving.acknowledged = count;
    this.#callbacks.acknowledge(receiving.from, receiving.transfer, count - 1);
  }

  /** A large index may take longer to sort and write than the sender would wait in silence. */
  #remind(receiving: Receiving, now: Millis): void {
    const { written } = receiving;
    const waitsForDisk = receiving.finishing || written < receiving.added;
    if (!waitsForDisk || written !== receiving.disk.written) receiving.disk = { written, since: now };
    if (!waitsForDisk || now - receiving.disk.since > DISK_AWAITED_FOR || now - receiving.remindedAt < ASK_AGAIN_AFTER) return;
    receiving.remindedAt = now;
    this.#acknowledgeAgain(receiving);
  }

  /** This keeps the sender from giving up. */
  #acknowledgeAgain({ from, transfer, acknowledged }: Receiving): void {
    if (acknowledged > 0) this.#callbacks.acknowledge(from, transfer, acknowledged - 1);
  }

  #askAgain(receiving: Receiving, now: Millis): void {
    receiving.askedAt = now;
    this.#callbacks.request(receiving.from, receiving.transfer, receiving.expected);
  }

  /** The sender begins anew. */
  #forget(receiving: Receiving): void {
    const { sink } = receiving;
    Object.assign(receiving, {
      sink: undefined,
      position: undefined,
      expected: 0,
      added: 0,
      paced: 0,
      written: 0,
      acknowledged: 0,
    });
    sink?.abort();
  }

  #keep({ to, source, progressAt }: Sending): void {
    this.#kept.keep(to, source.position.index, progressAt);
  }

  #stopSending(peer: NodeId): void {
    const sending = this.#sending.get(peer);
    sending?.source.close();
    sending?.channel.close();
    this.#sending.delete(peer);
  }

  /** Gives up, and returns false, for a snapshot that would take this state backwards, whatever the sender believes. */
  #begin(receiving: Receiving, reader: ByteReader): boolean {
    const position = readPosition(reader);
    const heard = reader.u64();
    const { branch, index } = this.#space.applied;
    const isOwn = position.branch === branch;
    if (!isOwn || position.index <= index || position.index < receiving.least) {
      this.#giveUp(isOwn ? 'the sender has not flushed a newer state yet' : 'it is of another history', isOwn);
      return false;
    }
    receiving.position = position;
    receiving.heard = heard;
    receiving.sink = this.#space.beginInstall(position);
    return true;
  }

  #finish(receiving: Receiving): void {
    const { sink, position, from, transfer, expected } = receiving;
    assert(sink !== undefined && position !== undefined, 'a finished transfer has a position');
    const acknowledge = (): void => this.#callbacks.acknowledge(from, transfer, expected - 1);
    // Decided entries may have come another way meanwhile.
    if (position.index <= this.#space.applied.index) {
      acknowledge();
      return this.#giveUp('the local state has advanced meanwhile');
    }
    receiving.finishing = true;
    this.#callbacks.beforeInstall(position);
    sink.finish((error) => {
      if (this.#receiving !== receiving) return;
      acknowledge();
      this.#receiving = undefined;
      this.#couldNotStore = error !== undefined;
      if (error === undefined) this.#callbacks.installed(position, receiving.heard);
      else this.#callbacks.failed(error.message);
    });
  }

  #giveUp(cause: string, isUsual = false): void {
    this.#stopReceiving();
    this.#callbacks.failed(cause, isUsual);
  }

  #stopReceiving(): void {
    const sink = this.#receiving?.sink;
    this.#receiving = undefined;
    sink?.abort();
  }
}

function pieceBytesOf({ next, sentBytes, beganAt, progressAt }: Sending): number {
  if (next < LARGE_PIECE.after) return PIECE_BYTES;
  const fitting = Math.min(LARGE_PIECE.bytes, (sentBytes * LARGE_PIECE.time) / Math.max(1, progressAt - beganAt));
  return PIECE_BYTES * Math.max(1, Math.round(fitting / PIECE_BYTES));
}

function writePosition(writer: ByteWriter, position: AppliedPosition): ByteWriter {
  return writer.string(position.branch).u32(position.epoch).u64(position.index).u64(position.round);
}

function readPosition(reader: ByteReader): AppliedPosition {
  return { branch: reader.string(), epoch: reader.u32(), index: reader.u64(), round: reader.u64() };
}
