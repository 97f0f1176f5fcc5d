export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Repeats `look` until it returns a truthy value. @returns that value, or undefined once the time is over */
export async function poll<Found>(
  withinMs: number,
  look: () => Found | Promise<Found>,
  everyMs: number = 50,
): Promise<Found | undefined> {
  for (const deadline = performance.now() + withinMs; ; await sleep(everyMs)) {
    const found = await look();
    if (found) return found;
    if (performance.now() > deadline) return undefined;
  }
}
