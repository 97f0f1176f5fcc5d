// Measures how long a service has been stopped, across the states that one stop goes through.
import type { Millis } from '@reknit/base';
import type { OwnerState } from '@reknit/model';
import { type ServiceState, uptimeMs } from '@reknit/owners';

export class StopClock {
  #sinceMs: Millis | undefined;
  #hasSeenState = false;

  get stoppedMs(): Millis | undefined {
    return this.#sinceMs === undefined ? undefined : uptimeMs() - this.#sinceMs;
  }

  /** @param now the wall clock */
  note(standing: OwnerState, state: ServiceState | undefined, now: number): void {
    // The owner dates a stop from before this agent. The time in which the machine was off does not count.
    const earlierMs = !this.#hasSeenState && state?.phase === 'down' ? Math.max(0, now - (state.since ?? now)) : 0;
    this.#hasSeenState ||= state !== undefined;
    if (standing === 'stopped' || standing === 'missing') this.#sinceMs ??= Math.max(0, uptimeMs() - earlierMs);
    else this.#sinceMs = undefined;
  }
}
