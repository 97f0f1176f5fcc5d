// The durable log of a group through its epochs, as a WAL keeps it: it survives `crash` of its node. A view shows one epoch alone, for
// ever, as the log of the store does.
import type {
  BeginEffect,
  ConfigurationEpoch,
  Entry,
  Epoch,
  HardState,
  Index,
  LogReader,
  MultiEpochLog,
  Round,
  StoreEffect,
} from '../../src/index.js';
import { FIRST_HARD_STATE, MemoryLog } from './memory-log.js';

export class MemoryEpochLog implements MultiEpochLog {
  whole = new MemoryLog();
  starts: { readonly epoch: Epoch; readonly start: Index }[];
  hardState: HardState = FIRST_HARD_STATE;
  /** The epoch that has durably begun. */
  stage: ConfigurationEpoch;
  private current: EpochView;

  constructor(stage: ConfigurationEpoch) {
    this.stage = stage;
    this.starts = [{ epoch: stage.epoch, start: 0 as Index }];
    this.current = new EpochView(this.whole, 0 as Index);
  }

  get start(): Index {
    return this.starts.at(-1)!.start;
  }

  get base(): LogReader['base'] {
    return this.whole.base;
  }

  get lastIndex(): Index {
    return this.whole.lastIndex;
  }

  get heldThrough(): Index {
    return this.whole.contiguousThrough;
  }

  roundAt(index: Index): Round | undefined {
    return this.whole.roundAt(index);
  }

  ballotAt(index: Index): Round | undefined {
    return this.whole.ballotAt(index);
  }

  read(from: Index, to: Index, bytesMax: number): readonly Entry[] {
    return this.whole.read(from, to, bytesMax);
  }

  epochAt(index: Index): Epoch | undefined {
    if (this.whole.roundAt(index) === undefined) return undefined;
    return this.starts.findLast(({ start }) => start < index)?.epoch ?? this.starts[0]!.epoch;
  }

  view(): LogReader {
    return this.current;
  }

  apply(effect: StoreEffect<unknown>): void {
    this.whole.apply(effect);
    this.hardState = effect.hardState ?? this.hardState;
  }

  begin({ index, stage }: BeginEffect): void {
    if (this.whole.contiguousThrough < index) throw new Error(`epoch ${stage.epoch} begins at ${index} without what is before`);
    this.whole.entries.length = Math.min(this.whole.entries.length, Math.max(0, index - this.whole.base.index));
    this.current.end = index;
    this.moveTo(stage, index);
  }

  /** A snapshot. @param start of the epoch in force after it */
  install(index: Index, round: Round, stage: ConfigurationEpoch, start: Index): void {
    if (stage.epoch !== this.stage.epoch) {
      this.whole.entries = [];
      this.moveTo(stage, start);
    }
    this.whole.install(index, round);
    // Where a new member’s epoch began is known only now.
    if (index === start) this.whole.base = { index, round: 0 as Round };
  }

  private moveTo(stage: ConfigurationEpoch, start: Index): void {
    this.stage = stage;
    this.starts = [...this.starts, { epoch: stage.epoch, start }];
    this.hardState = FIRST_HARD_STATE;
    this.current = new EpochView(this.whole, start);
  }
}

class EpochView implements LogReader {
  readonly whole: MemoryLog;
  readonly start: Index;
  end = Number.POSITIVE_INFINITY;

  constructor(whole: MemoryLog, start: Index) {
    this.whole = whole;
    this.start = start;
  }

  get base(): LogReader['base'] {
    return this.whole.base.index > this.start ? this.whole.base : { index: this.start, round: 0 as Round };
  }

  get lastIndex(): Index {
    return Math.max(this.start, Math.min(this.whole.lastIndex, this.end)) as Index;
  }

  roundAt(index: Index): Round | undefined {
    const { base } = this;
    if (index === base.index) return base.round;
    return index < base.index || index > this.end ? undefined : this.whole.roundAt(index);
  }

  ballotAt(index: Index): Round | undefined {
    return index <= this.base.index || index > this.end ? undefined : this.whole.ballotAt(index);
  }

  read(from: Index, to: Index, bytesMax: number): readonly Entry[] {
    return this.whole.read(from, Math.min(to, this.end) as Index, bytesMax);
  }
}
