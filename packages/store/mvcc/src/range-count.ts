// Counts the keys of an interval by the blocks of a tally. Only blocks at the two ends, and those of unknown size, are scanned, and
// what is scanned is cut into small blocks for the next time.
//
// Where a large block of known size lies partly inside the interval, its inside and its outside are scanned in turns, because
// either gives the answer. So a prefix that holds nearly all keys is counted at once, even the first time.
import type { KeyCounts } from './key-counts.js';
import { type KeyInterval, KeyScan } from './key-scan.js';
import type { ReadView } from './read-view.js';
import { BLOCK_KEYS, type Block, UNKNOWN } from './tally.js';

/** It yields after each block's worth of keys. Finish it, or call `return`, before the view is released. */
export type Counting = Generator<undefined, number>;

interface Source {
  readonly readView: ReadView;
  readonly revision: number;
}

export function* countRange(source: Source, interval: KeyInterval, keyCounts: KeyCounts): Counting {
  const tally = keyCounts.at(source.revision);
  const { starts, counts } = tally;
  const parts = new Map<number, readonly Block[]>();
  let total = 0;
  for (let at = tally.blockOf(interval.from); at < starts.length && isBelow(starts[at]!, interval.to); at++) {
    const block = { from: starts[at]!, to: starts[at + 1] };
    const inside = overlap(block, interval);
    const isWhole = inside.from === block.from && inside.to === block.to;
    if (isWhole && !Number.isNaN(counts[at])) {
      total += counts[at]!;
      continue;
    }
    const { count, blocks } = yield* countPart(source, { block, inside, keys: counts[at]! });
    total += count;
    if (blocks !== undefined) parts.set(at, blocks);
  }
  if (parts.size > 0) keyCounts.improve(source.revision, tally.refined(parts));
  return total;
}

interface Part {
  readonly block: KeyInterval;
  readonly inside: KeyInterval;
  /** The count of the whole block. */
  readonly keys: number;
}

interface CountedPart {
  readonly count: number;
  /** These take the block's place. They are undefined if too little was scanned to be worth keeping. */
  readonly blocks: readonly Block[] | undefined;
}

function* countPart(source: Source, { block, inside, keys }: Part): Generator<undefined, CountedPart> {
  const inner = new BlockScan(source, inside);
  const before = inside.from === block.from ? [] : [new BlockScan(source, { from: block.from, to: inside.from })];
  const after = inside.to === block.to ? [] : [new BlockScan(source, { from: inside.to!, to: block.to })];
  const outer = [...before, ...after];
  const isSmall = keys <= 2 * BLOCK_KEYS;
  const racing = isSmall || Number.isNaN(keys) ? [] : outer;
  const all = [...before, inner, ...after];
  try {
    while (!inner.ended) {
      racing.find(({ ended }) => !ended)?.step();
      if (racing.length > 0 && racing.every(({ ended }) => ended)) break;
      inner.step();
      yield;
    }
  } finally {
    for (const scan of all) scan.close();
  }
  const count = inner.ended ? inner.seen : keys - seenBy(outer);
  if (isSmall || seenBy(all) < BLOCK_KEYS) return { count, blocks: undefined };
  const rest = all.filter(({ ended }) => !ended).length === 1 ? keys - seenBy(all) : UNKNOWN;
  return { count, blocks: all.flatMap((scan) => scan.blocks(rest)) };
}

/** Cuts an interval into blocks. A step completes one, unless it has to skip keys. */
class BlockScan {
  readonly #source: Source;
  readonly #interval: KeyInterval;
  readonly #blocks: Block[] = [];
  #scan: KeyScan | undefined;
  /** The keys from here on are not yet in a block. */
  #start: string;
  /** The live keys that were found from there on. */
  #count = 0;
  seen = 0;
  ended = false;

  constructor(source: Source, interval: KeyInterval) {
    this.#source = source;
    this.#interval = interval;
    this.#start = interval.from;
  }

  step(): void {
    this.#scan ??= new KeyScan(this.#source.readView, this.#interval, this.#source.revision);
    let atEnd = false;
    for (let left = BLOCK_KEYS; left > 0 && !atEnd && this.#count < BLOCK_KEYS; left--) {
      const step = this.#scan.step();
      if (step === 'live') this.#count++;
      atEnd = step === 'end';
    }
    const count = this.#count;
    if (!atEnd && count < BLOCK_KEYS) return;
    this.#count = 0;
    this.#blocks.push({ start: this.#start, count });
    this.#start = `${this.#scan.key}\0`;
    this.seen += count;
    this.ended = atEnd || !isBelow(this.#start, this.#interval.to);
  }

  /** @param rest the count of what was not scanned */
  blocks(rest: number): readonly Block[] {
    return this.ended ? this.#blocks : [...this.#blocks, { start: this.#start, count: rest }];
  }

  close(): void {
    this.#scan?.close();
  }
}

const seenBy = (scans: readonly BlockScan[]): number => scans.reduce((sum, { seen }) => sum + seen, 0);

const isBelow = (key: string, end: string | undefined): boolean => end === undefined || key < end;

const overlap = (left: KeyInterval, right: KeyInterval): KeyInterval => ({
  // biome-ignore lint/complexity/useMathMinMax: they are strings
  from: left.from > right.from ? left.from : right.from,
  to: left.to !== undefined && isBelow(left.to, right.to) ? left.to : right.to,
});
