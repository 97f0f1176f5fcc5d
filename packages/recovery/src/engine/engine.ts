// The engine of one agent: a guard for each subject, one desk for all. It starts with what the journal remembers and
// can be stopped at any step: the next engine over the same journal goes on from there.
import { assert } from '@reknit/base';
import { Candidacy } from '../controller/candidacy.js';
import { Duties } from '../controller/duties.js';
import type { StopOutcome } from '../driver.js';
import { type Incident, isFinal } from '../incidents/incident.js';
import { EVERYTHING } from '../journal/entries.js';
import { NO_STORE } from '../no-store.js';
import type { Mode } from '../recover/actions.js';
import type { Kin } from '../recover/brakes.js';
import { type Pause, type Restraint, restraintOfMode, subjectOf } from '../recover/restraint.js';
import { reasonsBut, spokenMaintenance, whyNot } from '../recover/why-not.js';
import type { Answering } from './asking.js';
import { Desk } from './desk.js';
import { Guard } from './guard.js';
import { processOf } from './guard-state.js';
import { agentView } from './host-view.js';
import { findMajorityRisk } from './majority-risk.js';
import type { EngineOptions } from './options.js';
import { Placement } from './placement.js';
import { RequestRefused } from './request-refused.js';
import type { OperatorOrder } from './requested-restart.js';
import { Shutdown, type StartConditions } from './shutdown.js';
import type { EngineStatus } from './status.js';
import { subjectStatus } from './subject-status.js';
import { type Why, whyOf } from './why.js';

export class Engine {
  readonly #desk: Desk;
  readonly #guards: Map<string, Guard>;
  readonly #shutdown: Shutdown;
  readonly #since: number;
  readonly #candidacy: Candidacy;
  readonly #duties: Duties;
  /** Undefined: nothing moves between hosts. */
  readonly #placement: Placement | undefined;

