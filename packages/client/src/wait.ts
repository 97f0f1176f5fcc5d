// One signal for a wait that other signals, or a time limit, may end.
import type { MessageCode } from '@reknit/base/codes';
import { onAbort } from './abort.js';
import type { Caller } from './caller.js';
import { Code, detailed, EtcdError } from './errors.js';

export interface Timeout {
  readonly message: string;
  readonly detailCode?: MessageCode;
}

export class Wait implements Disposable {
  /** It is set if the time limit has ended the wait. */
  timeout: EtcdError | undefined;
  readonly #controller: AbortController = new AbortController();
  readonly #cleanUps: (() => void)[] = [];

  constructor(caller: Caller, timeoutMs: number | undefined, describeTimeout: () => Timeout) {
    if (timeoutMs === undefined) return;
    if (!(timeoutMs >= 0)) throw new RangeError(`timeoutMs: ${timeoutMs} is not a number of milliseconds`);
    const timer = caller.after(Number(timeoutMs), () => {
      if (this.signal.aborted) return;
      const timeout = describeTimeout();
      this.timeout = detailed(new EtcdError(Code.deadlineExceeded, timeout.message, 'refused', 'timeout'), timeout);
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
