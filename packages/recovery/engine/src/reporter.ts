// Passes the engine's records on to the journal, the subscribers of its events, the store, and humans.

import { said, say, textOf, type Wording, withCode } from '@reknit/base/codes';
import { SKEW_MIN_MS } from '@reknit/diagnosis';
import type { HealthCondition } from '@reknit/health';
import {
  type Account,
  accountOf,
  audienceOfConditions,
  effectsOf,
  endOf,
  isPageable,
  joinAudiences,
  type Notice,
  type PageContent,
  Pager,
  type PageScope,
  Publisher,
  withAccount,
  wordPage,
} from '@reknit/health';
import type { HumanPage as Page, PageAudience } from '@reknit/model';
import {
  BACKUP_SUBJECT,
  commandByHand,
  compareProgress,
  enter,
  formatSeconds,
  type Incident,
  inStamp,
  isAboutCondition,
  isClosed,
  isFinal,
  lastWordsOf,
  onWallClock,
  shiftAtStart,
  shiftedFacts,
  unpublishedIncidents,
  withSkew,
} from '@reknit/model';
import type { EngineEvent, EventAbout } from './events.js';
import type { HostContext } from './host-context.js';
import type { EngineOptions } from './options.js';
import { WITHHELD_TURN } from './supervisor/contract.js';

/** This is enough for weeks of trouble. Beyond it a page may come twice, with the same key. */
const PAGED_MAX = 1000;

/** Relates the pages of supervisors to the conditions. Without it each is sent at once. */
export interface PageScreen {
  scopeOf(page: Page): PageScope;
  /** A page is held in the journal until `Pager.release` is called. */
  onHeld(): void;
  /** The conditions at the last review. */
  conditions(): readonly HealthCondition[];
  /** The conditions as of now. */
  present(): readonly HealthCondition[];
  /** Whether the conditions contradict an announcement that its subject is healthy again. */
  isStillUnwell(page: Page): boolean;
}

export interface RelayedIncident {
  readonly incident: Incident;
  /** No host has reported on it for too long. */
  readonly isAbandoned: boolean;
}

export class Reporter {
  readonly pager: Pager;
  screen: PageScreen | undefined;
  /** The latest incident of each subject that has gone to another host, as that has last reported it. */
  readonly relayed: Map<string, RelayedIncident> = new Map();
  readonly #host: HostContext;
  readonly #hostName: string;
  readonly #publisher: Publisher;
  readonly #onEvent: ((event: EngineEvent) => void) | undefined;
  /** The keys of the pages that this agent process has sent. */
  readonly #paged: Set<string> = new Set();
  #sequence = 0;
  /** A page is sent before its incident is journalled. */
  #paging: Incident | undefined;

