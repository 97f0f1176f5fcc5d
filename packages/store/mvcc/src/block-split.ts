// Counts the first keys of a large block, so that it can be split before a client has to wait for that.
import { type KeyInterval, KeyScan } from './key-scan.js';
import type { ReadView } from './read-view.js';

/** About a millisecond of work. */
const KEYS_PER_STEP = 512;

export interface Front {
  readonly count: number;
  /** Where the rest of the block begins. It is undefined if all of the block was counted. */
  readonly rest: string | undefined;
}

export function countFront(readView: ReadView, block: KeyInterval, revision: number): Front {
  const scan = new KeyScan(readView, block, revision);
  try {
    let count = 0;
    for (let left = KEYS_PER_STEP; ; left--) {
      const step = scan.step();
      if (step === 'end') return { count, rest: undefined };
      if (left === 0) return { count, rest: scan.key };
      if (step === 'live') count++;
    }
  } finally {
    scan.close();
  }
}
