// The log of an acceptor. Each slot holds the value that it accepted last, or is empty. The slots in memory overlay the durable
// part (LogReader).
//
// It guarantees that nothing is read from the LogReader before it was acknowledged as durable, and that `stored` covers no slot
// whose current value is still on its way to the disk. Nothing is ever truncated: a slot is filled, or refilled at a higher
// ballot, in any order. `contiguous` ends before the first hole, and `last` is the highest slot of all.
import { assert } from '@reknit/base';
import type { ReplicaLog } from '../common/core.js';
import { following, higher, lower, preceding, shift } from '../index-arithmetic.js';
import type { Unstored } from '../log-tail.js';
import type { LogReader } from '../replica.js';
import type { Entry, Index, Round } from '../types.js';

/**
 * The limit for durable slots that wait in memory for their decision. Beyond it they are dropped and later read from the
 * LogReader.
 */
const RETAINED_BYTES_MAX = 64 * 1024 * 1024;
/** How far beyond the first hole a slot may be filled: many times what a leader has under way, and little memory for holes. */
const SLOTS_AHEAD_MAX = 1 << 16;

interface UnderWay {
  readonly sequence: number;
  readonly lowest: Index;
}

export interface SlotPage {
  /** The filled slots among those requested, in order. */
  readonly slots: readonly Entry[];
  /** Whether more slots are filled above the last one. */
  readonly more: boolean;
  /** A damaged slot before which the page ends. It is not a hole, because its value may be decided. */
  readonly unreadable: Index | undefined;
}

export class Slots implements ReplicaLog {
  private readonly durable: LogReader;
  private readonly retainedBytesMax: number;
  /** The slots from `first` on. An element is undefined if the slot is empty or only in the durable log. */
  private slots: (Entry | undefined)[] = [];
  private first: Index;
  private bytes = 0;
  private lastIndex: Index;
  private contiguousIndex: Index;
  private storedIndex: Index;
  /** The slots that are not yet handed out, in the order in which they were filled. */
  private fresh: Entry[] = [];
  private freshLowest: Index | undefined;
  private readonly underWay: UnderWay[] = [];

  /** @param decided no slot up to here is empty */
  constructor(durable: LogReader, decided: Index, retainedBytesMax: number = RETAINED_BYTES_MAX) {
    this.retainedBytesMax = retainedBytesMax;
    this.durable = durable;
    this.lastIndex = durable.lastIndex;
    this.first = following(durable.lastIndex);
    this.contiguousIndex = higher(decided, durable.base.index);
    assert(this.contiguousIndex <= this.lastIndex, 'nothing was decided beyond the end of the log', () => ({
      decided,
      last: this.lastIndex,
    }));
    this.passFilled();
    this.storedIndex = this.contiguousIndex;
  }

  get base(): LogReader['base'] {
    return this.durable.base;
  }

  get last(): Index {
    return this.lastIndex;
  }

  get contiguous(): Index {
    return this.contiguousIndex;
  }

  get stored(): Index {
    return this.storedIndex;
  }

  get hasUnstored(): boolean {
    return this.fresh.length > 0;
  }

  /** Whether all slots, including those beyond a hole, are durable in their current form. */
  get allStored(): boolean {
    return this.fresh.length === 0 && this.underWay.length === 0;
  }

  /** Whether a slot lies near enough to be filled. */
  reaches(index: Index): boolean {
    return index <= this.contiguousIndex + SLOTS_AHEAD_MAX;
  }

  roundAt(index: Index): Round | undefined {
    const slot = this.inMemory(index);
    if (slot !== undefined) return slot.round;
    const { base } = this.durable;
    return index === base.index ? base.round : this.durable.roundAt(index);
  }

  ballotAt(index: Index): Round | undefined {
    const slot = this.inMemory(index);
    return slot === undefined ? this.durable.ballotAt(index) : slot.ballot;
  }

  /** @param slot has a ballot, and replaces what was accepted there before */
  fill(slot: Entry): void {
    const { index } = slot;
    assert(index > this.durable.base.index, 'the base is never filled anew', () => ({ index, base: this.durable.base }));
    this.place(slot);
    const wasLast = index > this.lastIndex;
    if (wasLast) this.lastIndex = index;
    if (index === this.contiguousIndex + 1) {
      this.contiguousIndex = index;
      if (!wasLast) this.passFilled();
    }
    this.storedIndex = lower(this.storedIndex, preceding(index));
    this.fresh.push(slot);
    if (this.freshLowest === undefined || index < this.freshLowest) this.freshLowest = index;
  }

