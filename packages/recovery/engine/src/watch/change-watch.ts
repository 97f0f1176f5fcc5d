// After a change on any host, compares the changed instances of this host, and those that call them, with the time before it.
// It repairs nothing. What it finds travels as notices.
import type { Millis } from '@reknit/base';
import {
  type Baseline,
  baselineOf,
  COMPARED_FOR_MS,
  type ChangeComparison as Comparison,
  isOver,
  isSuspected,
  type WeighedExit,
  withSample,
  worstOf,
} from '@reknit/diagnosis';
import type { HealthCondition } from '@reknit/health';
import { type ChangeReport, calleesOf, type HealthEvidence, isReporting, weightOf } from '@reknit/health';
import type { Measures, SubjectNotice } from '@reknit/model';
import { isUnderWay, type Rollout } from '@reknit/rollout';
import type { HostContext } from '../host-context.js';
import type { ComparedChange, ComparisonMemory, ComparisonRecords } from './comparison-records.js';
import { Disturbances } from './disturbances.js';
import { ExplainedFailures } from './explained-failures.js';
import { OwnChanges } from './own-changes.js';
import { regressionNotice } from './regressions.js';

/** A report is a little older than its age says. */
const TRANSIT_MS: Millis = 1000;
const SAMPLE_EVERY_MS: Millis = 900;

export interface ChangeWatchOptions {
  readonly host: HostContext;
  readonly name: string;
  readonly rollout?: (() => Rollout | undefined) | undefined;
  readonly comparisons?: ComparisonRecords | undefined;
}

const isSameRevision = (a: ComparedChange, b: ComparedChange): boolean => a.revision === b.revision && a.host === b.host;

export class ChangeWatch {
  readonly #options: ChangeWatchOptions;
  readonly #own: OwnChanges;
  readonly #disturbances: Disturbances = new Disturbances();
  readonly #explained: ExplainedFailures = new ExplainedFailures();
  readonly #comparisons: Map<string, Comparison<ComparedChange>>;
  readonly #usual: Map<string, ComparisonMemory['usual'][string]>;
  /** The last change that has concerned each subject. */
  readonly #seen: Map<string, ComparedChange> = new Map();
  /** The time in which a subject was worse is no measure for the next change. */
  readonly #worseUntil: Map<string, number> = new Map();
  readonly #revisions: Map<string, number> = new Map();
  readonly #beganAt: number;
  #sampledAt = 0;
  #measuredFor: number | undefined;
  #stored = '';

