// After the handshake, a member sends each peer one frame a turn, which consists of typed parts.
import { assert, ByteReader, type ByteWriter, FLOOR_LEVEL, MalformedBytesError, mayWrite } from '@reknit/base';
import type { GroupId } from '@reknit/wal';

/**
 * Both ends of a session must have the same version, so changing it would break rolling upgrades. New kinds of parts come with a
 * cluster level instead (levels.ts of `@reknit/base`).
 */
export const PEER_PROTOCOL_VERSION = 3;

export const PartKind = {
  /** A message of a group's protocol. */
  message: 1,
  genesis: 2,
  /** Proposals for the leader of a group. */
  forward: 3,
  /** Proposals that were certainly not proposed. */
  refused: 4,
  snapshotRequest: 5,
  snapshotPiece: 6,
  snapshotAck: 7,
  /** The member's sign of life and its health. It belongs to no group. */
  pulse: 8,
  /** Keep-alives and TTL queries for the leader of a group. */
  leaseQuestions: 9,
  leaseAnswers: 10,
  /** A message of a group's change from one epoch to the next. */
  control: 11,
  /** A learner's report of its applied indexes. */
  progress: 12,
  /** The extent of the sender's logs, reported at the start of a session. */
  positions: 13,
  /** The receiver has lost what it had acknowledged, and must end. */
  distrusted: 14,
  /** A corruption check asks for the hash of a keyspace at one revision. */
  hashRequest: 15,
  hashAnswer: 16,
  /** A piece of a client's call to a shard that its member does not hold. It belongs to no group. */
  relay: 17,
  /** The sender's quiet replicas of the shards in which one of the two members leads the other. It belongs to no group. */
  quiet: 18,
  /** The renewals that a leader answers, and a new leader's survey of them. */
  leaseAges: 19,
  /** The outline of a replica's history, by which its peers notice a fork. */
  history: 20,
} as const;

/** The history that a part belongs to. Parts of another branch are ignored. */
export interface PartAddress {
  readonly group: GroupId;
  readonly branch: string;
  readonly epoch: number;
}

export function writeAddress(writer: ByteWriter, { group, branch, epoch }: PartAddress): void {
  const { low, high } = latest.branch === branch ? latest : numbersOf(branch);
  writer.u32(group).u32(low).u32(high).u32(epoch);
}

export function readAddress(reader: ByteReader): PartAddress {
  const group = reader.u32() as GroupId;
  const low = reader.u32();
  const high = reader.u32();
  return { group, branch: branchOf(high, low), epoch: reader.u32() };
}

/** Nearly all parts have the same branch, so its conversion to and from digits is cached. */
const latest = { high: 0, low: 0, branch: '0'.repeat(16) };

function numbersOf(branch: string): typeof latest {
  const high = Number.parseInt(branch.slice(0, 8), 16);
  return Object.assign(latest, { high, low: Number.parseInt(branch.slice(8), 16), branch });
}

function branchOf(high: number, low: number): string {
  if (latest.high === high && latest.low === low) return latest.branch;
  const branch = high.toString(16).padStart(8, '0') + low.toString(16).padStart(8, '0');
  Object.assign(latest, { high, low, branch });
  return branch;
}

/** Calls back with each part of the rest of a frame: its kind and a reader over exactly its bytes. */
export function readParts(frame: Uint8Array, from: number, onPart: (kind: number, reader: ByteReader) => void): void {
  for (let at = from; at < frame.length;) {
    const head = new ByteReader(frame, at);
    const kind = head.u8();
    const length = head.u32();
    if (length > head.remaining)
      throw new MalformedBytesError(`a part of ${length} bytes in a frame with ${head.remaining} left`);
    at = head.position + length;
    onPart(kind, new ByteReader(frame, head.position, at));
  }
}

/**
 * Begins a part, and returns the position that `endPart` needs to fill in its length.
 * @param level returns the cluster's level, for kinds that need more than the floor
 */
export function beginPart(writer: ByteWriter, kind: number, level: () => number = FLOOR): number {
  if (!mayWrite('part', kind, level)) assert(false, 'a part is sent once every member reads it', () => [kind, level()]);
  writer.u8(kind);
  const lengthAt = writer.length;
  writer.u32(0);
  return lengthAt;
}

const FLOOR = (): number => FLOOR_LEVEL;

export function endPart(writer: ByteWriter, lengthAt: number): void {
  writer.patchU32(lengthAt, writer.length - lengthAt - 4);
}
