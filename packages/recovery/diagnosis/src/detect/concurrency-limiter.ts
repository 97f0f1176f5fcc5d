// Limits how many probes run at a time over all subjects. The others wait in order. Without a limit, a hundred probes
// that are due together would each measure the others' delay.

/** This is far more than one machine's components need, and far less than would exhaust its sockets and processes. */
const LANES = 16;

export class ConcurrencyLimiter {
  readonly #lanes: number;
  /** The queue has at most one entry for each detector, since none runs two probes at a time. */
  readonly #waiting: (() => void)[] = [];
  #busy = 0;

  constructor(lanes: number = LANES) {
    this.#lanes = lanes;
  }

  async run<Result>(work: () => Promise<Result>): Promise<Result> {
    if (this.#busy >= this.#lanes) await new Promise<void>((resolve) => void this.#waiting.push(resolve));
    else this.#busy++;
    try {
      return await work();
    } finally {
      const next = this.#waiting.shift();
      // The slot is handed to the next waiter instead of freed, so that no new caller can overtake it.
      if (next === undefined) this.#busy--;
      else next();
    }
  }
}
