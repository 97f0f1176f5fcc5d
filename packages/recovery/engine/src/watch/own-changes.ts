// Dates the last change of each instance that runs on this host, and tells the other hosts of them, because callers may run there.

import { COMPARED_FOR_MS } from '@reknit/diagnosis';
import type { ChangeReport } from '@reknit/health';
import { currentStep, isRollback, isUnderWay, type Rollout, type Step } from '@reknit/rollout';
import type { HostContext } from '../host-context.js';

const FIELDS_MAX = 6;

export interface OwnChange extends Omit<ChangeReport, 'agoMs'> {
  /** It had no effect before this. */
  readonly from: number;
}

export class OwnChanges {
  readonly bySubject: Map<string, OwnChange> = new Map();
  readonly #host: HostContext;
  #last: { readonly rollout: Rollout | undefined; readonly at: number } | undefined;
  /** The steps that were seen, or had ended before this agent began. */
  #dated: Set<string> = new Set();

  constructor(host: HostContext) {
    this.#host = host;
  }

  /** A step is dated by the last call before it has begun. */
  review(rollout: Rollout | undefined, now: number): void {
    const last = this.#last;
    this.#last = { rollout, at: now };
    for (const [subject, { from }] of this.bySubject) if (now - from > COMPARED_FOR_MS) this.bySubject.delete(subject);
    if (rollout === undefined || rollout === last?.rollout) return;
    if (rollout.revision !== last?.rollout?.revision) this.#dated = new Set();
    const current = isUnderWay(rollout) ? currentStep(rollout) : undefined;
    for (const step of rollout.isFallBack ? stepsOfFallBack(rollout) : (rollout.steps ?? [])) {
      const key = `${step.subject} ${step.isRestoring}`;
      const hasBegun = step === current || step.outcome === 'done' || step.outcome === 'failed';
      if (!hasBegun || !['start', 'restart', 'reload'].includes(step.action) || this.#dated.has(key)) continue;
      this.#dated.add(key);
      if (last !== undefined || step === current) this.#note(rollout, step, last?.at ?? now);
    }
  }

  /** Returns the latest change of each component. */
  report(): readonly ChangeReport[] | undefined {
    if (this.bySubject.size === 0) return undefined;
    const now = this.#host.stamp();
    const latest = new Map([...this.bySubject.values()].sort((a, b) => a.from - b.from).map((each) => [each.component, each]));
    return [...latest.values()].map(({ from, ...change }) => ({ ...change, agoMs: Math.round(now - from) }));
  }

  #note(rollout: Rollout, { subject, isRestoring }: Step, from: number): void {
    const host = this.#host;
    const { revision, changes, isOfFleet, isFallBack } = rollout;
    const own = changes.filter(
      ({ subjects, kind, causes }) => subjects.includes(subject) && (kind !== 'restarted' || causes.length > 0),
    );
    const isHere = (host.supervisors.get(subject)?.state.kind ?? 'elsewhere') !== 'elsewhere';
    // The first revision has changed nothing that ever worked.
    if (own.length === 0 || revision === 1 || !isHere) return;
    const isUndo = isRollback(rollout) || isRestoring === true || isFallBack === true;
    if (!isUndo && host.driver.measure(subject, from, from)?.comparison === 'off') return;
    const { group: component, oneShot } = host.policy(subject);
    const fields = own.flatMap(({ causes }) => (causes.length > 0 ? causes : 'instances')).slice(0, FIELDS_MAX);
    const marks = { ...(isOfFleet && { isOfFleet }), ...(isUndo && { isUndo }), ...(oneShot && { isJob: true }) };
    this.bySubject.set(subject, { component, revision, fields, from, ...marks });
  }
}

const stepsOfFallBack = ({ changes }: Rollout): readonly Step[] =>
  changes.flatMap(({ subjects }) => subjects.map((subject) => ({ action: 'restart', subject, outcome: 'done' })));
