// Remembers when each rollout reached each instance, for the diagnosis. The record of a rollout has no times.
import { say } from '@reknit/base/codes';
import type { BaseFact } from '@reknit/model';
import { type RecentChange, SUSPECTED_MS } from '@reknit/model';
import { currentStep, isRollback, isUnderWay, type Rollout, type Step } from '@reknit/rollout';

const DEPLOYS_MAX = 4;
const FIELDS_MAX = 6;

/** `reknit restart` makes a revision too, but deploys nothing. */
const isDeployed = ({ kind, causes }: Rollout['changes'][number]): boolean => kind !== 'restarted' || causes.length > 0;

export class DeployLog {
  readonly #bySubject: Map<string, readonly RecentChange[]> = new Map();
  #last: { readonly rollout: Rollout | undefined; readonly at: number } | undefined;
  /** It had ended before this agent began, so its times are unknown. */
  #inherited: number | undefined;
  /** The last rollout that has changed a component, and when it was first seen. */
  #latest: { readonly rollout: Rollout; readonly at: number } | undefined;
  #beforeLatest: { readonly rollout: Rollout; readonly at: number } | undefined;

  /** A revision may break a program through a link that nobody has seen, and a rollback is a change too. */
  withLatest(subject: string, facts: readonly BaseFact[], onset: number): readonly BaseFact[] {
    if (this.#latest === undefined || this.#latest.at < onset - SUSPECTED_MS) return facts;
    const { rollout, at } = this.#latest;
    const { revision, changes, isFallBack } = rollout;
    if (facts.some(({ values }) => values?.revision === revision)) return facts;
    const components = [...new Set(changes.flatMap(({ component }) => component ?? []))].slice(0, FIELDS_MAX);
    const words = say(isFallBack || isRollback(rollout) ? 'fact.rollback' : 'fact.revision', { components, revision });
    return [...facts, { kind: 'change', subject, at, ...words }];
  }

  of(subject: string): readonly RecentChange[] {
    const { rollout } = this.#last ?? {};
    const wayBack: Pick<RecentChange, 'rollback' | 'isRollingOut'> = {
      rollback: rollout?.isOfFleet ? 'fleet' : 'host',
      ...(isUnderWay(rollout) && rollout?.onFailure === 'restore' && { isRollingOut: true }),
    };
    return (this.#bySubject.get(subject) ?? []).map((each) =>
      each.revision === rollout?.revision ? { ...each, ...wayBack } : each,
    );
  }

  /**
   * A step is dated by the calls between which it has begun and ended.
   * @param isOwned tells the subjects that an owner runs. A rollout only begins or ceases to watch those, which changes nothing.
   */
  review(rollout: Rollout | undefined, now: number, isOwned: (subject: string) => boolean = () => false): void {
    const last = this.#last;
    this.#last = { rollout, at: now };
    if (last === undefined && !isUnderWay(rollout)) this.#inherited = rollout?.revision;
    if (rollout === undefined || rollout === last?.rollout || rollout.revision === this.#inherited) return;
    // Only its finished step tells that of a subject on another host.
    const isWatched = (subject: string): boolean =>
      isOwned(subject) || rollout.steps?.some((step) => step.subject === subject && step.isOwned) === true;
    const changed = rollout.changes.filter(({ subjects }) => subjects.length === 0 || !subjects.every(isWatched));
    if (rollout.revision !== this.#latest?.rollout.revision) this.#beforeLatest = this.#latest;
    if (rollout.revision > 1 && changed.some((each) => each.component !== undefined && isDeployed(each)))
      this.#latest = { rollout, at: rollout.revision === this.#latest?.rollout.revision ? this.#latest.at : now };
    else this.#latest = this.#beforeLatest;
    if (rollout.isFallBack)
      for (const subject of rollout.changes.flatMap(({ subjects }) => subjects)) this.#bySubject.delete(subject);
    const current = currentStep(rollout);
    for (const step of rollout.steps ?? [])
      if ((step === current || step.outcome === 'done' || step.outcome === 'failed') && !isOwned(step.subject))
        this.#note(rollout, step, last?.at ?? now, now);
  }

  #note(rollout: Rollout, { subject, action, outcome, isRestoring }: Step, lastLook: number, now: number): void {
    const { revision, changes } = rollout;
    const known = this.#bySubject.get(subject) ?? [];
    const others = known.filter((each) => each.revision !== revision);
    const own = changes.filter((each) => each.subjects.includes(subject) && isDeployed(each));
    if (action === 'remove' || isRollback(rollout)) this.#bySubject.delete(subject);
    else if (isRestoring) this.#bySubject.set(subject, others);
    // The first revision has changed nothing that ever worked.
    else if (own.length > 0 && revision > 1) {
      const { from = lastLook, until = outcome && now } = known.find((each) => each.revision === revision) ?? {};
      const what = own.flatMap(({ causes }) => (causes.length > 0 ? causes : 'instances')).slice(0, FIELDS_MAX);
      this.#bySubject.set(subject, [...others.slice(1 - DEPLOYS_MAX), { kind: 'deploy', revision, what, from, until }]);
    }
  }
}
