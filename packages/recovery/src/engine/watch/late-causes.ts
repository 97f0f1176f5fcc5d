// A page does not wait for its cause. One that is found later, or that corrects the page, follows under the same incident.
import type { Millis } from '@reknit/base';
import { type Incident, isAboutCondition, isFinal } from '../../model/incident.js';
import type { RootCause } from '../../model/root-cause.js';
import type { HealthCondition } from '../../report/health/condition.js';
import { asOfNow } from '../../report/health/outdated-causes.js';
import { hasBecomeWrong, isBetterCause, STEADY_MS } from '../../report/pages/corrections.js';
import { describeProblem, rootCauseOf } from '../../report/pages/page-text.js';
import type { Page } from '../../state/journal/entries.js';
import type { HostContext } from '../host-context.js';
import type { ProblemIncidents } from '../problem-incidents.js';
import type { Reporter } from '../reporter.js';

interface Options {
  readonly host: HostContext;
  readonly reporter: Reporter;
  readonly incidents: ProblemIncidents;
}

interface OpenPage {
  readonly page: Page;
  readonly incident: Incident;
  readonly lead: HealthCondition;
  readonly conditions: readonly HealthCondition[];
}

export class LateCauses {
  readonly #options: Options;
  readonly #wrongSince: WeakMap<Page, Millis> = new WeakMap();
  /** The pages whose service has been back. Another cause is then a new failure, which must not wait. */
  readonly #relieved: WeakSet<Page> = new WeakSet();

  constructor(options: Options) {
    this.#options = options;
  }

  review(conditions: readonly HealthCondition[]): void {
    const { unresolvedPages, incidents } = this.#options.host.journal.memory;
    for (const page of [...unresolvedPages.values()]) {
      const lead = conditions.find(({ id }) => id === page.conditions?.[0]);
      const incident = incidents.get(page.incident);
      if (lead === undefined || incident === undefined) continue;
      if (lead.state === 'ok') this.#relieved.add(page);
      const isOver = page.outage ? !lead.outage : isFinal(incident);
      if (isOver || lead.expected) this.#wrongSince.delete(page);
      else this.#follow({ page, incident, lead, conditions });
    }
  }

  #follow(open: OpenPage): void {
    const { page, incident, lead, conditions } = open;
    const present = rootCauseOf(lead, conditions);
    const recorded = incident.tracedCause ?? incident.rootCause;
    // The record keeps its best cause, which may be the very one that a correction has replaced.
    const isRecordCurrent = !isAboutCondition(incident) && !isFinal(incident) && !page.key.includes('/corrected-');
    const found = isRecordCurrent ? recorded && asOfNow(recorded, conditions) : present;
    if (found !== undefined && isBetterCause(found, page.rootCause))
      this.#send(open, found, `${found.confidence}-${found.change === undefined ? 'cause' : 'change'}`);
    if (this.#isCorrectionDue(open, present)) this.#send(open, present, `corrected-${present?.name ?? 'unknown'}`);
  }

  #isCorrectionDue({ page, lead, conditions }: OpenPage, present: RootCause | undefined): boolean {
    const { journal, runtime } = this.#options.host;
    const isLatest = journal.memory.unresolvedPages.get(page.incident) === page;
    // While other instances serve, the condition's cause may be that of another instance than the paged one.
    if (!isLatest || !lead.outage || page.rootCause === undefined || !hasBecomeWrong(page.rootCause, present, conditions)) {
      this.#wrongSince.delete(page);
      return false;
    }
    const since = this.#wrongSince.get(page) ?? runtime.clock.now();
    this.#wrongSince.set(page, since);
    return this.#relieved.has(page) || runtime.clock.now() - since >= STEADY_MS;
  }

  /** The reporter sends each turn once, so causes that alternate do not page for ever. */
  #send({ page, incident, lead, conditions }: OpenPage, rootCause: RootCause | undefined, turn: string): void {
    const { reporter, incidents } = this.#options;
    const scope = {
      conditions: page.conditions ?? [],
      ...(page.outage && { outage: page.outage }),
      ...(rootCause && { rootCause }),
    };
    reporter.page(incident, describeProblem(lead, conditions), turn, page.next, scope);
    if (
      rootCause !== undefined &&
      isAboutCondition(incident) &&
      !isFinal(incident) &&
      isBetterCause(rootCause, incident.rootCause)
    )
      incidents.noteRootCause(incident, rootCause);
  }
}