  /**
   * Reads from `from` to `to` and stops at the first hole or once `bytesMax` is exceeded, but returns at least one slot if there
   * is one.
   */
  read(from: Index, to: Index, bytesMax: number): readonly Entry[] {
    const end = lower(to, this.lastIndex);
    const found: Entry[] = [];
    let index = from;
    let bytes = 0;
    while (index <= end && bytes <= bytesMax) {
      const slot = this.inMemory(index);
      const run = slot === undefined ? this.readDurable(index, end, bytesMax - bytes) : undefined;
      if (run?.length === 0) break;
      for (const one of run ?? [slot!]) {
        found.push(one);
        bytes += one.payload.length;
        index = following(index);
      }
    }
    return found;
  }

  /** Returns the filled slots above `after`, skipping holes. */
  readAbove(after: Index, bytesMax: number): SlotPage {
    const slots: Entry[] = [];
    let bytes = 0;
    let index = following(after);
    while (index <= this.lastIndex && bytes <= bytesMax) {
      const filled = this.isFilled(index);
      const run = filled ? this.read(index, this.lastIndex, bytesMax - bytes) : [];
      if (filled && run.length === 0) return { slots, more: true, unreadable: index };
      for (const slot of run) {
        slots.push(slot);
        bytes += slot.payload.length;
      }
      index = shift(index, Math.max(run.length, 1));
    }
    return { slots, more: index <= this.lastIndex, unreadable: undefined };
  }

  handOut(sequence: number): Unstored {
    const entries = this.fresh;
    assert(this.freshLowest !== undefined, 'something is handed out', () => sequence);
    this.underWay.push({ sequence, lowest: this.freshLowest });
    this.fresh = [];
    this.freshLowest = undefined;
    return { truncateFrom: undefined, entries };
  }

  acknowledge(sequence: number): void {
    while (this.underWay.length > 0 && this.underWay[0]!.sequence <= sequence) this.underWay.shift();
    this.countStored();
  }

  /** Frees the durable slots up to `decided`, which have been handed to the state machine. */
  release(decided: Index): void {
    this.dropThrough(this.bytes > this.retainedBytesMax ? this.storedIndex : lower(this.storedIndex, decided));
  }

  /** A snapshot has replaced the slots up to `index`. Later slots stay, because each acceptance is a promise. */
  replaceBySnapshot(index: Index): void {
    assert(this.durable.base.index >= index, 'the log begins where the snapshot ends', () => ({
      index,
      base: this.durable.base,
    }));
    this.dropThrough(index);
    this.fresh = this.fresh.filter((slot) => slot.index > index);
    this.freshLowest = this.fresh.reduce<Index | undefined>((least, slot) => lower(least ?? slot.index, slot.index), undefined);
    this.lastIndex = higher(this.lastIndex, index);
    this.contiguousIndex = higher(this.contiguousIndex, index);
    this.passFilled();
    this.countStored();
  }

  private inMemory(index: Index): Entry | undefined {
    return index < this.first ? undefined : this.slots[index - this.first];
  }

  private isFilled(index: Index): boolean {
    return this.inMemory(index) !== undefined || this.durable.roundAt(index) !== undefined;
  }

  private place(slot: Entry): void {
    if (this.slots.length === 0) this.first = slot.index;
    const missing = this.first - slot.index;
    if (missing > 0) {
      this.slots = new Array<Entry | undefined>(missing).fill(undefined).concat(this.slots);
      this.first = slot.index;
    }
    const at = slot.index - this.first;
    while (this.slots.length < at) this.slots.push(undefined);
    this.bytes += slot.payload.length - (this.slots[at]?.payload.length ?? 0);
    this.slots[at] = slot;
  }

  private passFilled(): void {
    while (this.contiguousIndex < this.lastIndex && this.isFilled(following(this.contiguousIndex))) {
      this.contiguousIndex = following(this.contiguousIndex);
    }
  }

  /** Reads up to the next slot that is in memory. */
  private readDurable(from: Index, to: Index, bytesMax: number): readonly Entry[] {
    let end = lower(to, this.durable.lastIndex);
    if (from > end) return [];
    if (end >= this.first) {
      end = from;
      while (end < to && this.inMemory(following(end)) === undefined) end = following(end);
    }
    return this.durable.read(from, end, bytesMax);
  }

  private countStored(): void {
    let stored = this.contiguousIndex;
    if (this.freshLowest !== undefined) stored = lower(stored, preceding(this.freshLowest));
    for (const { lowest } of this.underWay) stored = lower(stored, preceding(lowest));
    this.storedIndex = stored;
  }

  private dropThrough(through: Index): void {
    const count = through - this.first + 1;
    if (count <= 0 || this.slots.length === 0) return;
    for (const slot of this.slots.splice(0, count)) this.bytes -= slot?.payload.length ?? 0;
    this.first = following(through);
  }
}

export function acceptedLater(slot: Entry, than: Entry | undefined): boolean {
  return than === undefined || ballotOf(slot) > ballotOf(than);
}

function ballotOf({ index, ballot }: Entry): Round {
  assert(ballot !== undefined, 'a slot is filled at a ballot', () => index);
  return ballot;
}
