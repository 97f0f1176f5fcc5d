// The sessions on which the pieces of snapshots travel to and from one peer, so that no message of a protocol waits behind a piece.
// They use the address, the TLS and the handshake of the main link. The sender dials for its first snapshot, and closes after its last.
//
// They say nothing about the peer's health: their frames are no sign of life, and their end is no loss of the peer.
import { ByteReader, type ByteWriter, MalformedBytesError, type Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { Runtime } from '@reknit/runtime';
import { PartKind, readParts } from './frames.js';
import type { IncomingLink } from './incoming-link.js';
import { OutgoingLink } from './outgoing-link.js';
import type { PeerDirectory } from './peer-directory.js';

/** One snapshot's use of the session. */
export interface CopyChannel {
  /** Returns undefined while no session is open. */
  writer(): ByteWriter | undefined;
  flush(): void;
  close(): void;
}

export class CopyLink {
  readonly #peer: NodeId;
  readonly #runtime: Runtime;
  readonly #directory: PeerDirectory;
  /** There is one for each open channel. */
  readonly #users = new Set<{ readonly onOpen: () => void }>();
  #address: string;
  #outgoing: OutgoingLink | undefined;
  #incoming: { readonly link: IncomingLink; lastFrame: number } | undefined;
  #lastTick: Millis = 0;
  #sentBefore = 0;
  #receivedBytes = 0;

  constructor(peer: NodeId, address: string, runtime: Runtime, directory: PeerDirectory) {
    this.#peer = peer;
    this.#address = address;
    this.#runtime = runtime;
    this.#directory = directory;
  }

  get sentBytes(): number {
    return this.#sentBefore + (this.#outgoing?.sentBytes ?? 0);
  }

  get receivedBytes(): number {
    return this.#receivedBytes;
  }

  moveTo(address: string): void {
    this.#address = address;
    this.#outgoing?.moveTo(address);
  }

  /** @param onOpen called for each session that opens later. What was sent before may be lost. */
  open(onOpen: () => void): CopyChannel {
    const user = { onOpen };
    this.#users.add(user);
    this.#outgoing ??= this.#dial();
    const outgoing = this.#outgoing;
    return {
      writer: () => outgoing.writer(),
      flush: () => outgoing.flush(),
      close: () => {
        if (this.#users.delete(user) && this.#users.size === 0) this.#closeOutgoing();
      },
    };
  }

  /** The session replaces an earlier one, so that no piece overtakes another. */
  accept(link: IncomingLink): void {
    this.closeIncoming();
    this.#incoming = { link, lastFrame: 0 };
  }

  /** Throws MalformedBytesError. */
  onFrame(link: IncomingLink, frame: Uint8Array, onPiece: (reader: ByteReader) => void): void {
    const incoming = this.#incoming;
    if (incoming?.link !== link) return;
    this.#receivedBytes += frame.length;
    const head = new ByteReader(frame);
    const sequence = head.u32();
    // The frame was duplicated or overtaken.
    if (sequence <= incoming.lastFrame) return;
    incoming.lastFrame = sequence;
    readParts(frame, head.position, (kind, reader) => {
      if (kind !== PartKind.snapshotPiece) throw new MalformedBytesError(`a part of kind ${kind} on a session for snapshots`);
      onPiece(reader);
    });
  }

  onClose(link: IncomingLink): void {
    if (this.#incoming?.link === link) this.#incoming = undefined;
  }

  tick(own: Millis): void {
    this.#lastTick = own;
    this.#incoming?.link.sendDueReceipt();
    this.#outgoing?.tick(own);
  }

  closeIncoming(): void {
    this.#incoming?.link.close();
    this.#incoming = undefined;
  }

  close(): void {
    this.#users.clear();
    this.#closeOutgoing();
    this.closeIncoming();
  }

  #dial(): OutgoingLink {
    const outgoing = new OutgoingLink(this.#peer, this.#address, this.#runtime, this.#directory, {
      greeting: 'copy-hello',
      onOpen: () => {
        for (const { onOpen } of this.#users) onOpen();
      },
      onClose: () => undefined,
      // The main link gets the same refusal, and reports it.
      onRefused: () => undefined,
    });
    // Its wait for a receipt counts from its last tick.
    outgoing.tick(this.#lastTick);
    outgoing.dial();
    return outgoing;
  }

  #closeOutgoing(): void {
    this.#sentBefore = this.sentBytes;
    this.#outgoing?.close();
    this.#outgoing = undefined;
  }
}
