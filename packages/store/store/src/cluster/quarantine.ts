// A peer whose log ends below what it acknowledged to this leader has lost a write, through its disk or a restored copy. It may
// have forgotten a vote as well. So the leader stops counting it, ignores it, and tells it to end for good. Its data is kept, and
// it can rejoin as a learner with a new directory. If that leaves no majority to admit it, see self-heal/return.ts.
//
// Each side begins a session by reporting what its logs hold. Only a leader that has had acknowledgements from it can judge that.

import type { ByteReader, ByteWriter } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { Logger } from '@reknit/runtime';
import type { Group } from '../group/group.js';
import { beginPart, endPart, PartKind, readAddress, writeAddress } from '../peers/frames.js';
import type { StartError } from '../start-error.js';
import type { DataDirectory } from '../storage/data-directory.js';
import { lostWriteError } from '../storage/exclusions.js';
import type { Membership } from './membership.js';

export interface QuarantineHost {
  readonly log: Logger;
  readonly directory: DataDirectory;
  /** This member was quarantined, and has returned because a keyspace has no majority without it. */
  readonly hasReturned: boolean;
  readonly membership: Pick<Membership, 'cluster'>;
  readonly groups: Iterable<Group>;
  /** Returns the writer for this turn's parts to a peer, or undefined if they would be lost. */
  writer(peer: NodeId): ByteWriter | undefined;
  /** This member itself is quarantined. */
  failed(error: StartError): void;
}

/** A peer's report about one of its logs. */
interface Position {
  readonly epoch: number;
  readonly held: number;
  readonly round: number;
}

export class Quarantine {
  readonly #host: QuarantineHost;
  /** An entry stays until that member returns, because ids are never reused. */
  readonly #distrusted = new Map<NodeId, string>();

  constructor(host: QuarantineHost) {
    this.#host = host;
  }

  /** The quarantined members, each with the reason. */
  get reports(): readonly { readonly name: string; readonly detail: string }[] {
    return this.#host.membership.cluster.members.flatMap(({ nodeId, name }) => {
      const detail = this.#distrusted.get(nodeId);
      return detail === undefined ? [] : [{ name, detail }];
    });
  }

  has(peer: NodeId): boolean {
    return this.#distrusted.has(peer);
  }

  onPeerUp(peer: NodeId): void {
    if (this.#distrusted.has(peer)) this.#tell(peer);
    else this.#sayPositions(peer);
  }

  /** Returns true if the part was consumed or must be ignored. */
  onPart(from: NodeId, kind: number, reader: ByteReader, fresh: boolean): boolean {
    if (kind === PartKind.positions && fresh) this.#onPositions(from, reader);
    if (this.#distrusted.has(from)) return kind !== PartKind.pulse;
    if (kind === PartKind.distrusted && fresh && !this.#host.hasReturned) this.#onDistrusted(reader.string());
    return kind === PartKind.distrusted || kind === PartKind.positions;
  }

  #sayPositions(peer: NodeId): void {
    this.#write(peer, PartKind.positions, (writer) => {
      // A leader of an earlier epoch would compare a new replica's log with what its member's last one acknowledged.
      const groups = [...this.#host.groups].filter(({ log, addedIn }) => log.identity.epoch >= addedIn);
      writer.u32(groups.length);
      for (const { log, address } of groups) {
        // This is the log's epoch, not the replica's: when an epoch begins, the log is cut before the replica enters it.
        writeAddress(writer, { ...log.identity, group: address });
        writer.u64(log.heldThrough).u64(log.hardState?.round ?? 0);
      }
      if (this.#host.hasReturned) writer.bool(true);
    });
  }

  #onPositions(from: NodeId, reader: ByteReader): void {
    let loss = this.#distrusted.get(from);
    for (let left = reader.u32(); left > 0; left--) {
      const { group: id, branch, epoch } = readAddress(reader);
      const at = { epoch, held: reader.u64(), round: reader.u64() };
      const group = [...this.#host.groups].find(({ identity }) => identity.group === id && identity.branch === branch);
      loss ??= group && lostBy(group, from, at);
    }
    if (loss === undefined) return;
    if (reader.remaining > 0 && reader.bool()) this.#readmit(from);
    else if (!this.#distrusted.has(from)) this.#distrust(from, loss);
  }

  /** Forgets what the peer has acknowledged, and treats its link as new. */
  #readmit(peer: NodeId): void {
    this.#distrusted.delete(peer);
    for (const group of this.#host.groups) {
      group.onPeerLost(peer);
      group.distrust(peer);
      group.onPeerUp(peer);
    }
  }

  #distrust(peer: NodeId, detail: string): void {
    this.#distrusted.set(peer, detail);
    this.#host.log.log('error', 'a peer lost writes that it had acknowledged: it no longer counts for the quorum', {
      peer,
      detail,
    });
    for (const group of this.#host.groups) group.distrust(peer);
    this.#tell(peer);
  }

  #tell(peer: NodeId): void {
    this.#write(peer, PartKind.distrusted, (writer) => writer.string(this.#distrusted.get(peer) ?? ''));
  }

  /** The sender is a leader that has proved that it knows the cluster secret. */
  #onDistrusted(detail: string): void {
    const { directory } = this.#host;
    directory.quarantine({ reason: detail });
    this.#host.failed(lostWriteError(directory.path, detail));
  }

  #write(peer: NodeId, kind: number, write: (writer: ByteWriter) => void): void {
    const writer = this.#host.writer(peer);
    if (writer === undefined) return;
    const lengthAt = beginPart(writer, kind);
    write(writer);
    endPart(writer, lengthAt);
  }
}

/** Describes the loss, if this member leads and the peer had acknowledged more than its log holds now. */
function lostBy({ name, status }: Group, peer: NodeId, at: Position): string | undefined {
  const { role, epoch, round, progress } = status;
  // In a later round another leader may have taken back what only this one knew of.
  if (role !== 'leader' || at.epoch > epoch || (at.epoch === epoch && at.round > round)) return undefined;
  const match = progress.find(({ id }) => id === peer)?.match ?? 0;
  const held = at.epoch === epoch ? at.held : 0;
  return match > held ? `it acknowledged entry ${match} of keyspace ${name}, and its log ends at ${at.held}` : undefined;
}
