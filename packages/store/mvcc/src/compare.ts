// Evaluates the conditions of a transaction as etcd does. Over a range, all keys must satisfy the condition. A missing key counts
// as zero in every field, but every comparison of its value fails, even "not equal".
import { compareBytes } from '@reknit/base';
import { select } from './interval.js';
import { KeyScan } from './key-scan.js';
import type { ReadView } from './read-view.js';
import type { Head } from './record-codec.js';
import { extraCost, type Slice, type Work } from './slicing.js';
import type { Compare } from './types.js';

const TARGET_VALUE = 3;

export function* allHold(readView: ReadView, compares: readonly Compare[], revision: number, slice: Slice): Work<boolean> {
  for (const compare of compares) {
    const selection = select(compare.key, compare.rangeEnd);
    let holds: boolean;
    if (selection.kind === 'interval') {
      holds = yield* rangeHolds(readView, compare, new KeyScan(readView, selection.interval, revision), slice);
    } else if (selection.kind === 'point') {
      const head = readView.headAt(selection.key, revision);
      holds =
        head === undefined || head.deleted
          ? missingHolds(compare)
          : keyHolds(readView, compare, { key: selection.key, head }, slice);
    } else holds = missingHolds(compare);
    if (!holds) return false;
    if (slice.spend(1)) yield;
  }
  return true;
}

function* rangeHolds(readView: ReadView, compare: Compare, scan: KeyScan, slice: Slice): Work<boolean> {
  try {
    let isEmpty = true;
    for (let step = scan.step(); step !== 'end'; step = scan.step()) {
      if (step === 'live') isEmpty = false;
      if (step === 'live' && !keyHolds(readView, compare, scan, slice)) return false;
      if (slice.spend(1)) yield;
    }
    return !isEmpty || missingHolds(compare);
  } finally {
    scan.close();
  }
}

const MISSING: Head = { main: 0, sub: 0, create: 0, version: 0, lease: 0n, deleted: false };

const missingHolds = (compare: Compare): boolean =>
  compare.target !== TARGET_VALUE && resultHolds(compare.result, compareField(compare, MISSING));

function keyHolds(readView: ReadView, compare: Compare, { key, head }: Pick<KeyScan, 'key' | 'head'>, slice: Slice): boolean {
  if (compare.target !== TARGET_VALUE) return resultHolds(compare.result, compareField(compare, head));
  const value = readView.value(key, head);
  slice.charge(extraCost(value.length));
  return resultHolds(compare.result, compareBytes(value, compare.value));
}

function compareField(compare: Compare, head: Head): number {
  switch (compare.target) {
    case 0:
      return head.version - compare.version;
    case 1:
      return head.create - compare.createRevision;
    case 2:
      return head.main - compare.modRevision;
    case 4:
      return head.lease === compare.lease ? 0 : head.lease < compare.lease ? -1 : 1;
    default:
      return 0;
  }
}

/** An unknown operator holds, as in etcd; requests that carry one are refused before they get here. */
function resultHolds(result: number, order: number): boolean {
  switch (result) {
    case 0:
      return order === 0;
    case 1:
      return order > 0;
    case 2:
      return order < 0;
    case 3:
      return order !== 0;
    default:
      return true;
  }
}
