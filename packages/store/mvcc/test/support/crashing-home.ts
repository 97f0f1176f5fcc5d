// Pages in memory whose writes become durable one by one, when the test says so.

import { strictEqual } from 'node:assert/strict';
import { toHex } from '@reknit/base';
import { type KeySpace, type MemoryPagesHome, memoryPagesHome, type PagesView, type PageWrite } from '@reknit/mvcc';
import { positionAt } from './requests.js';

export interface CrashingHome extends MemoryPagesHome {
  /** Finishes what is under way, and what that begins. */
  settle(): void;
  /** Finishes the oldest write under way; false when there is none. */
  settleOne(): boolean;
}

export function crashingHome(): CrashingHome {
  const due: (() => void)[] = [];
  const home = memoryPagesHome({ schedule: (run) => due.push(run) });
  const settleOne = (): boolean => {
    const run = due.shift();
    run?.();
    return run !== undefined;
  };
  return {
    openCurrent: () => home.openCurrent(),
    create: () => home.create(),
    promote: (done) => home.promote(done),
    crash: (survivors?: (writes: readonly PageWrite[]) => number) => home.crash(survivors),
    damage: (how, table, choose) => home.damage(how, table, choose),
    settleOne,
    settle: () => {
      while (settleOne());
    },
  };
}

/** Everything in the named tables, as text. */
export function dump(view: PagesView, tables: readonly string[]): string[] {
  return tables.flatMap((table) => [...view.range(table, {})].map(([key, value]) => `${table} ${toHex(key)} ${toHex(value)}`));
}

export function finishNow<T>(job: { step(): T | undefined }, home: CrashingHome): T {
  for (;;) {
    const result = job.step();
    if (result !== undefined) return result;
    home.settle();
  }
}

export type Entry = (space: KeySpace) => void;

export function applyUpTo(space: KeySpace, log: readonly Entry[], index: number): void {
  for (let at = space.applied.index; at < index; at++) {
    log[at]!(space);
    space.end(positionAt(at + 1));
  }
}

export function flushNow(space: KeySpace, home: CrashingHome): void {
  space.flush((error) => strictEqual(error, undefined));
  home.settle();
}
