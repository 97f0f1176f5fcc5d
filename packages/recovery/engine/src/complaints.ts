// Carries the complaints of failing callers to the last programs of their chains. A complaint travels in the report of its host for as
// long as it holds, so nothing has to be withdrawn. The agent of the callee decides what follows, by recover/chain-rule.ts.
import type { Millis } from '@reknit/base';
import { isReporting } from '@reknit/health';
import type { Complaint } from '@reknit/model';
import { badAmong } from '@reknit/model';
import { allowsTrials, complaintOf, isDueForTrial } from '@reknit/repair';
import { isUnderWay } from '@reknit/rollout';
import type { ComplaintSource, HostContext } from './host-context.js';
import type { EngineOptions } from './options.js';
import type { Supervisor } from './supervisor.js';

/** A report has one for each instance that is complained about. This keeps it small if hundreds fail. */
const COMPLAINTS_MAX = 64;
/** A host reports every second. In an older report the caller may have recovered. */
const REPORT_FRESH_MS: Millis = 3000;

type ComplaintsOptions = Pick<EngineOptions, 'health' | 'rollout' | 'isRestarting'>;

export class Complaints implements ComplaintSource {
  readonly #host: HostContext;
  readonly #options: ComplaintsOptions;
  #own: readonly Complaint[] = [];
  #received: ReadonlyMap<string, Complaint> = new Map();
  #reviewedAt = 0;

  constructor(host: HostContext, options: ComplaintsOptions) {
    this.#host = host;
    this.#options = options;
  }

  review(): void {
    const host = this.#host;
    this.#reviewedAt = host.stamp();
    const own = [...host.supervisors.values()].flatMap((each) => this.#raisedBy(each) ?? []);
    this.#own = [...strongestOf(own).values()].slice(0, COMPLAINTS_MAX);
    const others = (this.#options.health?.fleet?.hosts() ?? [])
      .filter(isReporting)
      .flatMap(({ report: { complaints = [] }, ageMs }) =>
        complaints.map((each) => ({ ...each, agoMs: each.agoMs + ageMs, ...(ageMs > REPORT_FRESH_MS && { isInDoubt: true }) })),
      );
    this.#received = strongestOf([...this.#own, ...others]);
  }

  report(): readonly Complaint[] | undefined {
    return this.#own.length === 0 ? undefined : this.#own.map((each) => this.#asOfNow(each));
  }

  against(subject: string): Complaint | undefined {
    const host = this.#host;
    const received = this.#received.get(subject);
    const complaint = received && this.#asOfNow(received);
    if (complaint === undefined || !this.takesTrial(subject, complaint.agoMs)) return undefined;
    // A rollout judges its instances itself, and would take a new incident for a failure of its release.
    const isJudged = isUnderWay(this.#options.rollout?.()) || this.#options.isRestarting?.(subject) === true;
    if (isJudged && host.supervisors.get(subject)?.incident === undefined) return undefined;
    return badAmong(host.signals(subject)).length === 0 ? complaint : undefined;
  }

  takesTrial(subject: string, agoMs: Millis): boolean {
    const host = this.#host;
    const state = host.supervisors.get(subject)?.state;
    if (state?.kind !== 'living') return false;
    const policy = host.policy(subject);
    if (!allowsTrials(policy) || policy.oneShot || policy.restart === 'never' || policy.mode === 'observe') return false;
    if (host.driver.traffic(subject)?.holdsData) return false;
    const hasNewSettings = host.examinations?.hasNewSettings(subject) === true;
    return isDueForTrial({ servingMs: host.stamp() - state.since, agoMs, hasNewSettings });
  }

  #raisedBy({ subject, process, incident, handedOver }: Supervisor): Complaint | undefined {
    const host = this.#host;
    if (process === undefined || (incident ?? handedOver)?.diagnosis === undefined) return undefined;
    const { chain, onset, hasNewSettings } = host.examinations?.findings(subject, process) ?? {};
    const bad = chain === undefined ? [] : badAmong(host.signals(subject));
    if (chain === undefined || onset === undefined || hasNewSettings || bad.length === 0) return undefined;
    // Somebody who has paused the caller may be working on it.
    if (host.restraints.inForce().some(({ scope, mode }) => scope === subject && mode === 'maintenance')) return undefined;
    return complaintOf({ subject, chain, onset, failsProbe: bad.some(({ kind }) => kind === 'probe') }, host.stamp());
  }

  /** A probe counts as failing until it has passed twice, which is too late to call a restart off. */
  #passesAgain(caller: string): boolean {
    return badAmong(this.#host.signals(caller)).every((signal) => signal.kind === 'probe' && signal.outcome === 'good');
  }

  #asOfNow(complaint: Complaint): Complaint {
    const agoMs = Math.round(complaint.agoMs + this.#host.stamp() - this.#reviewedAt);
    const isInDoubt = this.#own.includes(complaint) && this.#passesAgain(complaint.caller);
    return { ...complaint, agoMs, ...(isInDoubt && { isInDoubt }) };
  }
}

/** Keeps one complaint about each instance: a firm one if there is any, of those one without doubt, and then the newest failure. */
function strongestOf(complaints: readonly Complaint[]): ReadonlyMap<string, Complaint> {
  const weightOf = ({ link, isInDoubt }: Complaint): number => 2 * Number(link === 'firm') + Number(!isInDoubt);
  const weakestFirst = complaints.toSorted((a, b) => weightOf(a) - weightOf(b) || b.agoMs - a.agoMs);
  return new Map(weakestFirst.map((each) => [each.subject, each]));
}
