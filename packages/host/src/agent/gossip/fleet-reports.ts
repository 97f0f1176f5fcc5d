// Keeps the last health report of each other agent. If two agents cannot reach each other, a third passes their reports on, so that a cut
// between two hosts does not look like the loss of one.
import type { Millis } from '@reknit/base';
import type { HostReport } from '@reknit/health';
import { FRESH_MS } from '@reknit/model';
import type { Clock } from '@reknit/runtime';
import type { HealthViews } from './health-message.js';

/** Two reports in a row were missed. */
const ASK_OTHERS_AFTER_MS: Millis = 2200;

interface Heard {
  /** The monotonic time at which the agent sent it, at the earliest. */
  readonly at: Millis;
  readonly report: HostReport | undefined;
}

export class FleetReports {
  readonly #clock: Pick<Clock, 'now'>;
  /** These three are keyed by the agent's name. */
  readonly #heard: Map<string, Heard> = new Map();
  readonly #heardDirectlyAt: Map<string, Millis> = new Map();
  readonly #wants: Map<string, readonly string[]> = new Map();

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /**
   * @param health undefined if the sender has no report yet, or one that this version cannot read
   * @returns whether the report must be passed on at once, because hosts agree on a page within less than the time between two reports
   */
  note(from: string, health: HealthViews | undefined, travelMs: Millis): boolean {
    const isWanted = [...this.#wants.values()].some((agents) => agents.includes(from));
    const isUrgent = isWanted && JSON.stringify(health?.report.alarms) !== JSON.stringify(this.#heard.get(from)?.report?.alarms);
    const at = this.#clock.now() - travelMs;
    this.#heard.set(from, { at, report: health?.report });
    this.#heardDirectlyAt.set(from, at);
    this.#wants.set(from, health?.wants ?? []);
    for (const { agent, ageMs, report } of health?.relayed ?? [])
      if (at - ageMs > (this.#heard.get(agent)?.at ?? Number.NEGATIVE_INFINITY))
        this.#heard.set(agent, { at: at - ageMs, report });
    return isUrgent;
  }

  /** Returns undefined for an agent that has never been heard. */
  of(agent: string): { readonly ageMs: Millis; readonly report: HostReport | undefined } | undefined {
    const heard = this.#heard.get(agent);
    return heard && { ageMs: Math.round(this.#clock.now() - heard.at), report: heard.report };
  }

  /** @param others the names of all other agents that may be alive */
  viewsFor(to: string, report: HostReport, others: readonly string[]): HealthViews {
    const now = this.#clock.now();
    const wants = others.filter(
      (agent) => now - (this.#heardDirectlyAt.get(agent) ?? Number.NEGATIVE_INFINITY) > ASK_OTHERS_AFTER_MS,
    );
    const relayed = (this.#wants.get(to) ?? []).flatMap((agent) => {
      const { ageMs = Number.POSITIVE_INFINITY, report: theirs } = this.of(agent) ?? {};
      return theirs === undefined || ageMs > FRESH_MS ? [] : [{ agent, ageMs, report: theirs }];
    });
    return { report, wants, relayed };
  }
}
