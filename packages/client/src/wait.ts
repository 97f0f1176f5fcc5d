// One signal for a wait that other signals, or a time limit, may end.
import { onAbort } from './abort.js';
import type { Caller } from './caller.js';
import { Code, EtcdError } from './errors.js';

export class Wait implements Disposable {
  /** It is set if the time limit has ended the wait. */
  timeout: EtcdError | undefined;
  readonly #controller: AbortController = new AbortController();
  readonly #cleanUps: (() => void)[] = [];

  constructor(caller: Caller, timeoutMs: number | undefined, describeTimeout: () => string) {
    if (timeoutMs === undefined) return;
    if (!(timeoutMs >= 0)) throw new RangeError(`timeoutMs: ${timeoutMs} is not a number of milliseconds`);
    const timer = caller.after(Number(timeoutMs), () => {
      if (this.signal.aborted) return;
      this.timeout = new EtcdError(Code.deadlineExceeded, describeTimeout(), 'refused', 'timeout');
      this.#controller.abort();
    });
    this.#cleanUps.push(() => timer.cancel());
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  endOn(source: AbortSignal | undefined): this {
    if (source?.aborted) this.#controller.abort();
    this.#cleanUps.push(onAbort(source, () => this.#controller.abort()));
    return this;
  }

  [Symbol.dispose](): void {
    for (const cleanUp of this.#cleanUps) cleanUp();
  }
}
