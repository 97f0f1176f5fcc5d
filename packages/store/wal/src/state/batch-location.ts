// This is the location of one batch on disk. All entries of a batch share one place, so that an entry costs no object of its
// own, and a place can be filled in when the batch is closed: until then its entries are read from memory only.
import type { DiskFile } from '@reknit/runtime';

export interface Segment {
  readonly sequence: number;
  readonly path: string;
  readonly file: DiskFile;
  /** Bytes that it occupies. */
  capacity: number;
  /** Batches in it that still hold an entry which some group needs. */
  livePlaces: number;
}

/** The part of a group's state that the payload cache uses to evict entries. */
export interface CachingGroup {
  readonly table: {
    readonly first: number;
    readonly last: number;
    place(index: number): BatchPlace | undefined;
    uncache(index: number): void;
  };
}

/** The entries of a group that one append has put. If they are slots, some indexes in the run may be missing. */
interface EntryRun {
  readonly group: CachingGroup;
  readonly from: number;
  readonly to: number;
}

export class BatchPlace {
  /** It is undefined until the batch is being written. */
  segment: Segment | undefined = undefined;
  /** The body's offset in the segment. */
  bodyOffset: number = 0;
  /** The size of the payloads that are held in memory. */
  cachedBytes: number = 0;
  readonly runs: EntryRun[] = [];
  #live: number = 0;

  get live(): number {
    return this.#live;
  }

  retain(): void {
    this.#live++;
    if (this.#live === 1 && this.segment !== undefined) this.segment.livePlaces++;
  }

  release(): void {
    this.#live--;
    if (this.#live === 0 && this.segment !== undefined) this.segment.livePlaces--;
  }

  /** Called once, when it is known which file the batch goes into. */
  settle(segment: Segment): void {
    this.segment = segment;
    if (this.#live > 0) segment.livePlaces++;
  }
}