  /** @param onFurther the store has a further copy of an incident of this agent, because the controller had it in hand */
  constructor(host: HostContext, options: EngineOptions, onFurther: (incident: Incident) => void) {
    const { runtime, journal, store } = host;
    this.#host = host;
    this.#hostName = options.host ?? options.hostName ?? options.observer;
    this.#onEvent = options.onEvent;
    this.pager = new Pager({
      runtime,
      journal,
      channels: options.pages ?? [],
      audienceOf: (page) => this.#audienceOf(page),
      word: (page) => wordPage(this.#contentOf(page)),
      isJob: (subject) =>
        host.driver.subjects.some(
          (each) => host.policy(each).oneShot === true && [each, `component/${host.policy(each).group}`].includes(subject),
        ),
      onTold: ({ subject, incident }, text) => this.tell(subject, `${subject}: ${text} (incident ${incident})`),
    });
    this.#publisher = new Publisher(runtime.clock, store, {
      onPublished: (id, change) => journal.note({ kind: 'published', id, change }),
      onRefused: (id, reason) =>
        runtime.log.log('warn', `the record of incident ${id} could not be saved in the store: ${reason}`, { id }),
      onFurther: (stored) => {
        if (!journal.memory.incidents.has(stored.id)) return;
        const incident = inStamp(stored, host.skewMs());
        journal.note({ kind: 'incident', incident });
        onFurther(incident);
      },
    });
  }

  /** From here on the journal's times are in this agent's stamp. */
  noteStart(): void {
    const { journal, runtime } = this.#host;
    const at = this.#host.stamp();
    this.#noteSkew(shiftAtStart(journal.memory, { at, skewMs: this.#host.skewMs() }));
    journal.note({ kind: 'agent-started', at, process: runtime.processes.self });
    for (const left of [...journal.memory.incidents.values()].filter((each) => each.skewMs !== undefined && !isFinal(each)))
      journal.note({ kind: 'incident', incident: inStamp(left, this.#host.skewMs()) });
    if (journal.damagedLines === 0) return;
    this.tell(
      undefined,
      `the journal had ${journal.damagedLines} damaged lines; they are left out, and kept in ${journal.damagedPath}`,
    );
  }

  /** Sends what an earlier agent could not bring to the store or to a human. */
  sendBacklog(): void {
    for (const incident of unpublishedIncidents(this.#host.journal.memory, this.#host.stamp()))
      this.#publisher.publish(onWallClock(incident));
    // An engine without the model of health holds no page.
    if (this.screen === undefined) for (const page of this.pager.held()) this.pager.release(page, {});
    this.pager.begin();
  }

  /**
   * Returns the incident that an earlier agent has left open. A power failure may have taken the end of an older one from the
   * journal, and nobody else would close that. One that has moved belongs to another host.
   */
  takeLeftOpen(subject: string): Incident | undefined {
    const open = this.#host.incidents().filter((each) => each.subject === subject && !isFinal(each));
    for (const older of open.slice(0, -1).filter(({ runs }) => runs.at(-1)?.action !== 'relocate')) {
      const { text: reason, code } = say('incident.superseded');
      const expired = enter(older, { kind: 'expired', at: this.#host.stamp(), reason, code });
      this.publish(expired, 'phase', `${subject}: closed without action: ${reason}`);
    }
    return open.at(-1);
  }

  /** Reports what no supervisor does: the end of what was paged, and a wall clock that was set. */
  review(): void {
    this.pager.resolve(this.#host.wall(), (page) => this.#isOver(page) && this.screen?.isStillUnwell(page) !== true);
    const stepMs = this.#noteSkew(this.#host.skewMs());
    if (stepMs === 0) return;
    // An open incident moves with the clock, so that its age stays right.
    for (const open of this.#host.incidents().filter((each) => !isFinal(each)))
      this.#host.journal.note({ kind: 'incident', incident: withSkew(open, this.#host.skewMs()) });
    const step = `${formatSeconds(Math.abs(stepMs))} ${stepMs > 0 ? 'forward' : 'back'}`;
    this.tell(undefined, `the wall clock was set ${step}; pauses, budgets and durations go by the time that has passed`);
  }

  /** Journals the record, tells it, and sends it on its way to the store. */
  publish(stamped: Incident, change: 'phase' | 'progress', text: Wording): void {
    const { journal, runtime, repairLock } = this.#host;
    const known = journal.memory.incidents.get(stamped.id);
    if (known !== undefined && compareProgress(stamped, known) <= 0) return;
    const journalled = withSkew(stamped, this.#host.skewMs());
    journal.note({ kind: 'incident', incident: journalled });
    const incident = onWallClock(journalled);
    this.#publisher.publish(incident);
    // An incident that takes its place is opened in the same turn, and keeps the lock.
    if (isClosed(incident)) runtime.clock.soon(() => repairLock.review(incident.subject));
    const phase = incident.phase.kind;
    this.#emit(incident.subject, text, change === 'phase' ? { kind: 'phase', phase, incident } : { kind: 'progress', incident });
  }

  /** Journals a decision for `why`, and tells it. */
  tell(subject: string | undefined, wording: Wording): void {
    const text = textOf(wording);
    const at = this.#host.stamp();
    const times = this.#host.skewMs() === 0 ? { at } : { at, wallAt: this.#host.wall() };
    this.#host.journal.note({ kind: 'decision', decision: { ...times, ...(subject === undefined ? {} : { subject }), text } });
    this.#emit(subject, wording, { kind: 'decision' });
  }

  /** Tells what the controller writes for an agent that is gone. It is not journalled here. */
  tellForeign(incident: Incident, text: string): void {
    this.#emit(incident.subject, text, { kind: 'phase', phase: incident.phase.kind, incident });
  }

  /** Tells what another agent does with an incident that began here. */
  relay(incident: Incident, relay: 'follows' | 'gives-up', text: string): void {
    this.relayed.set(incident.subject, { incident, isAbandoned: relay === 'gives-up' });
    if (incident.phase.kind === 'resolved') this.pager.resolve(this.#host.wall(), ({ subject }) => subject === incident.subject);
    this.#emit(incident.subject, text, { kind: 'progress', incident, relay });
  }

  /** Tells a human at least once, unless one has acknowledged the incident. */
  page(incident: Incident, text: Wording, turn: string, next: string = commandByHand(incident, text), scope?: PageScope): void {
    const { id, subject, diagnosis, acknowledged } = incident;
    const key = `${id}/${turn}`;
    if (acknowledged !== undefined || this.#paged.has(key)) return;
    if (this.#paged.size >= PAGED_MAX) this.#paged.clear();
    this.#paged.add(key);
    const { driver, supervisors } = this.#host;
    const lastWords = (supervisors.has(subject) ? driver.lastWords(subject) : undefined) ?? lastWordsOf(incident);
    const page: Page = {
      key,
      at: this.#host.wall(),
      incident: id,
      subject,
      text: textOf(text),
      ...(scope === undefined && { reason: said(text) }),
      code: withCode(text, 'page.repair-failed').code,
      host: this.#hostName,
      next,
      ...(diagnosis === undefined ? {} : { verdict: diagnosis.verdict }),
      ...(lastWords === undefined ? {} : { lastWords }),
    };
    // A plan to approve, and any further page of an incident, is news whatever else has been paged. The plan for a lost quorum
    // is not: it is a last resort, and the page of the store leads to it.
    const isEscalation =
      turn === `${incident.attempt}` ||
      turn === WITHHELD_TURN ||
      subject === BACKUP_SUBJECT ||
      diagnosis?.verdict === 'quorum-lost';
    const isFirst = this.#host.journal.memory.unresolvedPages.get(id)?.held ?? !this.#host.journal.memory.unresolvedPages.has(id);
    if (this.screen === undefined || scope !== undefined || !isEscalation || !isFirst) {
      this.#paging = withSkew(incident, this.#host.skewMs());
      this.pager.page({
        ...withAccount(page, scope === undefined ? this.#accountOf(incident) : {}),
        ...(scope ?? this.screen?.scopeOf(page)),
      });
      this.#paging = undefined;
      return;
    }
    this.pager.page({ ...page, held: true });
    this.screen.onHeld();
  }

  #contentOf(page: Page): PageContent {
    const host = this.#host;
    const conditions = this.screen?.present();
    const [lead, ...named] = (page.conditions ?? []).map((id) => conditions?.find((each) => each.id === id));
    const effects = [...new Set([...named, ...effectsOf(lead, conditions ?? [])])].filter((each) => each !== undefined);
    const own = this.#paging?.id === page.incident ? this.#paging : host.journal.memory.incidents.get(page.incident);
    const isOfLead = (each: Incident): boolean =>
      !isFinal(each) && host.supervisors.has(each.subject) && host.policy(each.subject).group === lead?.name;
    const isRepair = page.resolved || (own !== undefined && !isAboutCondition(own));
    const isApproval = page.code === 'page.approval' || page.code === 'page.failover-approval';
    return {
      ...page,
      kind: page.resolved ? 'end' : page.incident === page.subject ? 'notice' : isApproval ? 'approval' : 'problem',
      since: own && onWallClock(own).moments.onset,
      incident: isRepair ? own : host.incidents().find(isOfLead),
      ...{ lead, effects, conditions },
    };
  }

  /** A notice is a warning unless its program stays down. Any other page is critical unless its conditions show that it is not. */
  #audienceOf({ incident, subject, outage, conditions: ids = [], lastsWhile }: Page): PageAudience {
    const host = this.#host;
    const all = this.screen?.conditions() ?? [];
    const named = all.filter(({ id }) => ids.includes(id));
    const isMild = incident === subject ? lastsWhile === undefined : named.length > 0 && outage !== true;
    const isInstance = host.supervisors.has(subject) && host.role(subject).condition === 'component';
    return joinAudiences(audienceOfConditions([...named, ...effectsOf(named[0], all).filter(isPageable)]), {
      severity: isMild ? 'warning' : 'critical',
      components: isInstance ? [host.policy(subject).group] : [],
    });
  }

  #accountOf({ subject, rootCause: own, tracedCause, facts: recorded }: Incident): Account {
    const rootCause = tracedCause?.change === undefined ? own : tracedCause;
    const facts = shiftedFacts(this.#host.examinations?.factsOf(subject) ?? recorded, this.#host.skewMs());
    return accountOf({ rootCause, facts }, this.screen?.conditions());
  }

  /** Announces the end of a page, if the incident has an open one. */
  endPage(incident: string): void {
    this.pager.resolve(this.#host.wall(), (page) => page.incident === incident);
  }

  /** Announces the end of a page that a lost host has sent. */
  endForeignPage(
    { incident, subject, alertCode, audiences }: Pick<Page, 'incident' | 'subject' | 'alertCode' | 'audiences'>,
    scope: PageScope,
    text: string,
  ): void {
    this.pager.page({
      ...endOf(incident, this.#host.wall()),
      subject,
      text,
      alertCode,
      audiences,
      host: this.#hostName,
      ...scope,
    });
  }

  notify(notice: Notice): void {
    const { subject, key, text, code = 'page.notice', next, lastsWhile } = notice;
    this.tell(undefined, text);
    const at = this.#host.wall();
    this.pager.page({
      key: `${subject}/${this.#hostName}/${key}`,
      at,
      incident: subject,
      subject,
      text,
      reason: said(notice),
      code,
      host: this.#hostName,
      next,
      ...(lastsWhile && { lastsWhile }),
    });
  }

  end(): void {
    this.#publisher.end();
    this.pager.end();
  }

  /** Another incident, such as an operator's restart, may have superseded the paged one. Then that one has to end well. */
  #isOver({ incident, subject, lastsWhile }: Page): boolean {
    const host = this.#host;
    if (lastsWhile !== undefined && host.supervisors.get(subject)?.state.kind === lastsWhile) return false;
    const paged = host.journal.memory.incidents.get(incident);
    if (paged?.phase.kind === 'resolved') return true;
    if (paged !== undefined && !isFinal(paged)) return false;
    const newest = host.incidents().findLast((each) => each.subject === subject);
    return (newest === undefined || isFinal(newest)) && host.kin().some((kin) => kin.subject === subject && kin.isWell);
  }

  /** Returns by how much it differs from what the journal knew. */
  #noteSkew(skewMs: number): number {
    const { journal } = this.#host;
    const { clock } = journal.memory;
    if (Math.abs(skewMs - clock.skewMs) < SKEW_MIN_MS) return 0;
    journal.commit({ kind: 'clock', clock: { ...clock, skewMs } });
    return skewMs - clock.skewMs;
  }

  #emit(subject: string | undefined, text: Wording, about: EventAbout): void {
    const event = { sequence: ++this.#sequence, at: this.#host.wall(), ...said(text), about };
    this.#onEvent?.(subject === undefined ? event : { ...event, subject });
  }
}
