// Remembers when the diagnosis explained an outage without blaming a change. It has weighed the changes by their times,
// so the errors along its chain are no regression, however recent the last deploy is.
import type { Millis } from '@reknit/base';
import type { HealthCondition } from '@reknit/health';

/** A trace has heard the neighbours by then. Brief failures are left to the comparison, which counts them. */
const LASTING_MS: Millis = 10_000;

export class ExplainedFailures {
  #since: ReadonlyMap<string, number> = new Map();
  readonly #lastAt: Map<string, number> = new Map();

  review(conditions: readonly Pick<HealthCondition, 'name' | 'rootCause' | 'outage'>[], now: number): void {
    const names = conditions.flatMap(({ name, rootCause, outage }) =>
      !outage || rootCause === undefined || rootCause.change !== undefined
        ? []
        : [name, ...(rootCause.chain ?? []).map(({ component }) => component)],
    );
    this.#since = new Map(names.map((name) => [name, this.#since.get(name) ?? now]));
    for (const [name, since] of this.#since) if (now - since >= LASTING_MS) this.#lastAt.set(name, now);
  }

  /** Returns 0 if it has had no such failure. */
  lastOf(component: string): number {
    return this.#lastAt.get(component) ?? 0;
  }
}
