// The faults that happen by chance. Probabilities are in [0, 1], and 0 by default. Deliberate faults, such as cuts, crashes and
// failing syncs, are methods of the world and its machines.
import type { Millis } from '@reknit/base';

export interface NetworkFaults {
  /** The least one-way latency between machines. A tail is added, with mean `latencyTailMs` and at most five times that. */
  readonly latencyMinMs: Millis;
  readonly latencyTailMs: Millis;
  /** How fast a session's bytes leave; `bufferedBytes` are those that have not. */
  readonly bytesPerMs: number;
  /** The probability that a frame is lost while its session stays open. */
  readonly loss: number;
  /** The probability that a frame arrives twice. */
  readonly duplication: number;
  /** The probability that later frames may overtake a frame, by up to `reorderMsMax`. */
  readonly reorder: number;
  readonly reorderMsMax: Millis;
  /** The probability that a frame is damaged, so that the receiver's checksum ends the session as 'malformed'. */
  readonly damage: number;
  /** The probability that a frame clogs its link for a time with mean `clogMs`. What was sent arrives afterwards. */
  readonly clog: number;
  readonly clogMs: Millis;
  readonly connectMsMax: Millis;
  /** A session that lost a frame to a cut, or whose peer lost power, breaks with 'failed' after this; never if undefined. */
  readonly breakAfterMs: Millis | undefined;
  /**
   * If set, a cut loses no frames and breaks no session. As in TCP, the first frame that meets it is sent again after this time
   * (200 ms on Linux), then at doubling intervals, and everything later in the session waits behind it.
   */
  readonly retransmitMs?: Millis | undefined;
}

export const DEFAULT_NETWORK: NetworkFaults = {
  latencyMinMs: 0.1,
  latencyTailMs: 0.2,
  bytesPerMs: 125_000,
  loss: 0,
  duplication: 0,
  reorder: 0,
  reorderMsMax: 20,
  damage: 0,
  clog: 0,
  clogMs: 200,
  connectMsMax: 2_000,
  breakAfterMs: 8_000,
};

export interface DiskFaults {
  /** The least time of a `writeAndSync`. A tail with mean `syncTailMs` and the time for the bytes (`bytesPerMs`) are added. */
  readonly syncMinMs: Millis;
  readonly syncTailMs: Millis;
  readonly bytesPerMs: number;
  readonly capacityBytes: number;
  /** The probability that a crash keeps a sector that was written and not synced. The default is 0.5. */
  readonly keepSector: number;
  /** The probability that only a prefix of such a kept sector was written. */
  readonly tornSector: number;
  /** The probability that a torn sector holds noise instead of what was written. */
  readonly garbage: number;
  /** The probability that a crash keeps an unsynced creation, rename, removal or change of size. The default is 0.5. */
  readonly keepEntry: number;
}

export const DEFAULT_DISK: DiskFaults = {
  syncMinMs: 0.15,
  syncTailMs: 0.1,
  bytesPerMs: 500_000,
  capacityBytes: Number.POSITIVE_INFINITY,
  keepSector: 0.5,
  tornSector: 0,
  garbage: 0,
  keepEntry: 0.5,
};
