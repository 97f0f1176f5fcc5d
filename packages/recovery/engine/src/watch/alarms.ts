// Turns conditions into incidents and pages, and ends them. Hosts that reach each other agree on one page for each cause without a
// quorum: a host proposes its page in its report, and sends it a moment later unless another host that goes first has proposed too.
//
// A supervisor's page for a failure that it cannot repair is held in the journal while another page covers its cause.

import type { Millis } from '@reknit/base';
import type { FleetLink } from '@reknit/fleet';
import {
  AFTER_CAUSE_MS,
  type Alarm,
  accountAlong,
  accountOf,
  audienceOfConditions,
  BACKUP_ID,
  conditionId,
  covers,
  type Doubt,
  deriveConditions,
  describeEnd,
  duePages,
  type Episodes,
  episodeOf,
  followEpisodes,
  followUpsOf,
  type HealthCondition,
  type HealthEvidence,
  isBetterCause,
  isCleared,
  isLasting,
  isReporting,
  type PageScope,
  reasonIn,
  SETTLED_MS,
  type SubjectReport,
  sayProblem,
  untoldUnder,
  withAccount,
  withCallersChanges,
  withChain,
} from '@reknit/health';
import type { HumanPage as Page } from '@reknit/model';
import { BACKUP_SUBJECT, isAboutCondition, isClosed, isFinal, shiftedFacts } from '@reknit/model';
import type { HostContext } from '../host-context.js';
import type { ProblemIncidents } from '../problem-incidents.js';
import type { Reporter } from '../reporter.js';
import { ForeignAlarms } from './foreign-alarms.js';
import { conditionIdOf, ownAlarms, type Scope, scopeOf } from './own-alarms.js';
import { isUnverified, probationMs } from './probation.js';

/** A proposal reaches the other hosts at once. This is a little less than the time until the next review. */
const PROPOSAL_MS: Millis = 400;
/** Between agents that are short of CPU it takes longer, above all through a third host. The page of an outage cannot wait for that. */
const STALLED = { latenessMs: 50, proposalMs: 3000 };
/** A member serves reads a moment before its alarms are read. */
const ALARMS_KNOWN_MS: Millis = 1000;

export interface AlarmsOptions {
  readonly host: HostContext;
  readonly name: string;
  readonly reporter: Reporter;
  readonly incidents: ProblemIncidents;
  readonly fleet?: FleetLink | undefined;
  readonly evidence: () => HealthEvidence;
}

/** What one review knows. */
interface Review {
  readonly now: Millis;
  readonly conditions: readonly HealthCondition[];
  readonly open: readonly Alarm[];
  /** The open pages and the coming ones, including those that this review sends or proposes. */
  readonly alarms: Alarm[];
  readonly hasPeers: boolean;
  readonly proposals: Map<string, Proposal>;
}

interface Proposal {
  readonly alarm: Alarm;
  readonly at: Millis;
}

const pageScope = ({ conditions, isOutage }: Scope): PageScope => ({ conditions, ...(isOutage ? { outage: true } : {}) });

const memberReports = ({ hosts }: HealthEvidence): readonly SubjectReport[] =>
  hosts.flatMap(({ report }) => report?.subjects.filter(({ component }) => component === undefined) ?? []);

/** A member that is stopped or starting shows no alarm, although it may have one. */
const isWritable = ({ activity, refusesWrites, fullKeyspaces }: SubjectReport): boolean =>
  (activity === 'serving' || activity === 'impaired') && refusesWrites !== true && fullKeyspaces === undefined;

export class Alarms {
  /** The pages that this host tells the others about. */
  shared: readonly Alarm[] = [];
  readonly #options: AlarmsOptions;
  readonly #foreign: ForeignAlarms = new ForeignAlarms();
  readonly #doubts: WeakMap<Page, Doubt> = new WeakMap();
  /** The keys of the pages that an earlier agent has left held. */
  readonly #inherited: ReadonlySet<string>;
  #episodes: Episodes = new Map();
  /** The conditions at the last review. */
  #conditions: readonly HealthCondition[] = [];
  /** The open pages of all hosts at the last review. */
  #open: readonly Alarm[] = [];
  #proposals: ReadonlyMap<string, Proposal> = new Map();
  /** These two hold a time by incident: since when its cause is gone, and when its held page was last covered. */
  #clearedSince: ReadonlyMap<string, Millis> = new Map();
  #coveredAt: ReadonlyMap<string, Millis> = new Map();
  /** The kept copies that the pages of each incident have named. */
  #keptTold: Map<string, readonly string[]> = new Map();
  /** Since when each member has served without an alarm. */
  #writableSince: ReadonlyMap<string, Millis> = new Map();

