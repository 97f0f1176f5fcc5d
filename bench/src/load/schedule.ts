// A schedule makes requests due at a constant rate. A late caller gets all that have become due, each with its due time.
// Latencies that count from there hide no stall of the server or of the generator ("coordinated omission").

export class Schedule {
  readonly #startMs: number;
  readonly #perSecond: number;
  #taken = 0;

  constructor(startMs: number, perSecond: number) {
    this.#startMs = startMs;
    this.#perSecond = perSecond;
  }

  get taken(): number {
    return this.#taken;
  }

  /** Takes the next request if it was due by `now`, and returns its due time. */
  next(now: number): number | undefined {
    // Multiply each time, because a sum of intervals would drift.
    const at = this.#startMs + (this.#taken * 1000) / this.#perSecond;
    if (at > now) return undefined;
    this.#taken++;
    return at;
  }
}
