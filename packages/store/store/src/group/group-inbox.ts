// Reads the parts that peers send to one group, and hands each to its replica, its writes, its leases or its snapshots.
import { type ByteReader, MalformedBytesError } from '@reknit/base';
import { decodeControl, type Epoch, type NodeId, type ReconfigurableReplica } from '@reknit/consensus';
import type { Comparison } from '../forks/comparison.js';
import { PartKind } from '../peers/frames.js';
import { checkEnvelope } from './envelope.js';
import type { GroupHost } from './group-host.js';
import type { GroupLeases } from './leases/leases.js';
import { isTransfer, type Snapshots } from './snapshots.js';
import type { Writes } from './writes.js';

interface InboxParts {
  readonly replica: ReconfigurableReplica;
  readonly comparison: Comparison;
  readonly writes: Writes;
  readonly leases: GroupLeases;
  readonly snapshots: Snapshots;
}

export class GroupInbox {
  readonly #host: GroupHost;
  readonly #parts: InboxParts;

  constructor(host: GroupHost, parts: InboxParts) {
    this.#host = host;
    this.#parts = parts;
  }

  onPart(from: NodeId, kind: number, epoch: number, reader: ByteReader, fresh: boolean): void {
    const { replica, comparison, snapshots } = this.#parts;
    this.#host.wake();
    if (kind === PartKind.history) return fresh ? comparison.onReport(from, reader) : undefined;
    // Nobody repeats a forwarded write, and it says nothing about a history.
    if (kind !== PartKind.forward && kind !== PartKind.refused && !comparison.hears(from)) return;
    if (kind === PartKind.message) this.#onMessage(from, epoch as Epoch, reader);
    else if (kind === PartKind.control) replica.step({ kind: 'control', from, message: decodeControl(reader) });
    // Snapshots belong to no epoch.
    else if (fresh && isTransfer(kind)) snapshots.onPart(from, kind, reader, this.#host.ownTime());
    // A request from another epoch is not answered. Its sender will learn of the change and ask again.
    else if (fresh && epoch === replica.epoch) this.#onRequest(from, kind, epoch, reader);
  }

  #onMessage(from: NodeId, epoch: Epoch, reader: ByteReader): void {
    const { replica, comparison, leases } = this.#parts;
    leases.onProtocolMessage(from);
    const protocol = replica.protocolOf(epoch);
    if (protocol !== undefined && comparison.hasEnded(epoch)) return;
    // The last space in the log is kept for votes. Until there is more, messages with entries are dropped as on a bad link.
    if (!this.#host.diskSpace.takes(reader.remaining)) return;
    if (protocol !== undefined) replica.step({ kind: 'message', from, epoch, message: protocol.decode(reader) });
    else replica.step({ kind: 'foreign', from, epoch, bytes: new Uint8Array(reader.rawView(reader.remaining)) });
  }

  /** Handles a request or an answer from a peer in the same epoch. */
  #onRequest(from: NodeId, kind: number, epoch: number, reader: ByteReader): void {
    const { writes, leases } = this.#parts;
    switch (kind) {
      case PartKind.forward:
        return writes.addForeign(from, readPayloads(reader));
      case PartKind.refused:
        return writes.onRefused(from, readSequences(reader));
      case PartKind.leaseQuestions:
        return leases.onAsked(from, reader);
      case PartKind.leaseAnswers:
        return leases.onAnswers(from, reader);
      case PartKind.leaseAges:
        return leases.onAges(from, epoch, reader);
      default:
        throw new MalformedBytesError(`a part of unknown kind ${kind}`);
    }
  }
}

/** Returns views of the frame. They are checked here, so that a peer of another version only loses its session. */
function readPayloads(reader: ByteReader): readonly Uint8Array[] {
  return Array.from({ length: reader.u32() }, () => {
    const payload = reader.bytesView();
    checkEnvelope(payload);
    return payload;
  });
}

function readSequences(reader: ByteReader): readonly number[] {
  return Array.from({ length: reader.u32() }, () => reader.u64());
}