  constructor(options: EngineOptions) {
    this.#desk = new Desk(options);
    this.#candidacy = this.#newCandidacy(options.host);
    this.#placement = this.#newPlacement(options);
    this.#duties = this.#newDuties();
    this.#guards = new Map(options.driver.subjects.map((subject) => [subject, new Guard(this.#desk, subject)]));
    this.#shutdown = new Shutdown(this.#desk, this.#guards);
    this.#since = this.#desk.stamp();
    // How it is elsewhere is not known here, and no reason to hold anything back.
    this.#desk.kin = () =>
      [...this.#guards.values()].filter(({ subject }) => this.runsHere(subject)).map((guard) => this.#kinOf(guard));
    this.#desk.onFurther = (incident) => this.#guards.get(incident.subject)?.heedFurther(incident);
  }

  /** Resolves once every subject was looked for; starts and repairs go on after that. */
  async start(conditions: StartConditions = {}): Promise<void> {
    const { journal } = this.#desk;
    this.#desk.noteStart();
    if (journal.damagedLines > 0)
      this.#desk.decide(
        undefined,
        `the journal had ${journal.damagedLines} damaged lines; they are left out, and kept in ${journal.damagedPath}`,
      );
    this.#shutdown.prepare(conditions);
    this.#desk.publishBacklog();
    this.#desk.watchHeartbeats();
    this.#desk.pager.begin();
    this.#candidacy.begin();
    this.#placement?.begin();
    await Promise.all([...this.#guards.values()].map((guard) => guard.begin(this.#leftOpen(guard.subject))));
  }

  /** Lets go of everything at once; the subjects live on. Resolves once the store knows that this agent is gone, or cannot be told. */
  stop(): Promise<void> {
    const living = [...this.#guards.values()].filter(({ state }) => processOf(state) !== undefined).map(({ subject }) => subject);
    for (const guard of this.#guards.values()) guard.release();
    this.#duties.end();
    this.#desk.end();
    this.#desk.journal.sync();
    return Promise.all([this.#candidacy.end(), this.#placement?.end(living)]).then(() => undefined);
  }

  status(): EngineStatus {
    const subjects = [...this.#guards.values()].map((guard) => subjectStatus(this.#desk, guard));
    const killSwitch = this.#desk.killSwitch?.read();
    const controller = this.#candidacy.known();
    const unsharedRestraints = this.#placement?.whyUnshared();
    return {
      observer: this.#desk.observer,
      since: this.#since + this.#desk.skewMs(),
      subjects,
      open: this.incidents().filter((incident) => !isFinal(incident)),
      pauses: this.#desk.restraints.pauses(),
      modes: this.#desk.restraints.modes(),
      ...(unsharedRestraints === undefined ? {} : { unsharedRestraints }),
      ...(controller === undefined ? {} : { controller }),
      ...(killSwitch === undefined ? {} : { killSwitch: { path: killSwitch.path, state: killSwitch.state } }),
    };
  }

  /** Not on another host, as far as is known. */
  runsHere(subject: string): boolean {
    return this.#guards.get(subject)?.state.kind !== 'elsewhere';
  }

  /** Oldest first. */
  incidents(): readonly Incident[] {
    return [...this.#desk.journal.memory.incidents.values()];
  }

  incident(id: string): Incident | undefined {
    return this.#desk.journal.memory.incidents.get(id);
  }

  why(subject?: string): Why {
    return whyOf(
      {
        memory: this.#desk.journal.memory,
        status: this.status(),
        at: this.#desk.stamp(),
        since: this.#since,
        hasStore: this.#desk.store !== NO_STORE,
      },
      subject,
    );
  }

  /**
   * End in order, start, verify. The result is the record as it begins; rejects with RequestRefused.
   * @param request.force though it costs the majority
   */
  restart(subject: string, { by, force }: { readonly by: string; readonly force: boolean }): Promise<Incident> {
    return this.#admitted(subject, { by, force }, (guard, order) => guard.restart(order));
  }

  /** Its data are had anew from its peers, or a spare takes its place. Rejects with RequestRefused, as `restart` does. */
  mend(subject: string, { action, by, force }: MendRequest): Promise<Incident> {
    return this.#admitted(subject, { by, force }, (guard, order) => guard.mend(action, order));
  }

  /** What waits for it is carried out, if the facts are still those that it rests on. Rejects with RequestRefused. */
  approve(id: string, answering: Answering): Promise<Incident> {
    return this.#guardOfIncident(id).approve(id, answering);
  }

  /** @throws RequestRefused */
  reject(id: string, answering: Answering, reason: string): Incident {
    return this.#guardOfIncident(id).reject(id, answering, reason);
  }

  /** Somebody has seen it: nobody is paged for it any more. @throws RequestRefused */
  acknowledge(id: string, by: string): Incident {
    return this.#guardOfIncident(id).acknowledge(id, by);
  }

  /** Of one subject, in place of what is declared for it, or of everything; undefined: what is declared. */
  setMode({ subject = EVERYTHING, mode, by }: ModeRequest): EngineStatus['modes'] {
    const { restraints } = this.#desk;
    const stamped = typeof mode === 'object' ? { ...mode, until: mode.until - this.#desk.skewMs() } : mode;
    if (stamped === undefined) restraints.lift(({ scope }) => scope === subject);
    else restraints.set(restraintOfMode(subject, { mode: stamped, by }));
    this.#desk.decide(
      subjectOf(subject).subject,
      `${subject === EVERYTHING ? 'everything' : subject}: ${spokenMode(mode)}, set by ${by}`,
    );
    return this.#desk.restraints.modes();
  }

  /** Until then, or until it is resumed, this engine only observes: everything, or one subject. */
  pause({ subject = EVERYTHING, forMs, by }: PauseRequest): readonly Pause[] {
    assert(forMs > 0, 'a pause has a length', () => forMs);
    const at = this.#desk.stamp();
    const restraint: Restraint = { scope: subject, mode: 'maintenance', until: at + forMs, by, command: 'pause' };
    this.#desk.restraints.set(restraint);
    this.#desk.decide(subjectOf(subject).subject, spokenMaintenance(restraint, at));
    return this.#desk.restraints.pauses();
  }

  /** Ends a pause or a maintenance; without a subject, all of them. An instance that is named may also be moved from its lost host. */
  resume({ subject = EVERYTHING, by }: Omit<PauseRequest, 'forMs'>): readonly Pause[] {
    this.#desk.restraints.lift(({ mode, scope }) => mode === 'maintenance' && (subject === EVERYTHING || scope === subject));
    this.#placement?.places.resume(subject, by);
    this.#desk.decide(subjectOf(subject).subject, `healing${subject === EVERYTHING ? '' : ` of ${subject}`} is resumed by ${by}`);
    return this.#desk.restraints.pauses();
  }

  /** Resolves once the store has this host's restraints, or `status` says why not. Without this call they follow within a second. */
  async shareRestraints(): Promise<void> {
    await this.#placement?.places.shareRestraints();
  }

  /** Undefined when there is no such subject. */
  plannedStop(subject: string, forMs: number, by: string): Promise<StopOutcome> | undefined {
    assert(forMs > 0, 'a planned stop has a length', () => forMs);
    return this.#guards.get(subject)?.stopAsPlanned({ until: this.#desk.stamp() + forMs, by, endsWithAgent: false });
  }

  /**
   * Follows a change of `driver.subjects` or of their policies. New subjects are looked for and started. Those that the driver
   * names no more are forgotten: stop them first, with `remove`.
   */
  async refreshSubjects(): Promise<void> {
    const { driver, journal } = this.#desk;
    for (const [subject, guard] of this.#guards) {
      if (driver.subjects.includes(subject)) continue;
      guard.release();
      this.#guards.delete(subject);
      journal.note({ kind: 'mark', at: this.#desk.stamp(), subject, mark: null });
      journal.note({ kind: 'sound', at: this.#desk.stamp(), subject });
    }
    const added = driver.subjects
      .filter((subject) => !this.#guards.has(subject))
      .map((subject) => new Guard(this.#desk, subject));
    for (const guard of added) this.#guards.set(guard.subject, guard);
    await Promise.all(added.map((guard) => guard.begin(this.#leftOpen(guard.subject))));
  }

  /** Stops these subjects, dependants first, and leaves them down until they are forgotten or an agent starts again. */
  remove(subjects: readonly string[], by: string): Promise<ReadonlyMap<string, StopOutcome>> {
    return this.#shutdown.stop(subjects, by);
  }

  /** Stops every subject, dependants first; they start again when an agent does. */
  stopAll(by: string): Promise<ReadonlyMap<string, StopOutcome>> {
    return this.#shutdown.stopAll(by);
  }

  async #admitted(
    subject: string,
    { by, force }: Omit<OperatorOrder, 'majorityRisk'>,
    begin: (guard: Guard, order: OperatorOrder) => Incident,
  ): Promise<Incident> {
    const guard = this.#guardOf(subject);
    try {
      const majorityRisk = !force && guard.state.kind === 'living' ? await findMajorityRisk(this.#desk, subject) : undefined;
      return begin(guard, { by, force, majorityRisk });
    } catch (error) {
      this.#desk.turns.review(subject);
      throw error;
    }
  }

  #guardOf(subject: string): Guard {
    const guard = this.#guards.get(subject);
    assert(guard !== undefined, 'the subject is one of this engine', () => subject);
    return guard;
  }

  /** @throws RequestRefused */
  #guardOfIncident(id: string): Guard {
    const guard = this.#guards.get(this.incident(id)?.subject ?? '');
    if (guard === undefined) throw new RequestRefused(`no incident ${id} of this agent is known`);
    return guard;
  }

  #newCandidacy(host: string | undefined): Candidacy {
    const desk = this.#desk;
    const { runtime, store, agentId, observer, driver, level } = desk;
    let outdated = '';
    return new Candidacy(
      { clock: runtime.clock, store, agentId, observer, subjects: driver.subjects, host, level },
      {
        onOutdated: (reason) => {
          if (reason !== outdated) desk.decide(undefined, reason);
          outdated = reason;
        },
        onElected: (epoch) => {
          desk.decide(undefined, `elected controller, epoch ${epoch}`);
          this.#duties.begin(epoch);
          this.#placement?.dispatcher.term.begin(epoch);
        },
        onDeposed: (epoch, reason) => {
          this.#duties.end();
          this.#placement?.dispatcher.term.end();
          desk.decide(undefined, `no longer the controller of epoch ${epoch}: ${reason}`);
        },
      },
    );
  }

  #newDuties(): Duties {
    const desk = this.#desk;
    const { runtime, store, agentId, driver, settings, journal } = desk;
    return new Duties({
      clock: runtime.clock,
      stamp: () => desk.stamp(),
      store,
      driver,
      agentId,
      verification: settings.verification,
      callTimeoutMs: settings.probeTimeoutMs,
      candidacy: this.#candidacy,
      isOwn: ({ id, subject }) => journal.memory.incidents.has(id) || this.#placement?.dispatcher.hasPlace(subject) === true,
      objection: () => {
        // The duties only verify and keep records, which an agent in mode observe does too.
        const reasons = whyNot('wait', { subject: EVERYTHING, asker: 'controller', view: agentView(desk) });
        return reasonsBut(reasons, 'observe')[0]?.text;
      },
      onWritten: (incident, text) => desk.tellForeign(incident, text),
    });
  }

  #newPlacement({ host, leash }: EngineOptions): Placement | undefined {
    const guardOf = (subject: string): Guard => this.#guardOf(subject);
    return host === undefined ? undefined : new Placement({ desk: this.#desk, candidacy: this.#candidacy, host, leash, guardOf });
  }

  #leftOpen(subject: string): Incident | undefined {
    return this.incidents().findLast((incident) => incident.subject === subject && !isFinal(incident));
  }

  #kinOf({ subject, state, incident }: Guard): Kin {
    const phase = incident?.phase.kind;
    return {
      subject,
      group: this.#desk.policy(subject).group,
      isUp: state.kind === 'living',
      isWell: state.kind === 'living' && (incident === undefined || incident.request !== undefined) && !state.health.unwell,
      isUnderRepair: state.kind !== 'held' && (phase === 'recovering' || phase === 'verifying'),
    };
  }
}

export interface MendRequest {
  /** `repair`: its data are set aside and had anew from its peers; `replace`: a spare takes its place. */
  readonly action: 'repair' | 'replace';
  readonly by: string;
  /** Though it costs the majority. */
  readonly force: boolean;
}

export interface ModeRequest {
  /** Absent: everything. */
  readonly subject?: string;
  readonly mode: Mode | undefined;
  readonly by: string;
}

const spokenMode = (mode: Mode | undefined): string =>
  mode === undefined ? 'mode as declared' : `mode ${typeof mode === 'object' ? mode.kind : mode}`;

export interface PauseRequest {
  /** Absent: everything. */
  readonly subject?: string;
  readonly forMs: number;
  readonly by: string;
}
