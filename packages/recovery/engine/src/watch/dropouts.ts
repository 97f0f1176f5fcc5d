// Counts how often this agent has lost contact with each other host. Each loss alone is too short for a page.
import type { Millis } from '@reknit/base';
import { type HostEvidence, isInMaintenance, isReporting } from '@reknit/health';
import { type Dropouts, FRESH_MS, seriesOf, withFailure } from '@reknit/model';

/** An agent that has stood still for longer has not read the reports that wait for it. */
const LATE_AFTER_MS: Millis = FRESH_MS / 2;

interface Contact {
  readonly isHeard: boolean;
  /** The time of a loss is the last one at which it was seen to last. */
  readonly losses: readonly { readonly at: Millis }[];
  /** It is set while the last of the losses lasts. */
  readonly lostSince?: Millis;
}

const isExcused = (host: HostEvidence): boolean =>
  host.hasLeft === true || host.report?.isStopping === true || isInMaintenance(host.report, host);

export class DropoutCounter {
  #contacts: Map<string, Contact> = new Map();
  #isolations: Contact['losses'] = [];
  #lookedAt: Millis = Number.NEGATIVE_INFINITY;

  look(others: readonly HostEvidence[], now: Millis): void {
    const isLate = now - this.#lookedAt > LATE_AFTER_MS;
    this.#lookedAt = now;
    if (isLate) return;
    this.#contacts = new Map(others.map((host) => [host.name, this.#follow(host, now)]));
    this.#noteIsolation(now);
  }

  /** An agent that loses all its peers at once is cut off itself, so that counts against its own host. */
  #noteIsolation(now: Millis): void {
    const all = [...this.#contacts];
    const justLost = all.filter(([, { lostSince }]) => lostSince !== undefined && now - lostSince <= FRESH_MS);
    if (justLost.length < 2 || all.some(([, { isHeard }]) => isHeard)) return;
    for (const [name, { losses }] of justLost) this.#contacts.set(name, { isHeard: false, losses: losses.slice(0, -1) });
    this.#isolations = withFailure(this.#isolations, { at: now });
  }

  #follow(host: HostEvidence, now: Millis): Contact {
    const { isHeard: wasHeard, losses, lostSince }: Contact = this.#contacts.get(host.name) ?? { isHeard: false, losses: [] };
    const isHeard = isReporting(host);
    const wasLost = lostSince !== undefined;
    if (isHeard || isExcused(host) || !(wasHeard || wasLost)) return { isHeard, losses };
    return { isHeard, lostSince: lostSince ?? now, losses: withFailure(wasLost ? losses.slice(0, -1) : losses, { at: now }) };
  }

  report(ownName: string, now: Millis): readonly Dropouts[] | undefined {
    const all = [...this.#contacts, [ownName, { losses: this.#isolations }] as const].flatMap(([host, { losses }]) => {
      const series = seriesOf(losses, now);
      return series === undefined ? [] : { host, ...series };
    });
    return all.length === 0 ? undefined : all;
  }
}
