// The lists by which members tell each other which of their replicas are quiet. A list is always complete, and it is repeated
// while it is not empty. So nothing depends on one message, and a member that forgets a shard stops vouching for it.
import { ByteReader, ByteWriter, equalBytes, type Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { GroupId } from '@reknit/wal';
import { beginPart, endPart, type PartAddress, PartKind, readAddress, writeAddress } from '../peers/frames.js';
import type { PeerLinks } from '../peers/peer-links.js';

/** Where a quiet replica stands. */
export interface Position extends PartAddress {
  readonly round: number;
  readonly commit: number;
}

export interface Quiet extends Position {
  /** A follower's leader, or all followers of a leader. */
  readonly partners: readonly NodeId[];
}

interface HeardList {
  readonly bytes: Uint8Array;
  readonly positions: ReadonlyMap<GroupId, Position>;
  at: Millis;
}

export const isSamePosition = (left: Position | undefined, right: Position | undefined): boolean =>
  left?.branch === right?.branch &&
  left?.epoch === right?.epoch &&
  left?.round === right?.round &&
  left?.commit === right?.commit;

const NO_BYTES = new Uint8Array(0);

export class QuietLists {
  readonly #links: Pick<PeerLinks, 'writer' | 'isUp'>;
  readonly #heard = new Map<NodeId, HeardList>();
  readonly #own = new Map<NodeId, Uint8Array>();

  constructor(links: Pick<PeerLinks, 'writer' | 'isUp'>) {
    this.#links = links;
  }

  /** Replaces this member's lists. A peer whose list has become empty is told so once. */
  set(replicas: Iterable<Quiet>): void {
    const writers = new Map<NodeId, ByteWriter>();
    for (const quiet of replicas) {
      for (const peer of quiet.partners) {
        const writer = writers.get(peer) ?? new ByteWriter();
        writers.set(peer, writer);
        writeAddress(writer, quiet);
        writer.u64(quiet.round).u64(quiet.commit);
      }
    }
    for (const peer of this.#own.keys()) this.#own.set(peer, NO_BYTES);
    for (const [peer, writer] of writers) this.#own.set(peer, writer.copy());
  }

  send(): void {
    for (const [peer, bytes] of this.#own) {
      if (bytes.length === 0) this.#own.delete(peer);
      const writer = this.#links.isUp(peer) ? this.#links.writer(peer) : undefined;
      if (writer === undefined) continue;
      const lengthAt = beginPart(writer, PartKind.quiet);
      writer.raw(bytes);
      endPart(writer, lengthAt);
    }
  }

  /** @param changing called before a list that differs replaces the peer's last one */
  receive(peer: NodeId, bytes: Uint8Array, own: Millis, changing: (next: ReadonlyMap<GroupId, Position>) => void): void {
    const last = this.#heard.get(peer);
    if (last !== undefined && equalBytes(last.bytes, bytes)) {
      last.at = own;
      return;
    }
    const positions = new Map<GroupId, Position>();
    for (const reader = new ByteReader(bytes); reader.remaining > 0;) {
      const { group, branch, epoch } = readAddress(reader);
      positions.set(group, { group, branch, epoch, round: reader.u64(), commit: reader.u64() });
    }
    changing(positions);
    this.#heard.set(peer, { bytes: new Uint8Array(bytes), positions, at: own });
  }

  /** Drops the lists that were last heard before that time. @param dropping called before a peer's list is dropped */
  expire(before: Millis, dropping: (peer: NodeId) => void): void {
    for (const [peer, { at }] of this.#heard) {
      if (at >= before) continue;
      dropping(peer);
      this.#heard.delete(peer);
    }
  }

  /** Returns the last time at which all partners had listed this position, or -Infinity if one does not list it. */
  vouchedAt(quiet: Quiet, own: Millis): Millis {
    let at = own;
    for (const peer of quiet.partners) {
      const list = this.#heard.get(peer);
      if (list === undefined || !isSamePosition(list.positions.get(quiet.group), quiet)) return Number.NEGATIVE_INFINITY;
      at = Math.min(at, list.at);
    }
    return at;
  }
}
