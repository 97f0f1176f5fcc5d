// A merge sort that yields after each small piece of work. Sorting a million leases at once would stop a member for a second.

const ITEMS_PER_STEP = 1024;

export function* sortInSteps<T>(items: readonly T[], compare: (left: T, right: T) => number): Generator<void, T[]> {
  if (items.length <= ITEMS_PER_STEP) {
    yield;
    return items.toSorted(compare);
  }
  const middle = items.length >> 1;
  const left = yield* sortInSteps(items.slice(0, middle), compare);
  const right = yield* sortInSteps(items.slice(middle), compare);
  const merged: T[] = [];
  for (let leftAt = 0, rightAt = 0; merged.length < items.length;) {
    const takesLeft = rightAt === right.length || (leftAt < left.length && compare(left[leftAt]!, right[rightAt]!) <= 0);
    merged.push(takesLeft ? left[leftAt++]! : right[rightAt++]!);
    if (merged.length % (8 * ITEMS_PER_STEP) === 0) yield;
  }
  return merged;
}
