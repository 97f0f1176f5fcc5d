// One end of one relayed call. It carries messages in order and in pieces, within a window of credit, so that neither a large answer
// nor a slow client holds up the peer link. Nothing is ever sent twice: a part that is lost breaks the call.
//
// part: `u8 sender's side | u64 call | u32 sequence | u8 signal | payload`
import { type ByteReader, ByteWriter, concatBytes, copyOf, EMPTY_BYTES, type Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import { beginPart, endPart, PartKind } from '../../peers/frames.js';
import type { PeerLinks } from '../../peers/peer-links.js';

const PIECE_BYTES = 128 * 1024;
const WINDOW_BYTES = 1024 * 1024;
/** A message costs this much credit beside its bytes, which bounds a flood of small ones. */
const MESSAGE_OVERHEAD_BYTES = 64;
/** Calls wait while this much is unsent on the link, because the acknowledgements of all groups would queue behind them. */
const LINK_BEHIND_MAX = 2 * 1024 * 1024;
const PING_AFTER: Millis = 1000;

/** The numbers of both lists are part of the wire format. */
export const Side = { caller: 0, server: 1 } as const;
export const Signal = {
  open: 1,
  /** A message goes on in the next part. */
  piece: 2,
  message: 3,
  /** The client sends no more requests. */
  halfClose: 4,
  /** The call has ended with this status. */
  end: 5,
  /** A stream is open, so its requests may be sent. */
  accepted: 6,
  /** The call was certainly not submitted, so another member may be asked. */
  refused: 7,
  cancel: 8,
  credit: 9,
  ping: 10,
} as const;

export interface ChannelHost {
  readonly links: Pick<PeerLinks, 'writer' | 'unsentTo'>;
  ownTime(): Millis;
  /** Asks for a turn, at whose end the parts leave. */
  wake(): void;
  /** The channel waits for its link, and wants `pump` to be called soon. */
  blocked(channel: Channel): void;
  forget(channel: Channel): void;
  /** Reports by how much the channel's queue has grown or shrunk. */
  queued(bytes: number): void;
}

export interface ChannelHandlers {
  /** Gets every signal but pieces, credit and pings. A message is whole. It may keep a whole frame in memory. */
  onSignal(signal: number, payload: Uint8Array): void;
  /** Everything that was queued has been sent. */
  onDrain(): void;
  /** The link was lost, a part is missing, or the peer is silent. Nothing follows. */
  onBroken(): void;
}

interface Queued {
  readonly signal: number;
  readonly payload: Uint8Array;
}

export class Channel {
  readonly peer: NodeId;
  readonly side: number;
  readonly id: number;
  readonly #host: ChannelHost;
  readonly #handlers: ChannelHandlers;
  #queue: Queued[] = [];
  #queuedBytes = 0;
  #credit = WINDOW_BYTES;
  /** The credit that the peer has yet to get back. */
  #owed = 0;
  #paused = false;
  readonly #pieces: Uint8Array[] = [];
  #sent = 0;
  #received = 0;
  #sentAt: Millis;
  #heardAt: Millis;
  #phase: 'open' | 'finishing' | 'closed' = 'open';

  constructor(host: ChannelHost, address: Pick<Channel, 'peer' | 'side' | 'id'>, handlers: ChannelHandlers) {
    this.peer = address.peer;
    this.side = address.side;
    this.id = address.id;
    this.#host = host;
    this.#handlers = handlers;
    this.#sentAt = host.ownTime();
    this.#heardAt = this.#sentAt;
  }

  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** The payload must not change afterwards. */
  send(signal: number, payload: Uint8Array = EMPTY_BYTES): void {
    if (this.#phase !== 'open') return;
    if (this.#queue.length === 0 && this.#trySend(signal, payload)) return;
    if (this.#queue.length === 0) this.#host.blocked(this);
    this.#queue.push({ signal, payload });
    this.#count(costOf(payload));
  }

  sendMessage(parts: readonly Uint8Array[]): void {
    let last = EMPTY_BYTES;
    for (const part of parts) {
      for (let at = 0; at < part.length; at += PIECE_BYTES) {
        if (last.length > 0) this.send(Signal.piece, last);
        last = part.length <= PIECE_BYTES ? part : part.subarray(at, at + PIECE_BYTES);
      }
    }
    this.send(Signal.message, last);
  }

  /** Closes once the queue has been sent. */
  finish(): void {
    if (this.#queue.length === 0) this.close();
    else if (this.#phase === 'open') this.#phase = 'finishing';
  }

  /** Tells the peer, if that is possible, and closes at once. */
  cancel(): void {
    if (this.#phase !== 'closed') this.#write(Signal.cancel, EMPTY_BYTES);
    this.close();
  }

  close(): void {
    this.#phase = 'closed';
    this.#queue = [];
    this.#count(-this.#queuedBytes);
    this.#host.forget(this);
  }

  break(): void {
    const wasOpen = this.#phase === 'open';
    this.cancel();
    if (wasOpen) this.#handlers.onBroken();
  }

  /** The receiver of the messages is full, so the peer gets no more credit until `resume`. */
  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    this.#repay();
  }

  pump(): void {
    if (this.#queue.length === 0) return;
    let count = 0;
    for (const { signal, payload } of this.#queue) {
      if (!this.#trySend(signal, payload)) break;
      this.#count(-costOf(payload));
      count++;
    }
    if (count > 0) this.#queue = this.#queue.slice(count);
    if (this.#queue.length > 0) {
      if (this.#credit > 0) this.#host.blocked(this);
    } else if (this.#phase === 'finishing') this.close();
    else this.#handlers.onDrain();
  }

  /** @param reader stands behind the id of the call */
  onPart(reader: ByteReader): void {
    if (reader.u32() !== ++this.#received) return this.break();
    this.#heardAt = this.#host.ownTime();
    const signal = reader.u8();
    if (signal === Signal.ping) return;
    if (signal === Signal.cancel) return this.break();
    if (signal === Signal.credit) {
      this.#credit += reader.u32();
      return this.pump();
    }
    const payload = reader.rawView(reader.remaining);
    this.#owed += costOf(payload);
    if (signal === Signal.piece) this.#pieces.push(copyOf(payload));
    else if (this.#phase === 'open') this.#handlers.onSignal(signal, this.#joined(payload));
    this.#repay();
  }

  /** A quiet call is kept alive by pings, so that one whose last part was lost ends too. */
  tick(own: Millis, silentMax: Millis): void {
    if (own - this.#heardAt >= silentMax) return this.break();
    this.#repay();
    // A ping must not overtake the part that opens the call.
    if (own - this.#sentAt >= PING_AFTER && (this.#sent > 0 || this.side === Side.server)) this.#write(Signal.ping, EMPTY_BYTES);
  }

  #count(bytes: number): void {
    this.#queuedBytes += bytes;
    this.#host.queued(bytes);
  }

  #joined(last: Uint8Array): Uint8Array {
    return this.#pieces.length === 0 ? last : concatBytes([...this.#pieces.splice(0), last]);
  }

  #repay(): void {
    if (this.#paused || this.#phase === 'closed' || this.#owed < WINDOW_BYTES / 4) return;
    if (this.#write(Signal.credit, new ByteWriter().u32(this.#owed).view())) this.#owed = 0;
  }

  #trySend(signal: number, payload: Uint8Array): boolean {
    if (this.#credit <= 0 || this.#host.links.unsentTo(this.peer) > LINK_BEHIND_MAX || !this.#write(signal, payload))
      return false;
    this.#credit -= costOf(payload);
    return true;
  }

  #write(signal: number, payload: Uint8Array): boolean {
    const writer = this.#host.links.writer(this.peer);
    if (writer === undefined) return false;
    // A call is relayed only if a table exists, which proves that every member reads this part.
    const lengthAt = beginPart(writer, PartKind.relay);
    writer
      .u8(this.side)
      .u64(this.id)
      .u32(++this.#sent)
      .u8(signal)
      .raw(payload);
    endPart(writer, lengthAt);
    this.#sentAt = this.#host.ownTime();
    this.#host.wake();
    return true;
  }
}

const costOf = ({ length }: Uint8Array): number => length + MESSAGE_OVERHEAD_BYTES;
