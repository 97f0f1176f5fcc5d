// All sessions of a member with its peers. A link to a peer is up while both directions are: each side sends on the session
// that it dialled. Either one ending is reported as the peer's loss at once, because the kernel closes the sockets of a
// process that dies; it is a hint, and what follows from it is the protocol's to decide. A session that is replaced counts as
// a loss too, so that between `onUp` and `onLost` frames arrive in order and without gaps.

import { assert, ByteReader, type ByteWriter, type Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { CloseReason, Listener, Runtime, Session, SessionHandlers } from '@reknit/runtime';
import { StartError } from '../start-error.js';
import { type CopyChannel, CopyLink } from './copy-link.js';
import { DUPLICATE_SEEN, Duplicates, whyDuplicate } from './duplicates.js';
import { PartKind, readParts } from './frames.js';
import type { News, RefusalReason } from './handshake.js';
import { type AdmissionAnswer, type Applicant, type IncomingHandlers, IncomingLink } from './incoming-link.js';
import { OutgoingLink } from './outgoing-link.js';
import type { PeerDirectory } from './peer-directory.js';

export interface PeerHandlers {
  /** A frame is a sign of life, and so is each piece of a long one. This is called before its parts are handled. */
  onFrame(from: NodeId): void;
  /** @param fresh false for a frame that was duplicated or overtaken on its session */
  onPart(from: NodeId, kind: number, reader: ByteReader, fresh: boolean): void;
  onUp(peer: NodeId): void;
  onLost(peer: NodeId): void;
  onRefused(peer: NodeId, reason: RefusalReason, detail: string): void;
  onApplicant(applicant: Applicant, answer: (answer: AdmissionAnswer) => void): void;
  onNews(news: News): void;
}

/** Every frame begins with a sequence number of this size. */
const SEQUENCE_BYTES = 4;

interface Peer {
  readonly outgoing: OutgoingLink;
  incoming: IncomingLink | undefined;
  readonly copies: CopyLink;
  readonly duplicates: Duplicates;
  /** The highest sequence number seen on the incoming session. */
  lastFrame: number;
  up: boolean;
  receivedBytes: number;
  sendFailures: number;
  receiveFailures: number;
}

/** The traffic with one peer since this member started. */
export interface PeerTraffic {
  readonly peer: NodeId;
  readonly up: boolean;
  readonly sentBytes: number;
  readonly receivedBytes: number;
  /** The messages that were dropped because the link was down or full. */
  readonly sendFailures: number;
  /** The incoming sessions that broke or that the peer ended. */
  readonly receiveFailures: number;
}

export class PeerLinks {
  readonly #runtime: Runtime;
  readonly #directory: PeerDirectory;
  readonly #handlers: PeerHandlers;
  readonly #peers = new Map<NodeId, Peer>();
  readonly #listeners: Listener[] = [];
  #dialling = false;
  #lastObjection = '';

  constructor(runtime: Runtime, directory: PeerDirectory, handlers: PeerHandlers) {
    this.#runtime = runtime;
    this.#directory = directory;
    this.#handlers = handlers;
  }

  /** Sets the peers and their addresses. Links to others end, and new peers are dialled once `dialAll` has been called. */
  connect(addresses: ReadonlyMap<NodeId, string>): void {
    for (const id of [...this.#peers.keys()]) if (!addresses.has(id)) this.#drop(id);
    for (const [id, address] of addresses) {
      const peer = this.#peers.get(id);
      if (peer === undefined) this.#add(id, address);
      else for (const link of [peer.outgoing, peer.copies]) link.moveTo(address);
    }
  }

  /** @param listening called once: when all addresses are bound, or with the first that cannot be */
  listen(addresses: readonly string[], listening: (error: StartError | undefined) => void): void {
    if (addresses.length === 0) return listening(undefined);
    let pending = addresses.length;
    let failed = false;
    for (const address of addresses) {
      const ready = (error: Error | undefined): void => {
        if (failed) return;
        failed = error !== undefined;
        if (error !== undefined) listening(cannotListen(address, error));
        else if (--pending === 0) listening(undefined);
      };
      this.#listeners.push(this.#runtime.network.listen(address, (session) => this.#accept(session), ready));
    }
  }

  dialAll(): void {
    this.#dialling = true;
    for (const peer of this.#peers.values()) peer.outgoing.dial();
  }

  isUp(peer: NodeId): boolean {
    return this.#peers.get(peer)?.up ?? false;
  }

  /** Identifies the process whose messages arrive from that peer. */
  bootOf(peer: NodeId): string | undefined {
    return this.#peers.get(peer)?.incoming?.bootId;
  }

  get upPeers(): Iterable<NodeId> {
    const ids: NodeId[] = [];
    for (const { up, outgoing } of this.#peers.values()) if (up) ids.push(outgoing.peer);
    return ids;
  }

  get traffic(): PeerTraffic[] {
    return [...this.#peers].map(([peer, { up, outgoing, copies, receivedBytes, sendFailures, receiveFailures }]) => {
      const bytes = { sentBytes: outgoing.sentBytes + copies.sentBytes, receivedBytes: receivedBytes + copies.receivedBytes };
      return { peer, up, ...bytes, sendFailures, receiveFailures };
    });
  }

  get upCount(): number {
    let count = 0;
    for (const peer of this.#peers.values()) if (peer.up) count++;
    return count;
  }

  /** Returns the writer for this turn's parts to a peer, or undefined if they would be lost anyway. */
  writer(id: NodeId): ByteWriter | undefined {
    const peer = this.#peers.get(id);
    const writer = peer?.outgoing.writer();
    if (writer === undefined && peer !== undefined) peer.sendFailures++;
    return writer;
  }

  /** See `CopyLink.open`. Returns undefined for a node that is no peer. */
  openCopy(peer: NodeId, onOpen: () => void): CopyChannel | undefined {
    return this.#peers.get(peer)?.copies.open(onOpen);
  }

  /** Bytes that wait for a peer to take them. */
  unsentTo(peer: NodeId): number {
    return this.#peers.get(peer)?.outgoing.unsentBytes ?? 0;
  }

  /** Call this about ten times a second. @param own the member's own time, which leaves out its stalls */
  tick(own: Millis): void {
    for (const { outgoing, incoming, copies } of this.#peers.values()) {
      incoming?.sendDueReceipt();
      copies.tick(own);
      outgoing.tick(own);
    }
  }

  /** Ends the turn: one frame to each peer that got parts. */
  flush(): void {
    for (const peer of this.#peers.values()) peer.outgoing.flush();
  }

  /** Keeps the parts so far from `flush`, until the peer gets another part or `release` is called. */
  hold(): void {
    for (const peer of this.#peers.values()) peer.outgoing.hold();
  }

  get holds(): boolean {
    for (const { outgoing } of this.#peers.values()) if (outgoing.holds) return true;
    return false;
  }

  release(): void {
    for (const peer of this.#peers.values()) peer.outgoing.release();
  }

  close(): void {
    for (const listener of this.#listeners) listener.close();
    for (const peer of this.#peers.values()) {
      peer.outgoing.close();
      peer.incoming?.close();
      peer.copies.close();
    }
  }

  #add(id: NodeId, address: string): void {
    const outgoing = new OutgoingLink(id, address, this.#runtime, this.#directory, {
      onOpen: () => this.#onOutgoingOpen(id),
      onClose: () => this.#changed(id),
      onRefused: (reason, detail) => this.#handlers.onRefused(id, reason, detail),
    });
    this.#peers.set(id, {
      outgoing,
      incoming: undefined,
      copies: new CopyLink(id, address, this.#runtime, this.#directory),
      duplicates: new Duplicates(),
      lastFrame: 0,
      up: false,
      receivedBytes: 0,
      sendFailures: 0,
      receiveFailures: 0,
    });
    if (this.#dialling) outgoing.dial();
  }

  #drop(id: NodeId): void {
    const { outgoing, incoming, copies, up } = this.#peer(id);
    this.#peers.delete(id);
    outgoing.close();
    incoming?.close();
    copies.close();
    if (up) this.#handlers.onLost(id);
  }

  #accept(session: Session): SessionHandlers {
    return new IncomingLink(session, this.#runtime, this.#directory, {
      onApplicant: (applicant, answer) => this.#handlers.onApplicant(applicant, answer),
      onNews: (news) => this.#handlers.onNews(news),
      onObjection: (id, reason, detail) => this.#onObjection(id, reason, detail),
      screen: this.#screen,
      onOpen: (link, id) => {
        const peer = this.#peer(id);
        if (link.isForCopies) return peer.copies.accept(link);
        if (peer.incoming !== undefined) {
          peer.incoming.close();
          this.#onIncomingClosed(id, 'closed-here');
        }
        peer.incoming = link;
        peer.lastFrame = 0;
        peer.outgoing.hasten();
        this.#changed(id);
      },
      onProgress: (link, id) => {
        if (this.#peers.get(id)?.incoming === link) this.#handlers.onFrame(id);
      },
      onFrame: (link, id, frame) => {
        const peer = this.#peers.get(id);
        if (peer?.incoming === link) this.#onFrame(id, frame);
        else peer?.copies.onFrame(link, frame, (reader) => this.#handlers.onPart(id, PartKind.snapshotPiece, reader, true));
      },
      onClose: (link, id, reason) => {
        const peer = this.#peers.get(id);
        if (peer?.incoming === link) this.#onIncomingClosed(id, reason);
        else peer?.copies.onClose(link);
      },
    });
  }

  readonly #screen: IncomingHandlers['screen'] = (id, bootId, from) => {
    const { outgoing, duplicates } = this.#peer(id);
    const verdict = duplicates.judge(bootId, outgoing.addressee);
    if (verdict === 'peer' || verdict === 'undecided') return verdict;
    if (verdict === 'new-duplicate') this.#runtime.log.log('warn', DUPLICATE_SEEN, { peer: id, address: outgoing.address, from });
    return { duplicate: whyDuplicate(id, outgoing.address) };
  };

  /** Both sessions of a link lead to the same process. Another one may have dialled in while the peer's address did not answer. */
  #onOutgoingOpen(id: NodeId): void {
    const { incoming, outgoing } = this.#peer(id);
    const { addressee } = outgoing;
    if (incoming === undefined || addressee === undefined || incoming.bootId === addressee.bootId) return this.#changed(id);
    incoming.close();
    this.#onIncomingClosed(id, 'closed-here');
  }

  /** An objecting peer keeps dialling, so a repeated objection is reported only once. */
  #onObjection(id: NodeId, reason: RefusalReason, detail: string): void {
    if (detail === this.#lastObjection) return;
    this.#lastObjection = detail;
    this.#handlers.onRefused(id, reason, detail);
  }

  #onFrame(id: NodeId, frame: Uint8Array): void {
    const peer = this.#peer(id);
    peer.receivedBytes += frame.length;
    const sequence = new ByteReader(frame).u32();
    const fresh = sequence > peer.lastFrame;
    if (fresh) peer.lastFrame = sequence;
    this.#handlers.onFrame(id);
    readParts(frame, SEQUENCE_BYTES, (kind, reader) => this.#handlers.onPart(id, kind, reader, fresh));
  }

  #onIncomingClosed(id: NodeId, reason: CloseReason): void {
    const peer = this.#peer(id);
    peer.incoming = undefined;
    // If the peer's machine has lost power, nothing else would end that session.
    peer.copies.closeIncoming();
    if (reason !== 'closed-here') peer.receiveFailures++;
    this.#runtime.log.log('debug', 'a peer session ended', { peer: id, reason });
    this.#changed(id);
  }

  #changed(id: NodeId): void {
    const peer = this.#peer(id);
    const up = peer.outgoing.open && peer.incoming !== undefined;
    if (up === peer.up) return;
    peer.up = up;
    if (up) this.#handlers.onUp(id);
    else this.#handlers.onLost(id);
  }

  #peer(id: NodeId): Peer {
    const peer = this.#peers.get(id);
    assert(peer !== undefined, 'sessions are only opened with known peers', () => id);
    return peer;
  }
}

const cannotListen = (address: string, error: Error): StartError =>
  new StartError(
    'address-in-use',
    `cannot listen for peers on ${address}: ${error.message}`,
    'end the process that holds it, or choose another with --listen-peer-urls',
  );
