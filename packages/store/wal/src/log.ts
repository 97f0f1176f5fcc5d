// The running log: what is appended changes the state in memory at once, goes into the current batch, and is durable when
// its callback is called. The oldest segment goes as soon as no group needs an entry in it: checkpoints at the start of
// every segment hold all else, so segments are only ever removed from the old end.
import { assert } from '@reknit/base';
import { type Clock, type Disk, DiskError } from '@reknit/runtime';
import { writeCloseMark } from './close-mark.js';
import { GroupCommit } from './commit/group-commit.js';
import type { PendingBatch } from './commit/pending-batch.js';
import { SegmentPreparer } from './commit/segment-preparer.js';
import type { BodyBuffer } from './format/body-buffer.js';
import { headerBytes, NO_BALLOT } from './format/entry.js';
import {
  writeBase,
  writeBeginEpoch,
  writeCheckpoint,
  writeDropGroup,
  writeEntries,
  writeHardState,
  writeTruncate,
} from './format/records.js';
import type { Segment } from './state/batch-location.js';
import { GroupState } from './state/group-state.js';
import { PayloadCache } from './state/payload-cache.js';
import type { GroupId, LogAppend, LogBase, LogIdentity, Wal, WalGroupLog, WalOptions, WalStatistics } from './types.js';

/** The next segment is ready when this share of the current one is used. */
const PREPARED_BY = 0.5;

/** The state that recovery hands to the running log. */
export interface LogStart {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly options: Required<WalOptions>;
  readonly groups: Map<GroupId, GroupState>;
  /** The segments, oldest first. The last one takes the next batch. */
  readonly segments: readonly Segment[];
  readonly offset: number;
  readonly sequence: number;
  readonly echo: Uint8Array;
}

export class WriteAheadLog implements Wal {
  readonly groups: Map<GroupId, GroupState>;
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #options: Required<WalOptions>;
  readonly #segments: Segment[];
  readonly #commit: GroupCommit;
  readonly #preparer: SegmentPreparer;
  readonly #cache: PayloadCache;
  readonly #dropped = new Set<GroupId>();
  #appends = 0;
  #state: 'running' | 'failed' | 'closed' = 'running';

  constructor(start: LogStart) {
    this.#disk = start.disk;
    this.#clock = start.clock;
    this.#options = start.options;
    this.groups = start.groups;
    this.#segments = [...start.segments];
    this.#cache = new PayloadCache(start.options.cacheBytes);
    this.#commit = this.#createCommit(start);
    this.#preparer = this.#createPreparer(start);
    this.#dropSegments(this.#droppableThrough());
  }

  createGroup(
    identity: LogIdentity,
    base: { readonly index: number; readonly round: number },
    epochStart: number = 0,
  ): WalGroupLog {
    const isUsed = this.groups.has(identity.group) || this.#dropped.has(identity.group);
    assert(!isUsed, 'the number of a group is used once', () => identity);
    const group = new GroupState(identity, base, [{ epoch: identity.epoch, start: epochStart }]);
    this.groups.set(identity.group, group);
    return group;
  }

