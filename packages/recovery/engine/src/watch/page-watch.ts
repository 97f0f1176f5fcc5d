// Runs the pager: it gathers the input, hands the pages to their delivery, and keeps the incidents of conditions in step.
import type { Millis } from '@reknit/base';
import type { FleetLink } from '@reknit/fleet';
import type { Alarm, HealthCondition, HealthEvidence, Need, Notice, PagerInput, PagerMemory, Subjects } from '@reknit/health';
import { BLANK_PAGER_MEMORY, decidePages, deriveConditions, type PageChannel, PageDelivery, pageOfNotice } from '@reknit/health';
import type { Incident } from '@reknit/model';
import { lastWordsOf, shiftedFacts } from '@reknit/model';
import { conditionIdOf } from '../condition-id.js';
import type { HostContext } from '../host-context.js';
import type { ProblemIncidents } from '../problem-incidents.js';
import type { Reporter } from '../reporter.js';
import { needOf } from './needs.js';
import type { FirstLook } from './options.js';

export interface PageWatchOptions {
  readonly host: HostContext;
  readonly name: string;
  readonly channels: readonly PageChannel[];
  readonly reporter: Reporter;
  readonly problems: ProblemIncidents;
  readonly fleet: FleetLink | undefined;
  readonly firstLook: FirstLook | undefined;
  /** Returns undefined in an engine without the model of health, which pages only what needs a person. */
  readonly evidence: () => HealthEvidence | undefined;
  /** The needs of failovers and of stranded instances. */
  readonly otherNeeds: () => readonly Need[];
}

export class PageWatch {
  readonly delivery: PageDelivery;
  /** The pages that this host tells the others about. */
  alarms: readonly Alarm[] = [];
  readonly #options: PageWatchOptions;
  #memory: PagerMemory = BLANK_PAGER_MEMORY;
  #isReviewDue = false;

  constructor(options: PageWatchOptions) {
    const { host, channels, reporter } = options;
    this.#options = options;
    this.delivery = new PageDelivery({
      runtime: host.runtime,
      journal: host.journal,
      channels,
      isJob: (subject) =>
        subject.startsWith('schedule/') ||
        host.driver.subjects.some(
          (each) =>
            [each, `component/${host.policy(each).group}`].includes(subject) &&
            (host.policy(each).oneShot ?? host.driver.ownerReport(each)?.isBackground) === true,
        ),
      onTold: ({ subject, incident }, text) => reporter.tell(subject, `${subject}: ${text} (incident ${incident})`),
    });
  }

  /** Returns undefined for a condition that is ok or expected. */
  lastingMs(conditionId: string): Millis | undefined {
    const episode = this.#memory.episodes.get(conditionId);
    return episode && this.#options.host.runtime.clock.now() - episode.since;
  }

  /** Sends and ends what is due. Returns the conditions that it has found. */
  review(evidence: HealthEvidence | undefined, manner: 'by-agreement' | 'alone' = 'by-agreement'): readonly HealthCondition[] {
    const { host, problems, fleet, firstLook } = this.#options;
    const conditions = evidence === undefined ? [] : deriveConditions(evidence);
    const { memory, pages, incidents, alarms, endsFirstLook } = host.readOnly(() =>
      decidePages(this.#memory, {
        ...this.#gather(evidence),
        conditions,
        isStopping: manner === 'alone',
        isFirstLook: firstLook?.isPending(),
      }),
    );
    this.#memory = memory;
    // The page is journalled first. If the agent dies in between, the next one still knows the page, and ends it.
    for (const page of pages) this.delivery.send(page);
    for (const change of incidents) problems.apply(change);
    if (endsFirstLook) firstLook?.end();
    const isNews = JSON.stringify(alarms) !== JSON.stringify(this.alarms);
    this.alarms = alarms;
    if (isNews) fleet?.announce();
    return conditions;
  }

  /** An incident that begins to need a person does not wait for the next regular review. */
  noteChange(incident: Incident, before: Incident | undefined): void {
    const { host, evidence } = this.#options;
    if (incident.acknowledged !== undefined && before?.acknowledged === undefined) this.delivery.forget(incident.id);
    const { kind, at } = incident.phase;
    const isNewNeed =
      (kind === 'escalated' || kind === 'awaiting-approval') && (before?.phase.kind !== kind || before.phase.at !== at);
    if (!isNewNeed || !this.delivery.hasChannels || this.#isReviewDue) return;
    this.#isReviewDue = true;
    host.runtime.clock.soon(() => {
      this.#isReviewDue = false;
      if (!host.hasEnded) this.review(evidence());
    });
  }

  notify(notice: Notice): void {
    const { host, name } = this.#options;
    this.delivery.send(pageOfNotice(notice, { at: host.wall(), host: name }, componentOf(host, notice.subject)));
  }

  #gather(evidence: HealthEvidence | undefined): Omit<PagerInput, 'conditions' | 'isStopping'> {
    const { host, name, channels, reporter, problems, otherNeeds } = this.#options;
    const { unresolvedPages, pageKeys, incidents } = host.journal.memory;
    const now = host.runtime.clock.now();
    const supervised = [...host.supervisors.values()].flatMap((each) => needOf(each, host.recall(each.subject).halt) ?? []);
    return {
      ...{ now, wall: host.wall(), stamp: host.stamp() },
      needs: [...supervised, ...problems.needs(), ...otherNeeds()],
      openPages: unresolvedPages,
      usedKeys: pageKeys,
      isDelivered: (page) => this.delivery.isDelivered(page),
      incidents,
      subjects: { ...subjectsOf(host, reporter), ...(evidence === undefined && { conditionIdOf: () => undefined }) },
      hosts: evidence?.hosts ?? [],
      host: name,
      agentId: host.agentId,
      channels,
      latenessMs: host.detector.ownLateness(now),
    };
  }
}

const componentOf = (host: HostContext, subject: string): string | undefined =>
  host.supervisors.has(subject) && host.role(subject).condition === 'component' ? host.policy(subject).group : undefined;

function subjectsOf(host: HostContext, { relayed }: Reporter): Subjects {
  const stateOf = (subject: string): string | undefined => host.supervisors.get(subject)?.state.kind;
  return {
    conditionIdOf: (subject) => conditionIdOf(host, subject),
    componentOf: (subject) => componentOf(host, subject),
    well: () => host.kin().flatMap(({ subject, isWell }) => (isWell ? subject : [])),
    hasFinished: (subject) => stateOf(subject) === 'finished',
    resolvedElsewhere(subject): string | undefined {
      const incident = relayed.get(subject)?.incident;
      return incident?.phase.kind === 'resolved' && stateOf(subject) === 'elsewhere' ? incident.id : undefined;
    },
    isBeingExamined: (subject) => host.examinations?.awaited(subject) !== undefined,
    findingsOf(incident): ReturnType<Subjects['findingsOf']> {
      const { subject, rootCause, tracedCause, facts } = incident;
      const lastWords = (host.supervisors.has(subject) ? host.driver.lastWords(subject) : undefined) ?? lastWordsOf(incident);
      return {
        rootCause: host.examinations?.explanationOf(subject) ?? (tracedCause?.change === undefined ? rootCause : tracedCause),
        facts: shiftedFacts(host.examinations?.factsOf(subject) ?? facts, host.skewMs()),
        ...(lastWords !== undefined && { lastWords }),
      };
    },
  };
}
