// What a crash may leave of a large write: a host's log takes it in several units, each whole or not at all. The hard state of the
// first says nothing yet that only the rest proves (the store's split-append.ts).
import type { Index, StoreEffect } from '../../src/index.js';
import type { MemoryEpochLog } from './memory-epoch-log.js';

/** @param part how many of its entries are there; of all of them, or none, nothing was torn, and nothing is there */
export function writeTorn(log: MemoryEpochLog, effect: StoreEffect<unknown>, part: number): void {
  const { entries, hardState } = effect;
  if (part === 0 || part >= entries.length) return;
  const { round, history } = log.hardState;
  const lowest = Math.min(...entries.map(({ index }) => index));
  const before = hardState && { ...hardState, history, commit: Math.min(hardState.commit, lowest - 1) as Index };
  log.apply({ ...effect, entries: entries.slice(0, part), hardState: before && before.round < round ? undefined : before });
}