  append(batch: readonly LogAppend[], durable: () => void): void {
    if (this.#state !== 'running') return;
    this.#appends++;
    for (const append of batch) this.#appendOne(append);
    this.#whenDurable(durable);
  }

  setBase(base: LogBase, durable: () => void): void {
    if (this.#state !== 'running') return;
    this.#appends++;
    const group = this.#group(base.group);
    const pending = this.#batchFor(group);
    const change = group.baseChange(base);
    group.changeBase(change);
    writeBase(pending.body, change);
    this.#whenDurable(durable);
  }

  beginEpoch(identity: LogIdentity, start: number, durable: () => void): void {
    if (this.#state !== 'running') return;
    this.#appends++;
    const group = this.#group(identity.group);
    const pending = this.#batchFor(group);
    group.beginEpoch(identity, start);
    writeBeginEpoch(pending.body, identity, start);
    this.#whenDurable(durable);
  }

  dropGroup(id: GroupId, durable: () => void): void {
    if (this.#state !== 'running') return;
    this.#appends++;
    const group = this.#group(id);
    // Taking the batch may close the one before it, whose checkpoints must still have the group.
    if (group.recorded) writeDropGroup(this.#commit.batch().body, group.identity);
    group.releaseEntries();
    this.groups.delete(id);
    this.#dropped.add(id);
    this.#whenDurable(durable);
  }

  /** An entry that is appended again replaces itself and truncates nothing, so this needs no record of its own. */
  relocate(id: GroupId, segments: number, bytesMax: number, durable: () => void): number {
    if (this.#state !== 'running') return 0;
    assert(segments >= 1, 'entries are not relocated from the segment that is being written', () => segments);
    const group = this.#group(id);
    const { table, identity } = group;
    const newestOld = this.#segments.at(-segments - 1)?.sequence ?? 0;
    let copied = 0;
    for (let index = table.first, left = bytesMax; index <= table.last && left > 0; index++) {
      const segment = table.place(index)?.segment;
      if (segment === undefined || segment.sequence > newestOld) continue;
      // A damaged entry reads as none. It stays where it is, and keeps its segment until it is repaired.
      const entries = group.read(index, index, 0);
      if (entries.length === 0) continue;
      this.#appendOne({ ...identity, truncateFrom: undefined, entries, hardState: undefined });
      left -= headerBytes(table.ballot(index)) + table.payloadBytes(index);
      copied++;
    }
    this.#whenDurable(durable);
    return copied;
  }

  oldThrough(group: GroupId, segments: number, limit: number): number {
    const { table, base } = this.#group(group);
    const newestOld = this.#segments.at(-segments - 1);
    if (newestOld === undefined) return Math.min(base.index, limit);
    for (let index = table.first; index <= Math.min(limit, table.last); index++) {
      const place = table.place(index);
      if (place !== undefined && (place.segment === undefined || place.segment.sequence > newestOld.sequence)) return index - 1;
    }
    return limit;
  }

  statistics(): WalStatistics {
    const since = this.#commit.pendingSince;
    return {
      segments: this.#segments.length,
      bytes: this.#segments.reduce((sum, segment) => sum + segment.capacity, 0),
      syncs: this.#commit.syncs,
      appends: this.#appends,
      pendingSince: since === undefined ? 0 : this.#clock.now() - since,
      room: this.#commit.room(this.#preparer.ready ? 'next-exists' : 'next-is-missing'),
      diskFull: this.#preparer.diskFull,
    };
  }

  close(): void {
    if (this.#state === 'closed') return;
    if (this.#state === 'running') writeCloseMark(this.#disk, this.#options, this.#commit.durableMark);
    this.#state = 'closed';
    this.#preparer.close();
    this.#commit.close();
    for (const segment of this.#segments) if (segment !== this.#commit.segment) segment.file.close();
  }

  #appendOne(append: LogAppend): void {
    const { entries, hardState } = append;
    const group = this.#group(append.group);
    const truncateFrom =
      append.truncateFrom !== undefined && append.truncateFrom <= group.lastIndex ? append.truncateFrom : undefined;
    if (group.recorded && truncateFrom === undefined && entries.length === 0 && hardState === undefined) return;
    const pending = this.#batchFor(group);
    const { body, place } = pending;
    group.assertOwn(append);
    if (truncateFrom !== undefined) {
      group.truncate(truncateFrom);
      writeTruncate(body, append, truncateFrom);
    }
    if (entries.length > 0) {
      writeEntries(body, append, entries, (entry, at) => {
        group.put(entry.index, entry.round, entry.ballot ?? NO_BALLOT, entry.payload.length, place, at);
      });
      this.#cache.hold(place, group, entries);
    }
    if (hardState !== undefined) {
      group.hardState = hardState;
      writeHardState(body, append, hardState);
    }
  }

  #group(id: GroupId): GroupState {
    const group = this.groups.get(id);
    assert(group !== undefined, 'a group is created before it is appended to', () => id);
    return group;
  }

  /** Returns the current batch, after recording the group in it if the group is new. */
  #batchFor(group: GroupState): PendingBatch {
    const pending = this.#commit.batch();
    if (!group.recorded) {
      group.recorded = true;
      writeCheckpoint(pending.body, 'create', group.checkpoint());
    }
    return pending;
  }

  #whenDurable(durable: () => void): void {
    const last = this.#commit.last;
    if (last === undefined) this.#clock.soon(() => this.#state === 'running' && durable());
    else last.durable.push(durable);
    this.#commit.pump();
  }

  #createCommit(start: LogStart): GroupCommit {
    return new GroupCommit({
      clock: start.clock,
      segmentBytes: start.options.segmentBytes,
      segment: start.segments.at(-1)!,
      offset: start.offset,
      sequence: start.sequence,
      echo: start.echo,
      writeCheckpoints: (body) => this.#writeCheckpoints(body),
      droppableThrough: () => this.#droppableThrough(),
      takeSegment: () => this.#takeSegment(),
      onDurable: (batch) => this.#onDurable(batch),
      onSynced: start.options.onSynced,
      onFatal: (error) => this.#fail(error),
    });
  }

  #createPreparer(start: LogStart): SegmentPreparer {
    const { directory, incarnation, segmentBytes, level, claimedBytes } = start.options;
    const { disk, clock } = start;
    const [onReady, onFatal] = [() => this.#commit.pump(), (error: DiskError) => this.#fail(error)];
    const options = { disk, clock, directory, incarnation, segmentBytes, level, claimedBytes, onReady, onFatal };
    return new SegmentPreparer(options, start.segments.at(-1)!.sequence + 1);
  }

  #writeCheckpoints(body: BodyBuffer): void {
    for (const group of this.groups.values()) {
      if (group.recorded) writeCheckpoint(body, 'checkpoint', group.checkpoint());
    }
  }

  #takeSegment(): Segment | undefined {
    const segment = this.#preparer.take();
    if (segment !== undefined) this.#segments.push(segment);
    return segment;
  }

  /** Segments are dropped only from the old end, and never the one that is being written or a later one. */
  #droppableThrough(): number {
    let through = 0;
    for (const segment of this.#segments) {
      if (segment.sequence >= this.#commit.segment.sequence || segment.livePlaces > 0) break;
      through = segment.sequence;
    }
    return through;
  }

  #onDurable(batch: PendingBatch): void {
    this.#cache.settled(batch.place);
    const { capacity } = this.#commit.segment;
    this.#preparer.advance(batch.target!.offset / capacity / PREPARED_BY);
    this.#dropSegments(batch.dropThrough);
  }

  #dropSegments(through: number): void {
    try {
      while (this.#segments[0]!.sequence <= through) {
        const { file, path } = this.#segments.shift()!;
        try {
          this.#disk.remove(path);
          this.#disk.syncDirectory(this.#options.directory);
        } finally {
          file.close();
        }
      }
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#fail(error);
    }
  }

  #fail(error: DiskError): void {
    if (this.#state !== 'running') return;
    this.#state = 'failed';
    this.#commit.stop();
    this.#options.onFatal(error);
  }
}