  constructor(options: AlarmsOptions) {
    const { host, reporter } = options;
    this.#options = options;
    this.#inherited = new Set(reporter.pager.held().map(({ key }) => key));
    reporter.screen = {
      scopeOf: (page) => this.#scopeOfUnheld(page),
      conditions: () => this.#conditions,
      present: () => deriveConditions(options.evidence()),
      onHeld: () => host.runtime.clock.soon(() => host.hasEnded || this.review()),
      isStillUnwell: (page) => this.#isStillUnwell(page.subject) || this.#isStillOut(page) || this.#mayRelapse(page),
    };
  }

  /** Returns undefined for a condition that is ok or expected. */
  lastingMs(conditionId: string): Millis | undefined {
    const episode = this.#episodes.get(conditionId);
    return episode && this.#options.host.runtime.clock.now() - episode.since;
  }

  /** Sends and ends what is due. Returns the conditions that it has found. */
  review(manner: 'by-agreement' | 'alone' = 'by-agreement'): readonly HealthCondition[] {
    const { host, name, reporter, fleet } = this.#options;
    const now = host.runtime.clock.now();
    const evidence = this.#options.evidence();
    const conditions = deriveConditions(evidence);
    this.#conditions = conditions;
    const writable = memberReports(evidence).filter(isWritable);
    this.#writableSince = new Map(writable.map(({ subject }) => [subject, this.#writableSince.get(subject) ?? now]));
    const others = evidence.hosts.filter(({ isLocal }) => isLocal !== true);
    const foreign = this.#foreign.look(others, { name, canPage: reporter.pager.hasChannels }, now);
    const own = ownAlarms(host, reporter.pager, conditions);
    const isComplete = others.every(isReporting);
    const cleared = [...own, ...foreign.open, ...foreign.inherited].filter((alarm) => isCleared(alarm, conditions, isComplete));
    this.#clearedSince = new Map(cleared.map(({ incident }) => [incident, this.#clearedSince.get(incident) ?? now]));
    const open = [...own, ...foreign.open].filter((alarm) => !this.#isOnProbation(alarm, now));
    const fresh = open.filter(({ incident }) => !this.#open.some((known) => known.incident === incident));
    this.#open = open;
    this.#episodes = followEpisodes(this.#episodes, { now, conditions, alarms: open }, fresh);
    const hasPeers = manner === 'by-agreement' && others.some(isReporting);
    const review: Review = { now, conditions, open, alarms: [...open, ...foreign.coming], hasPeers, proposals: new Map() };
    this.#dropOutdated(evidence);
    this.#releaseHeld(review, manner);
    this.#sendFollowUps(review);
    this.#sendKeptCopies(conditions);
    this.#widenAudiences(own, review);
    const leftToOthers = others.some(({ report }) => report?.canPage) ? conditionId('host', name) : undefined;
    for (const group of duePages(this.#episodes, { leftToOthers, ...review })) this.#raise(group, review);
    this.#proposals = review.proposals;
    this.#endCleared([...own, ...foreign.inherited], review);
    const proposed = [...review.proposals.values()].map(({ alarm }) => alarm);
    const shared = [...ownAlarms(host, reporter.pager, conditions), ...proposed, ...foreign.inherited];
    const isNews = JSON.stringify(shared) !== JSON.stringify(this.shared);
    this.shared = shared;
    if (isNews) fleet?.announce();
    return conditions;
  }

  /** Returns true once the other hosts have had the time to object. Until then the page is proposed. */
  #isAgreed(alarm: Alarm, { now, hasPeers, proposals, alarms }: Review): boolean {
    const before = this.#proposals.get(alarm.incident);
    // The others could not object to the page of an outage while it was proposed as a milder one.
    const at = before === undefined || (alarm.isOutage && !before.alarm.isOutage) ? now : before.at;
    const isSlow = !alarm.isOutage && this.#options.host.detector.ownLateness(now) > STALLED.latenessMs;
    const isAgreed = !hasPeers || now - at >= (isSlow ? STALLED.proposalMs : PROPOSAL_MS);
    if (!isAgreed) proposals.set(alarm.incident, { alarm, at });
    alarms.push(alarm);
    return isAgreed;
  }

  #raise(group: readonly HealthCondition[], review: Review): void {
    const [lead, ...effects] = group;
    if (lead === undefined) return;
    const scope = { conditions: group.map(({ id }) => id), isOutage: lead.outage === true };
    if (!this.#isAgreed({ incident: lead.id, subject: lead.id, ...scope, stage: 'proposed' }, review)) return;
    this.#options.incidents.openFor(lead, {
      ...sayProblem(lead, effects, review.conditions),
      // A page's command is typed on the host that has sent it.
      next: lead.nextOn === undefined ? (lead.next ?? 'reknit status') : 'reknit status',
      onsetAgoMs: review.now - (episodeOf(this.#episodes, lead)?.since ?? review.now),
      scope: { ...pageScope(scope), ...accountAlong(lead, review.conditions) },
    });
  }

  /** A held page is out of date once its instance serves on another host, or is no longer declared. */
  #dropOutdated({ hosts }: HealthEvidence): void {
    const { host, reporter } = this.#options;
    const serves = (subject: string): boolean =>
      hosts
        .filter(isReporting)
        .some(({ report }) => report.subjects.some((each) => each.subject === subject && each.activity === 'serving'));
    const hasMoved = (subject: string): boolean => host.places.elsewhere(subject) !== undefined && serves(subject);
    // The page of a failover has its component as the subject.
    const isRemoved = (subject: string): boolean =>
      conditionIdOf(host, subject) === undefined && host.driver.subjects.every((each) => host.policy(each).group !== subject);
    reporter.pager.resolve(host.wall(), ({ held, subject }) => held === true && (hasMoved(subject) || isRemoved(subject)));
  }

  #releaseHeld(review: Review, manner: 'by-agreement' | 'alone'): void {
    const { host, reporter } = this.#options;
    const { now, conditions } = review;
    const coveredAt = new Map<string, Millis>();
    for (const page of reporter.pager.held()) {
      const { incident, subject } = page;
      const last = this.#isCovered(page, review.open, conditions) ? now : this.#coveredAt.get(incident);
      if (last !== undefined) coveredAt.set(incident, last);
      if ((last !== undefined && now - last < AFTER_CAUSE_MS) || this.#isCovered(page, review.alarms, conditions)) continue;
      if (manner === 'alone' || host.examinations?.awaited(subject) === undefined) this.#release(page, review);
    }
    this.#coveredAt = coveredAt;
  }

  #release(page: Page, review: Review): void {
    const { host, reporter } = this.#options;
    const { incident, subject } = page;
    const { conditions } = review;
    const own = conditions.find(({ id }) => id === conditionIdOf(host, subject));
    // It waits while the failure is over or excused, for example by a maintenance. The backup's condition may lag behind.
    if (subject !== BACKUP_SUBJECT && (own?.state === 'ok' || own?.expected === true)) return;
    // The problem that an earlier agent has seen may have ended while this host was away.
    if (subject === BACKUP_SUBJECT && this.#inherited.has(page.key) && own?.state !== 'down' && own?.state !== 'degraded') return;
    const scope = scopeOf(host, subject, conditions);
    if (!this.#isAgreed({ incident, subject, ...scope, stage: 'proposed' }, review)) return;
    const record = host.journal.memory.incidents.get(incident);
    const rootCause = withChain(host.examinations?.explanationOf(subject) ?? record?.rootCause, own, conditions);
    const facts = shiftedFacts(host.examinations?.factsOf(subject) ?? record?.facts, host.skewMs());
    const account = accountOf({ rootCause, facts: withCallersChanges(facts, own, conditions) }, conditions);
    const worded = withAccount(withRefusal(page, own, conditions, this.#options.evidence()), account);
    reporter.pager.release(worded, pageScope(scope));
  }

  #sendFollowUps({ conditions, now }: Review): void {
    const { host, reporter, incidents } = this.#options;
    for (const page of [...host.journal.memory.unresolvedPages.values()]) {
      const lead = conditions.find(({ id }) => id === page.conditions?.[0]);
      const incident = host.journal.memory.incidents.get(page.incident);
      if (lead === undefined || incident === undefined) continue;
      const { doubt, followUps } = followUpsOf({ page, incident, lead }, this.#doubts.get(page), conditions, now);
      this.#doubts.set(page, doubt);
      const scope = pageScope({ conditions: page.conditions ?? [], isOutage: page.outage === true });
      for (const { turn, ...account } of followUps) {
        // Another page of this incident has just been sent.
        if (host.journal.memory.unresolvedPages.get(page.incident) !== page) break;
        reporter.page(incident, reasonIn(lead), turn, page.next, { ...scope, ...account });
        const { rootCause } = account;
        if (rootCause && isAboutCondition(incident) && !isFinal(incident) && isBetterCause(rootCause, incident.rootCause))
          incidents.noteRootCause(incident, rootCause);
      }
    }
  }

  /** What an open page covers gets no page of its own, so the channels that have asked only for that must hear of this one. */
  #widenAudiences(own: readonly Alarm[], review: Review): void {
    const { host, reporter } = this.#options;
    const lasting = review.conditions.filter((each) => isLasting(each, this.#episodes, review.now));
    for (const alarm of own) {
      const page = host.journal.memory.unresolvedPages.get(alarm.incident);
      const incident = host.journal.memory.incidents.get(alarm.incident);
      const covered = untoldUnder(alarm, lasting, review);
      const lead = review.conditions.find(({ id }) => id === alarm.conditions[0]);
      const audiences = page && reporter.pager.widen(page, audienceOfConditions(covered));
      if (audiences === undefined || incident === undefined || lead === undefined) continue;
      const scope = { ...pageScope(alarm), ...accountAlong(lead, review.conditions), audiences, isWidening: true } as const;
      reporter.page(incident, reasonIn(lead), `widened-${audiences.length}`, page?.next, scope);
    }
  }

  /** An open page covers all that is wrong with a database, but a copy that is kept later needs a decision of its own. */
  #sendKeptCopies(conditions: readonly HealthCondition[]): void {
    const { host, reporter } = this.#options;
    const before = this.#keptTold;
    this.#keptTold = new Map();
    for (const page of [...host.journal.memory.unresolvedPages.values()]) {
      const lead = conditions.find(({ id }) => id === page.conditions?.[0]);
      // An instance that has waited for its volume may find a copy to keep on it.
      const kept = (lead?.roles ?? []).flatMap(({ isKept, subject, role }) =>
        isKept && (role === 'replica' || role === 'stopped') ? `${subject}-${role}` : [],
      );
      const incident = host.journal.memory.incidents.get(page.incident);
      const told = before.get(page.incident) ?? (page.next === lead?.next ? kept : []);
      this.#keptTold.set(page.incident, told);
      if (lead?.state !== 'degraded' || incident === undefined || page.outage || kept.every((each) => told.includes(each)))
        continue;
      this.#keptTold.set(page.incident, [...told, ...kept]);
      const scope = pageScope({ conditions: page.conditions ?? [], isOutage: false });
      const { acknowledged: _, ...unseen } = incident;
      reporter.page(unseen, reasonIn(lead), `kept-${kept.join()}`, lead.next ?? undefined, scope);
    }
  }

  /** Each kind of problem of the backup has its own page, so this host's other pages about the backup do not count. */
  #isCovered({ incident, subject }: Page, alarms: readonly Alarm[], conditions: readonly HealthCondition[]): boolean {
    const { host } = this.#options;
    const own = conditionIdOf(host, subject);
    const condition = conditions.find(({ id }) => id === own);
    const isSibling = (alarm: Alarm): boolean => subject === BACKUP_SUBJECT && host.journal.memory.incidents.has(alarm.incident);
    return (
      condition !== undefined &&
      alarms.some((alarm) => alarm.incident !== incident && !isSibling(alarm) && covers(alarm, condition, conditions))
    );
  }

  /** A page that has its own news, such as a plan to approve, reports the outage only if no other page does. */
  #scopeOfUnheld(page: Page): PageScope {
    const { host } = this.#options;
    const conditions = deriveConditions(this.#options.evidence());
    // Pages that were sent together cover each other, so their successors would all drop the outage.
    const hasReported = this.#open.some(({ incident, isOutage }) => incident === page.incident && isOutage);
    if (hasReported || !this.#isCovered(page, this.#open, conditions)) return pageScope(scopeOf(host, page.subject, conditions));
    return { conditions: [conditionIdOf(host, page.subject) ?? []].flat() };
  }

  /** One problem of the backup may end as another begins, and a restart of a member ends its incident but not its alarm. */
  #isStillUnwell(subject: string): boolean {
    const evidence = this.#options.evidence();
    if (subject === BACKUP_SUBJECT) return deriveConditions(evidence).some(({ id, state }) => id === BACKUP_ID && state !== 'ok');
    const reports = memberReports(evidence).filter((each) => each.subject === subject);
    if (reports.length === 0) return false;
    const now = this.#options.host.runtime.clock.now();
    return !reports.some(isWritable) || now - (this.#writableSince.get(subject) ?? now) < ALARMS_KNOWN_MS;
  }

  /** An instance of a database may be back before any primary takes writes, and a promoted one may hang. */
  #isStillOut({ held, conditions = [] }: Page): boolean {
    const own = this.#conditions.find(({ id }) => id === conditions[0]);
    if (held === true || own?.roles === undefined) return false;
    const primary = own.roles.find(({ role }) => role === 'primary')?.subject;
    const isFailing = ({ subject, activity }: SubjectReport): boolean => subject === primary && activity === 'failing';
    const { hosts } = this.#options.evidence();
    return own.outage === true || hosts.some((host) => isReporting(host) && host.report?.subjects.some(isFailing));
  }

  /** A new agent may be asked before its first review. */
  #mayRelapse({ incident }: Page): boolean {
    const { host, evidence } = this.#options;
    return probationMs(host, incident, this.#conditions.length > 0 ? this.#conditions : deriveConditions(evidence())) > 0;
  }

  /** A page that only waits for a relapse holds back no other page. */
  #isOnProbation({ incident, subject, isOutage }: Alarm, now: Millis): boolean {
    if (!isOutage || now - (this.#clearedSince.get(incident) ?? now) <= SETTLED_MS) return false;
    return subject.startsWith('component/') || probationMs(this.#options.host, incident, this.#conditions) > 0;
  }

  #endCleared(alarms: readonly Alarm[], { now, conditions }: Review): void {
    const { host } = this.#options;
    for (const alarm of alarms) {
      const clearedMs = now - (this.#clearedSince.get(alarm.incident) ?? now);
      if (clearedMs < SETTLED_MS || clearedMs < probationMs(host, alarm.incident, conditions)) continue;
      const lead = conditions.find(({ id }) => id === alarm.conditions[0]);
      if (!isUnverified(host, lead)) this.#end(alarm, describeEnd(alarm, conditions));
    }
  }

  #end(alarm: Alarm, text: string): void {
    const { host, reporter, incidents } = this.#options;
    if (alarm.of !== undefined)
      return this.#foreign.end(alarm) ? reporter.endForeignPage(alarm, pageScope(alarm), text) : undefined;
    const incident = host.journal.memory.incidents.get(alarm.incident);
    const isOwn = incident === undefined || isAboutCondition(incident);
    // A supervisor's page ends with its incident. But that may have expired, or still wait for a person while the service is back.
    if (isOwn || (alarm.isOutage ? isClosed(incident) : isFinal(incident))) reporter.endPage(alarm.incident);
    if (incident !== undefined && isOwn && !isFinal(incident)) incidents.resolve(incident, text);
  }
}

/** A supervisor's page names only its fault class, although the clients of the whole store, or of a keyspace, fail. */
function withRefusal(
  page: Page,
  own: HealthCondition | undefined,
  conditions: readonly HealthCondition[],
  evidence: HealthEvidence,
): Page {
  if (own === undefined) return page;
  // The condition of a keyspace is read less often than the member.
  const hasFullShards = memberReports(evidence).some(({ subject, fullKeyspaces }) => subject === page.subject && fullKeyspaces);
  if (!hasFullShards && !conditions.some(({ refusesWrites, causedBy }) => refusesWrites && causedBy === own.id)) return page;
  return { ...page, reason: undefined, code: own.code, next: own.next ?? 'reknit status' };
}
