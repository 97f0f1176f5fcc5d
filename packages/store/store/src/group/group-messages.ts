// Writes a group's messages into the frames that leave at the end of a turn.
import type { ByteWriter } from '@reknit/base';
import type { Epoch, NodeId, Outbound, Protocol } from '@reknit/consensus';
import type { LogIdentity } from '@reknit/wal';
import type { CopyChannel } from '../peers/copy-link.js';
import { beginPart, endPart, PartKind, writeAddress } from '../peers/frames.js';
import type { GroupHost } from './group-host.js';

/** A link of 100 Mbit/s sends this much in about a tenth of a second. */
const FORWARD_BEHIND_MAX = 1024 * 1024;

export class GroupSender {
  readonly #identity: () => LogIdentity;
  readonly #links: GroupHost['links'];

  /** @param identity returns the group's identity in the present epoch */
  constructor(identity: () => LogIdentity, links: GroupHost['links']) {
    this.#identity = identity;
    this.#links = links;
  }

  /** @param protocol undefined if the epoch has ended, in which case nothing is sent */
  messages<Message>(outbound: readonly Outbound<Message>[], epoch: Epoch, protocol: Protocol<Message> | undefined): void {
    if (protocol === undefined) return;
    for (const { to, message } of outbound) this.send(to, PartKind.message, (writer) => protocol.encode(message, writer), epoch);
  }

  /**
   * Returns false if nothing was sent. Writes are held back while the link is busy, or acknowledgements would wait behind them.
   */
  forward(to: NodeId, payloads: readonly Uint8Array[]): boolean {
    if (this.#links.unsentTo(to) > FORWARD_BEHIND_MAX) return false;
    return this.send(to, PartKind.forward, (writer) => {
      writer.u32(payloads.length);
      for (const payload of payloads) writer.bytes(payload);
    });
  }

  refuse(to: NodeId, sequences: readonly number[]): void {
    this.send(to, PartKind.refused, (writer) => {
      writer.u32(sequences.length);
      for (const sequence of sequences) writer.u64(sequence);
    });
  }

  /** Returns false, and sends nothing, if the part would be lost. */
  send(to: NodeId, kind: number, write: (writer: ByteWriter) => void, epoch?: Epoch): boolean {
    const writer = this.#links.writer(to);
    if (writer === undefined) return false;
    this.#writePart(writer, kind, write, epoch);
    return true;
  }

  /** Sends a part without waiting for the end of the turn, so that the peer can work while this member goes on. */
  sendAtOnce(to: NodeId, kind: number, write: (writer: ByteWriter) => void): void {
    if (this.send(to, kind, write)) this.#links.flush();
  }

  /** Sends a piece of a snapshot at once. It is lost if the channel has no session. */
  sendPiece(channel: CopyChannel, write: (writer: ByteWriter) => void): void {
    const writer = channel.writer();
    if (writer === undefined) return;
    this.#writePart(writer, PartKind.snapshotPiece, write);
    channel.flush();
  }

  #writePart(writer: ByteWriter, kind: number, write: (writer: ByteWriter) => void, epoch?: Epoch): void {
    const lengthAt = beginPart(writer, kind);
    const identity = this.#identity();
    writeAddress(writer, epoch === undefined || epoch === identity.epoch ? identity : { ...identity, epoch });
    write(writer);
    endPart(writer, lengthAt);
  }
}
