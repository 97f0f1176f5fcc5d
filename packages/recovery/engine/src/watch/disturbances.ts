// Remembers when the callers of each component last had a reason for errors: an instance was stopped or started, or none served.
import { type HealthEvidence, isElsewhere, isReporting, type ReportedState, serves, stateIn } from '@reknit/health';

const isUp = (state: ReportedState): boolean => serves(state) || state === 'finished';

export class Disturbances {
  readonly #lastAt: Map<string, number> = new Map();
  /** The state of each instance at the last review, by component. */
  #states: ReadonlyMap<string, ReadonlyMap<string, ReportedState>> = new Map();

  review({ hosts }: HealthEvidence, now: number): void {
    const states = new Map<string, Map<string, ReportedState>>();
    for (const { name, report } of hosts.filter(isReporting))
      for (const each of report.subjects)
        if (each.component !== undefined && !isElsewhere(each))
          states.set(each.component, (states.get(each.component) ?? new Map()).set(`${each.subject} ${name}`, stateIn(each)));
    for (const [component, instances] of states) {
      const before = this.#states.get(component) ?? instances;
      // A quick restart may show only as the verification that follows it. The end of that disturbs nobody.
      const hasMoved = ([key, state]: [string, ReportedState]): boolean =>
        before.get(key) !== state && !(before.get(key) === 'degraded' && state === 'running');
      if (before.size !== instances.size || [...instances].some(hasMoved) || ![...instances.values()].some(isUp))
        this.#lastAt.set(component, now);
    }
    // All its hosts are silent.
    for (const component of this.#lastAt.keys()) if (!states.has(component)) this.#lastAt.set(component, now);
    for (const component of this.#states.keys()) if (!states.has(component)) this.#lastAt.set(component, now);
    this.#states = states;
  }

  lastOf(components: readonly string[]): number {
    return Math.max(0, ...components.map((each) => this.#lastAt.get(each) ?? 0));
  }

  /** Nothing is compared at present. */
  forget(): void {
    if (this.#states.size === 0) return;
    this.#states = new Map();
    this.#lastAt.clear();
  }
}