  constructor(options: ChangeWatchOptions) {
    const { comparisons = {}, usual = {} } = options.comparisons?.read() ?? {};
    this.#options = options;
    this.#own = new OwnChanges(options.host);
    this.#comparisons = new Map(Object.entries(comparisons));
    this.#usual = new Map(Object.entries(usual));
    this.#beganAt = options.host.stamp();
    for (const [subject, { change }] of this.#comparisons) this.#seen.set(subject, change);
    this.#stored = this.#outline();
  }

  report(): readonly ChangeReport[] | undefined {
    return this.#own.report();
  }

  noticeOf(subject: string): SubjectNotice | undefined {
    const comparison = this.#comparisons.get(subject);
    const finding = comparison && worstOf(comparison);
    if (finding === undefined) return undefined;
    return regressionNotice(subject, finding, {
      ...this.#options,
      rollout: this.#options.rollout?.(),
      revisions: this.#revisions,
    });
  }

  review(evidence: HealthEvidence, conditions: readonly HealthCondition[]): void {
    const { host, comparisons } = this.#options;
    const [now, rollout] = [host.stamp(), this.#options.rollout?.()];
    this.#own.review(rollout, now);
    for (const { name, notices = [] } of conditions)
      for (const notice of notices) if (notice.change !== undefined && !notice.isWeak) comparisons?.noteRegression(name, notice);
    if (isUnderWay(rollout) && this.#measuredFor !== rollout?.revision) this.keepUsual();
    this.#measuredFor = rollout?.revision;
    this.#explained.review(conditions, now);
    const changes = this.#changesIn(evidence, now);
    if (changes.length + this.#comparisons.size === 0) return this.#disturbances.forget();
    this.#disturbances.review(evidence, now);
    for (const { name, report } of evidence.hosts)
      if (report?.declaration) this.#revisions.set(name, report.declaration.revision);
    if (now - this.#sampledAt < SAMPLE_EVERY_MS) return;
    this.#sampledAt = now;
    const subjects = this.#subjects();
    for (const subject of this.#comparisons.keys()) if (!subjects.includes(subject)) this.#comparisons.delete(subject);
    host.readOnly(() => {
      for (const subject of subjects) {
        const { group } = host.policy(subject);
        const callees = host.once(`callees ${group}`, () => calleesOf(group, conditions));
        const ofCallees = changes.filter(({ component }) => callees.includes(component));
        host.defects.guard(subject, () => this.#follow(subject, ofCallees, callees));
      }
    });
    if (this.#outline() !== this.#stored) this.#store();
  }

  /** Stores what is usual, because the next agent may have to compare before it has seen enough itself. */
  keepUsual(): void {
    const now = this.#options.host.stamp();
    for (const [subject, { at }] of this.#usual) if (now - at > COMPARED_FOR_MS) this.#usual.delete(subject);
    for (const subject of this.#subjects()) {
      const baseline = this.#measureBaseline(subject, now);
      if (baseline !== undefined) this.#usual.set(subject, { at: now, baseline });
    }
    if (this.#usual.size + this.#comparisons.size > 0) this.#store();
  }

  #subjects(): readonly string[] {
    const { supervisors, driver } = this.#options.host;
    return driver.subjects.filter((subject) => supervisors.get(subject)?.state.kind !== 'elsewhere');
  }

  /** Returns those of all hosts, oldest first. */
  #changesIn({ hosts }: HealthEvidence, now: number): readonly ComparedChange[] {
    const changes = hosts.filter(isReporting).flatMap(({ name, isLocal, ageMs, report: { changes = [] } }) =>
      changes.map(({ agoMs, isOfFleet, ...change }) => ({
        ...change,
        host: isOfFleet ? undefined : name,
        from: now - agoMs - (isLocal ? 0 : ageMs + TRANSIT_MS),
      })),
    );
    return changes.sort((a, b) => a.from - b.from);
  }

  #follow(subject: string, ofCallees: readonly ComparedChange[], callees: readonly string[]): void {
    const { isOfFleet, ...rest } = this.#own.bySubject.get(subject) ?? {};
    const own = 'from' in rest ? { ...rest, host: isOfFleet ? undefined : this.#options.name } : undefined;
    const changes = [...ofCallees, ...(own === undefined ? [] : [own])].sort((a, b) => a.from - b.from);
    const latest = changes.at(-1);
    // Of the changes of one revision, its own is the likeliest cause.
    if (latest !== undefined) this.#noteChange(subject, own !== undefined && isSameRevision(own, latest) ? own : latest);
    const settledAt = Math.max(this.#beganAt, latest?.from ?? 0, this.#disturbances.lastOf(callees));
    const explainedAt = this.#explained.lastOf(this.#options.host.policy(subject).group);
    this.#sample(subject, Math.max(settledAt, explainedAt, this.#seen.get(subject)?.from ?? 0));
  }

  #noteChange(subject: string, change: ComparedChange): void {
    const [seen, open] = [this.#seen.get(subject), this.#comparisons.get(subject)];
    const isFurtherStep = seen !== undefined && isSameRevision(seen, change) && seen.isUndo === change.isUndo;
    if (seen !== undefined && !isFurtherStep && change.from < seen.from) return;
    this.#seen.set(subject, change);
    const endsAt = change.from + COMPARED_FOR_MS;
    if (change.isUndo) {
      if (open === undefined || isFurtherStep) return;
      // What an earlier revision has caused is still there.
      const left = Object.entries(open.findings).filter(
        ([, each]) => each.isLasting && !isSameRevision(each.change, open.change),
      );
      this.#comparisons.set(subject, { ...open, change, endsAt: 0, findings: Object.fromEntries(left), suspicions: {} });
    } else if (open !== undefined && (isFurtherStep || isSuspected(open, change.from))) {
      // Within one revision the blame goes to its likeliest step.
      const suspicions = Object.entries(open.suspicions ?? {}).map(
        ([signal, each]) => [signal, isSameRevision(each.change, change) ? { ...each, change } : each] as const,
      );
      // A process that was worse is no measure, so its successor is compared with what ran before it.
      this.#comparisons.set(subject, { ...open, change, endsAt, suspicions: Object.fromEntries(suspicions) });
    } else if (!isFurtherStep) {
      const kept = this.#usual.get(subject);
      const recent = kept !== undefined && change.from - kept.at < COMPARED_FOR_MS ? kept.baseline : undefined;
      const baseline = this.#measureBaseline(subject, change.from) ?? open?.baseline ?? recent;
      if (baseline !== undefined) this.#comparisons.set(subject, { change, baseline, endsAt, findings: {} });
    }
  }

  #measureBaseline(subject: string, until: number): Baseline | undefined {
    const from = Math.max(until - COMPARED_FOR_MS, this.#worseUntil.get(subject) ?? 0);
    const measures = this.#options.host.driver.measure(subject, from, until);
    if (measures?.comparison !== 'on') return undefined;
    const exits = this.#exitsOf(subject).filter(({ at }) => at > Math.max(from, this.#beganAt) && at <= until);
    return baselineOf(measures, exits);
  }

  #sample(subject: string, settledAt: number): void {
    const { host } = this.#options;
    const before = this.#comparisons.get(subject);
    // It has no measures until this agent has found its process.
    const measures = before && host.driver.measure(subject, settledAt);
    if (before === undefined || measures === undefined) return;
    const at = host.stamp();
    const unchanged = (): readonly NonNullable<Measures['latency']>[] => this.#latenciesApartFrom(before.change);
    const after = withSample(before, { at, settledAt, measures, exits: this.#exitsOf(subject), unchanged });
    if (worstOf(after)?.isLasting) this.#worseUntil.set(subject, at);
    if (measures.comparison !== 'on') this.#usual.delete(subject);
    if (measures.comparison !== 'on' || isOver(after, at)) this.#comparisons.delete(subject);
    else this.#comparisons.set(subject, after);
  }

  #latenciesApartFrom(change: ComparedChange): readonly NonNullable<Measures['latency']>[] {
    const { host } = this.#options;
    const now = host.stamp();
    return host.once(`latencies ${change.revision} ${change.host}`, () =>
      this.#subjects().flatMap((subject) => {
        const [seen, open] = [this.#seen.get(subject), this.#comparisons.get(subject)];
        const isTouched = (seen !== undefined && isSameRevision(seen, change)) || (open && worstOf(open)?.isLasting);
        return (isTouched ? undefined : host.driver.measure(subject, now, now)?.latency) ?? [];
      }),
    );
  }

  /** An operator who tries out a plain `kill` is no crash either. */
  #exitsOf(subject: string): readonly WeighedExit[] {
    return this.#options.host
      .incidents()
      .filter((each) => each.subject === subject && each.request === undefined && weightOf(each) > 0)
      .map((each) => ({ at: each.moments.onset, weight: each.patient.exit?.signal === 'SIGTERM' ? 0.5 : weightOf(each) }));
  }

  /** It changes when a comparison or a lasting finding begins or ends, but not with each new figure. */
  #outline(): string {
    const lasting = ({ findings }: Comparison<ComparedChange>): readonly string[] =>
      Object.keys(findings).filter((signal) => findings[signal]!.isLasting);
    return JSON.stringify(
      [...this.#comparisons].map(([subject, each]) => [subject, each.change.revision, each.change.component, lasting(each)]),
    );
  }

  #store(): void {
    this.#stored = this.#outline();
    this.#options.comparisons?.write({
      comparisons: Object.fromEntries(this.#comparisons),
      usual: Object.fromEntries(this.#usual),
    });
  }
}
