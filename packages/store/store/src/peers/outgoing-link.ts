// The session on which this member sends to one peer. It is dialled for ever, with back-off, and greeted anew each time.
// Everything for the peer is gathered during a turn and leaves as one numbered frame at its end.
//
// A session whose receipts stay away may hang in TCP's retransmission back-off, so the peer is dialled anew beside it. Whichever
// answers first wins: a receipt keeps the old session and nothing is lost; a proven challenge ends it. Frames never travel on two
// sessions at once, and none is sent again.
import type { ByteWriter, Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import { Dialer, type Runtime, type Session, type SessionHandlers, type Timer } from '@reknit/runtime';
import type { Addressee } from './duplicates.js';
import { FrameWriter } from './frame-writer.js';
import { PEER_PROTOCOL_VERSION } from './frames.js';
import {
  decodeHandshake,
  encodeHandshake,
  type HandshakeFrame,
  type HelloKind,
  type Introduction,
  isProvenBy,
  NONCE_BYTES,
  prove,
  type RefusalReason,
} from './handshake.js';
import { RECEIPT_EVERY } from './incoming-link.js';
import type { PeerDirectory } from './peer-directory.js';

/** Without a receipt for this long the peer is dialled anew. TCP mends a shorter cut as quickly by itself. */
const SILENT_AFTER: Millis = 2 * RECEIPT_EVERY;
/** After this long without a receipt, another process may act as the peer, which may have moved without this member's knowledge. */
const GONE_AFTER: Millis = 10_000;
/** A peer that wakes from a stall answers on both sessions at once. The old one, which loses nothing, may be this much later. */
const HEAD_START: Millis = 50;
/** A turn's parts are split over frames of about this size: far below what the network refuses. */
const FRAME_BYTES_TARGET = 8 * 1024 * 1024;
/** Output for a peer that does not read is dropped above this; every protocol above bears lost messages. */
const BUFFERED_BYTES_MAX = 64 * 1024 * 1024;

/** These refusals can end a member. */
const MAY_END: ReadonlySet<RefusalReason> = new Set<RefusalReason>(['incarnation', 'removed', 'not-me', 'older']);

export interface OutgoingHandlers {
  /** The default is 'hello'. */
  readonly greeting?: HelloKind;
  onOpen(): void;
  onClose(): void;
  /** This is called once for each new cause, not for each attempt. */
  onRefused(reason: RefusalReason, detail: string): void;
}

interface Greeting {
  readonly session: Session;
  readonly hello: Introduction;
  challenged: boolean;
  /** The acceptor's, from its challenge. */
  bootId: string;
  /** Holds the proof back during the old session's head start. */
  headStart?: Timer;
}

interface Established {
  readonly session: Session;
  readonly bootId: string;
  receipts: number;
  frameSequence: number;
  /** The member's own time when the first frame after the last receipt was sent. */
  unconfirmedSince: Millis | undefined;
}

export class OutgoingLink {
  readonly peer: NodeId;
  sentBytes = 0;
  readonly #dialer: Dialer;
  readonly #runtime: Runtime;
  readonly #directory: PeerDirectory;
  readonly #handlers: OutgoingHandlers;
  readonly #writer = new FrameWriter(4096);
  #established: Established | undefined;
  /** The length of the parts that wait for the next part, or for `release`. */
  #held = 0;
  #lastTick: Millis = 0;
  #lastRefusal = '';

  constructor(peer: NodeId, address: string, runtime: Runtime, directory: PeerDirectory, handlers: OutgoingHandlers) {
    this.peer = peer;
    this.#dialer = new Dialer(runtime, address, (session) => this.#greet(session));
    this.#runtime = runtime;
    this.#directory = directory;
    this.#handlers = handlers;
  }

  get open(): boolean {
    return this.#established !== undefined;
  }

  get address(): string {
    return this.#dialer.address;
  }

  /** It is undefined without a session, and if nothing shows that its process still runs. */
  get addressee(): Addressee | undefined {
    if (this.#established === undefined) return undefined;
    const { bootId, receipts, unconfirmedSince = this.#lastTick } = this.#established;
    return this.#lastTick - unconfirmedSince < GONE_AFTER ? { bootId, receipts } : undefined;
  }

  /** Changes the address for future dials. An open session stays. */
  moveTo(address: string): void {
    this.#dialer.address = address;
  }

  dial(): void {
    this.#dialer.dial();
  }

  /** The peer has just dialled us, so it is there: do not wait for the next attempt. */
  hasten(): void {
    this.#dialer.hasten();
  }

  tick(own: Millis): void {
    this.#lastTick = own;
    const since = this.#established?.unconfirmedSince;
    if (since !== undefined && own - since >= SILENT_AFTER && !this.#dialer.dialling) this.#dialer.dial();
  }

  /** The bytes that the peer has yet to take, including this turn's parts. */
  get unsentBytes(): number {
    return this.#established === undefined ? 0 : this.#established.session.bufferedBytes + this.#writer.length;
  }

  /** Returns the writer for this turn's parts, or undefined if nothing can be sent now. */
  writer(): ByteWriter | undefined {
    const established = this.#established;
    if (established === undefined) return undefined;
    established.unconfirmedSince ??= this.#lastTick;
    if (established.session.bufferedBytes > BUFFERED_BYTES_MAX) return undefined;
    if (this.#writer.length > FRAME_BYTES_TARGET) this.flush();
    if (this.#writer.length === 0) this.#writer.u32(++established.frameSequence);
    return this.#writer;
  }

  get holds(): boolean {
    return this.#held > 0;
  }

  hold(): void {
    this.#held = this.#writer.length;
  }

  release(): void {
    this.#held = 0;
    this.flush();
  }

  flush(): void {
    if (this.#writer.length === this.#held) return;
    this.#held = 0;
    this.sentBytes += this.#writer.length;
    const frame = this.#writer.take();
    this.#established?.session.send(frame, 'flush');
    this.#established?.session.flush();
  }

  close(): void {
    if (this.#held > 0) this.release();
    this.#dialer.stop();
    this.#established?.session.close();
    this.#established = undefined;
  }

  #greet(session: Session): SessionHandlers {
    const nonce = this.#runtime.random.bytes(NONCE_BYTES);
    const { clusterId, self, incarnation, bootId } = this.#directory;
    const hello: Introduction = { clusterId, from: self, to: this.peer, incarnation, bootId, nonce };
    const greeting: Greeting = { session, hello, challenged: false, bootId: '' };
    const kind = this.#handlers.greeting ?? 'hello';
    return {
      onOpen: () => session.send([encodeHandshake({ kind, version: PEER_PROTOCOL_VERSION, introduction: hello })]),
      onFrame: (frame) => {
        if (this.#established?.session === session) this.#onReceipt(this.#established);
        else this.#onGreetingFrame(greeting, frame);
      },
      onClose: () => {
        greeting.headStart?.cancel();
        if (this.#established?.session !== session) return;
        if (!this.#dialer.dialling) this.#dialer.dialAfterPause();
        this.#endEstablished();
      },
    };
  }

  #onReceipt(established: Established): void {
    established.unconfirmedSince = undefined;
    established.receipts++;
    this.#dialer.stop();
  }

  #onGreetingFrame(greeting: Greeting, bytes: Uint8Array): void {
    const { session, bootId } = greeting;
    const frame = tryDecode(bytes);
    switch (frame?.kind) {
      case 'challenge':
        if (!greeting.challenged) this.#onChallenge(greeting, frame.introduction, frame.proof);
        return;
      case 'welcome':
        if (!greeting.challenged || this.open) break;
        if (frame.level < this.#directory.levelForPeers())
          return this.#refuse(greeting, 'older', `${this.#dialer.address} runs an older version of Reknit`);
        this.#dialer.keep(session);
        this.#established = { session, bootId, receipts: 0, frameSequence: 0, unconfirmedSince: undefined };
        this.#lastRefusal = '';
        this.#handlers.onOpen();
        return;
      case 'refused':
        // These may end a member, so they count only from a peer that has proved itself.
        if (MAY_END.has(frame.reason) && !greeting.challenged) break;
        this.#dialer.slowDown();
        if (frame.reason === 'unknown-member' && greeting.challenged) this.#tellNews(session);
        else session.close();
        this.#report(frame.reason, frame.detail);
        return;
      case 'receipt':
      case 'news':
      case 'hello':
      case 'copy-hello':
      case 'proof':
      case 'admitted':
      case 'report':
      case 'objection':
      case undefined:
        break;
    }
    session.close();
  }

  #onChallenge(greeting: Greeting, challenge: Introduction, theirs: Uint8Array): void {
    const { secret } = this.#directory;
    const isProven = isProvenBy(theirs, secret, 'acceptor', greeting.hello, challenge);
    if (!isProven || challenge.clusterId !== this.#directory.clusterId)
      return this.#refuse(greeting, 'secret', `${this.#dialer.address} does not prove that it knows the cluster secret`);
    if (challenge.from !== this.peer)
      return this.#refuse(greeting, 'not-me', `${this.#dialer.address} is member ${challenge.from} now, not ${this.peer}`);
    const proof = prove(secret, 'dialer', greeting.hello, challenge);
    const objection = this.#directory.objection(this.peer, challenge.incarnation);
    if (objection !== undefined) {
      greeting.session.send([encodeHandshake({ kind: 'objection', ...objection, proof })]);
      return this.#refuse(greeting, objection.reason, objection.detail);
    }
    // The peer replaces its session by whichever brings a proof, so only one may.
    this.#dialer.closeOthers(greeting.session);
    greeting.challenged = true;
    greeting.bootId = challenge.bootId;
    const replace = (): void => {
      if (!this.#dialer.dialling) return;
      this.#endEstablished();
      greeting.session.send([encodeHandshake({ kind: 'proof', proof, level: this.#directory.level })]);
    };
    if (this.#established === undefined) replace();
    else greeting.headStart = this.#runtime.clock.after(HEAD_START, replace);
  }

  #refuse({ session }: Greeting, reason: RefusalReason, detail: string): void {
    this.#dialer.slowDown();
    session.close();
    this.#report(reason, detail);
  }

  /** The acceptor ends the session once it has read it. */
  #tellNews(session: Session): void {
    const news = this.#directory.news();
    if (news === undefined) session.close();
    else session.send([encodeHandshake({ kind: 'news', ...news })]);
  }

  #report(reason: RefusalReason, detail: string): void {
    const refusal = `${reason} ${detail}`;
    if (refusal === this.#lastRefusal) return;
    this.#lastRefusal = refusal;
    this.#handlers.onRefused(reason, detail);
  }

  #endEstablished(): void {
    if (this.#established === undefined) return;
    this.#established.session.close();
    this.#established = undefined;
    this.#writer.reset();
    this.#held = 0;
    this.#handlers.onClose();
  }
}

function tryDecode(bytes: Uint8Array): HandshakeFrame | undefined {
  try {
    return decodeHandshake(bytes);
  } catch {
    return undefined;
  }
}
