// A merge of sorted runs keeps them in a binary heap, ordered by their next items.

type Compare<Run> = (left: Run, right: Run) => number;

/** Restores the order after an item was taken from the first run. A run that has ended leaves the heap. */
export function reorderFirst<Run>(heap: Run[], hasEnded: boolean, compare: Compare<Run>): void {
  const moved = hasEnded ? heap.pop()! : heap[0]!;
  if (heap.length > 0 && (hasEnded || !staysFirst(heap, compare))) siftDown(heap, moved, compare);
}

/** Items that were added in their order come from one run after another. */
const staysFirst = <Run>(heap: readonly Run[], compare: Compare<Run>): boolean =>
  (heap.length < 2 || compare(heap[0]!, heap[1]!) < 0) && (heap.length < 3 || compare(heap[0]!, heap[2]!) < 0);

/** Puts `run` in the place of the first. It mostly belongs near the leaves, so searching from there saves half the comparisons. */
function siftDown<Run>(heap: Run[], run: Run, compare: Compare<Run>): void {
  let at = 0;
  for (let child = 1; child < heap.length; child = 2 * at + 1) {
    if (child + 1 < heap.length && compare(heap[child + 1]!, heap[child]!) < 0) child++;
    heap[at] = heap[child]!;
    at = child;
  }
  for (let parent = (at - 1) >> 1; at > 0 && compare(run, heap[parent]!) < 0; parent = (at - 1) >> 1) {
    heap[at] = heap[parent]!;
    at = parent;
  }
  heap[at] = run;
}
