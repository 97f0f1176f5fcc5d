// A run is computed once and kept as frames, one for each moment at which something changed. Going back is a lookup.

export interface Timed {
  readonly at: number;
}

/** Returns how many of the ordered items lie at or before `now`. */
export function countUntil(items: readonly Timed[], now: number): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (items[middle]!.at <= now) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Every run has a frame at time 0. */
export const frameAt = <Frame extends Timed>(frames: readonly Frame[], now: number): Frame =>
  frames[countUntil(frames, now) - 1]!;
