// A group's writes to the shared log: it turns the replica's store effects into appends, moves the log's base, and tracks how far
// the log is durable.
import type { EngineMessage, Epoch, Index, StoreEffect } from '@reknit/consensus';
import type { AppliedPosition } from '@reknit/mvcc';
import type { EpochRecord } from '../configuration/group-record.js';
import { DEFAULT_SEGMENT_BYTES } from '../options.js';
import { InstallNotes } from '../storage/install-notes.js';
import { DurableIndex } from './durable-index.js';
import { standAt } from './fit-log.js';
import type { GroupHost, GroupOptions, Storing } from './group-host.js';
import { splitAppend } from './split-append.js';

/** Followers that are a little behind catch up from this many segments. Older ones go, however few entries they hold. */
const SEGMENTS_KEPT = 4;
/**
 * Within these limits, the log that a member lacks is not much slower to apply than a snapshot of the state. The number of entries
 * also bounds the memory of that member.
 */
const SPARED = { shareOfState: 0.5, stateBytesPerEntry: 4096, entriesMax: 250_000 } as const;
/** Nothing is spared unless so many segments are free. That is well before the disk counts as scarce, which stops writes. */
const SEGMENTS_FREE_MIN = 3;
/** The log refuses appends of a quarter of a segment. Half of that leaves space for the framing around the entries. */
const APPENDS_PER_SEGMENT_MIN = 8;

export class LogWriter {
  readonly durable: DurableIndex;
  readonly installNotes: InstallNotes;
  readonly #host: GroupHost;
  readonly #options: GroupOptions;
  readonly #segmentBytes: number;
  readonly #appendBytesMax: number;

  constructor(host: GroupHost, options: GroupOptions) {
    this.#host = host;
    this.#options = options;
    this.#segmentBytes = host.options.segmentBytes ?? DEFAULT_SEGMENT_BYTES;
    this.#appendBytesMax = this.#segmentBytes / APPENDS_PER_SEGMENT_MIN;
    this.durable = new DurableIndex(options.log);
    this.installNotes = new InstallNotes(host.runtime, host.directory.path, options.storageName);
  }

  /** Returns the highest index, up to `limit`, through which this group's entries keep old segments of the shared log alive. */
  oldThrough(limit: number): number {
    return this.#host.wal.oldThrough(this.#options.log.identity.group, SEGMENTS_KEPT, limit);
  }

  /**
   * Returns how far the base should move, up to `limit`. A busy group writes more than its catch-up entries while a member restarts,
   * so the log that a member lacks is kept for as long as it is cheaper than a snapshot.
   * @param matches how far the members' logs reach, or 0 where this leader has not heard that yet
   */
  sparingLaggards(limit: number, matches: readonly number[]): number {
    const { log, space } = this.#options;
    const { inUseBytes } = space.statistics();
    const segments = Math.min(SEGMENTS_KEPT, Math.floor((SPARED.shareOfState * inUseBytes) / this.#segmentBytes));
    const entries = Math.min(SPARED.entriesMax, Math.floor(inUseBytes / SPARED.stateBytesPerEntry));
    const { wal, diskSpace } = this.#host;
    if (segments === 0 || diskSpace.spareBytes() < SEGMENTS_FREE_MIN * this.#segmentBytes) return limit;
    const old = Math.max(wal.oldThrough(log.identity.group, segments, limit), limit - entries);
    return Math.min(limit, ...matches.map((match) => match || old).filter((match) => match >= old));
  }

  /** Prepares the appends for one effect. The member writes them in one batch with those of its other groups. */
  prepare(effect: StoreEffect<EngineMessage>, epoch: Epoch): Storing {
    const { name, log } = this.#options;
    const first = effect.entries[0];
    if (first !== undefined) this.#host.options.observer?.stores(name, effect.entries, log.roundAt(first.index - 1), epoch);
    this.durable.handedOut(effect);
    const { group, branch } = log.identity;
    return { appends: splitAppend({ group, branch, epoch }, effect, this.#appendBytesMax, log.hardState), effect, epoch };
  }

  moveBase(index: number): void {
    const { log } = this.#options;
    const round = log.roundAt(index);
    if (round !== undefined) this.#host.wal.setBase({ ...log.identity, index, round }, () => undefined);
  }

  /** Makes the log begin at an installed snapshot, in the epoch that the snapshot names. */
  beginAtSnapshot(position: AppliedPosition, at: EpochRecord, entries: 'kept' | 'replaced'): void {
    standAt(this.#host.wal, this.#options.log, position, at, () => {
      this.durable.installed(position.index, entries);
      this.installNotes.settle(position.index);
    });
  }

  /** After an interrupted install the log may not durably begin at the state yet. Later entries count only once it does. */
  finishInterruptedInstall(): void {
    const { log, space } = this.#options;
    if (!this.installNotes.has(space.flushed)) return;
    const { index } = space.flushed;
    const beyond = { truncateFrom: (index + 1) as Index, entries: [], durableThrough: log.heldThrough as Index };
    this.durable.handedOut(beyond);
    this.#host.wal.setBase({ ...log.identity, ...log.base }, () => {
      this.durable.stored(beyond);
      // A note that stayed would one day excuse a log that really has lost entries.
      this.installNotes.settle(index);
    });
  }
}
