interface Pace {
  /** Waits for the next look. Both functions get the number of looks so far. */
  readonly pause: (looks: number) => Promise<unknown>;
  readonly isOver: (looks: number) => boolean;
}

/** Repeats `look` until it returns a truthy value. A look follows every pause. @returns that value, or undefined once it is over */
export async function pollFor<Found>(look: () => Found | Promise<Found>, { pause, isOver }: Pace): Promise<Found | undefined> {
  for (let looks = 1; ; await pause(looks++)) {
    const found = await look();
    if (found) return found;
    if (isOver(looks)) return undefined;
  }
}
