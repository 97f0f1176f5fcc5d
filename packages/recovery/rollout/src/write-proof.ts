// A database that took writes before a change must take one afterwards, on the same dataset. Its instances may all pass their probes
// while none is the primary. A database that took none is not judged, because the change may be only a part of its cure.
import type { Millis } from '@reknit/base';
import type { SubjectStatus } from '@reknit/health';
import type { Policy } from '@reknit/model';
import { componentOf } from '@reknit/model';
import type { Declaration } from './components.js';
import type { RolloutView } from './contract.js';
import type { StepView } from './reconcile.js';
import { awaitedSteps, type Change, isRemoval, isSecondLook, type Rollout, type Step, secondLookAhead } from './record.js';

/** The datasets that must take a write, by component. */
type Datasets = ReadonlyMap<string, string>;

/** A report may be a second old, and so may name a write from before the change. */
const REPORT_AGE_MS: Millis = 1000;
/** This covers an election and the first write of its winner. */
const WRITE_WITHIN = { msMin: 30_000, leases: 3 };

/** Returns the datasets of the changed databases that take writes now. */
export function servedDatasets(view: RolloutView, changes: readonly Change[]): Datasets {
  const changed = changes.filter(({ causes }) => causes.join() !== 'digest').map(({ component }) => component);
  const datasets = new Map<string, string>();
  for (const { subject, writes } of view.status().subjects)
    if (writes?.isVerified === true && writes.dataset !== undefined && changed.includes(componentOf(subject)))
      datasets.set(componentOf(subject), writes.dataset);
  return datasets;
}

export const datasetsIn = (steps: readonly Step[] = []): Datasets =>
  new Map(steps.flatMap(({ subject, dataset }) => (dataset === undefined ? [] : [[componentOf(subject), dataset] as const])));

/**
 * Lets the steps of each of these databases end with a write, if it stays declared.
 * @param when with `last`, a database that does not come back holds no other step up
 */
export function withWriteChecks(
  view: RolloutView,
  planned: { readonly steps: readonly Step[]; readonly declaration: Declaration },
  datasets: Datasets,
  when: 'at once' | 'last',
): readonly Step[] {
  return planned.declaration.components.reduce((steps, component) => {
    const dataset = datasets.get(component.name);
    const subject = dataset && witnessAmong(view, view.rules.subjectsOf(component));
    if (dataset === undefined || subject === undefined) return steps;
    // A second look may be dropped, and comes after the dependants.
    const isOwn = (step: Step): boolean => componentOf(step.subject) === component.name && !isSecondLook(step, steps);
    const at = steps.findLastIndex((step) => when === 'last' || isOwn(step) || step.action === 'make-room');
    const last = steps[at];
    return last !== undefined && isOwn(last) && !isRemoval(last) && last.action !== 'probe'
      ? steps.with(at, { ...last, dataset })
      : steps.toSpliced(at + 1, 0, { action: 'probe', subject, dataset });
  }, planned.steps);
}

/** Every instance hears of the primary's writes, but a step is skipped if its host is down. */
function witnessAmong(view: RolloutView, subjects: readonly string[]): string | undefined {
  const own = view.status().subjects.filter(({ subject }) => subjects.includes(subject));
  return (own.find(({ isPrimary }) => isPrimary) ?? own.find(({ state }) => state === 'living') ?? own[0])?.subject;
}

export const writeWithinMs = (leaseMs: Millis = 0, failAfterMs: Millis = 0): Millis =>
  Math.max(WRITE_WITHIN.msMin, WRITE_WITHIN.leases * leaseMs, failAfterMs);

/** Returns what the step of this instance must know of databases: of its own role, and of those that it depends on. */
export function databaseView(
  { subject, joining, writes, coded }: SubjectStatus,
  { replication, hosts }: Policy,
  rollout: Rollout,
): Pick<StepView, 'joining' | 'mayJoinLater' | 'awaitsFirstWrite' | 'awaitsDatabase'> {
  const { steps = [], isOfFleet } = rollout;
  const remaining = awaitedSteps(rollout).filter((step) => componentOf(step.subject) === componentOf(subject));
  // A host that is changed alone may lack the other instances for a long time.
  const isComplete = replication !== undefined && (hosts === undefined || isOfFleet === true) && remaining.length <= 1;
  return {
    joining,
    mayJoinLater: writes?.isVerified === true && secondLookAhead(steps) !== undefined,
    awaitsFirstWrite: isComplete && writes?.isVerified !== true,
    awaitsDatabase: coded?.heldBy?.some(({ code }) => code === 'restraint.dependency-read-only'),
  };
}

/** Waits for a write that has passed after `since`. */
export class WriteProof {
  readonly #dataset: string;
  readonly #since: Millis;
  readonly #withinMs: Millis;
  #earlierWrite: Millis | undefined;

  constructor(dataset: string, { since, withinMs }: Record<'since' | 'withinMs', Millis>) {
    this.#dataset = dataset;
    this.#since = since;
    this.#withinMs = withinMs;
  }

  timeLeft(now: Millis): Millis {
    return this.#since + this.#withinMs - now;
  }

  judge(now: Millis, status: SubjectStatus): 'proven' | 'pending' | { readonly failure: string } {
    const { dataset, isVerified, verifiedAt } = status.writes ?? {};
    const ageMs = now - this.#since;
    if (ageMs < REPORT_AGE_MS) this.#earlierWrite = verifiedAt;
    const isNew = verifiedAt !== this.#earlierWrite;
    if (isVerified === true && dataset !== undefined && dataset !== this.#dataset)
      return { failure: `${componentOf(status.subject)} serves other data than before the change` };
    if (isVerified === true && dataset !== undefined && isNew) return 'proven';
    return ageMs < this.#withinMs ? 'pending' : { failure: whyNoWrite(status) };
  }
}

function whyNoWrite({ subject, writes, reason }: SubjectStatus): string {
  const cause = writes === undefined ? `it has no primary${reason === undefined ? '' : ` (${reason})`}` : writes.problem;
  return `${componentOf(subject)} took writes before the change, and takes none now${cause === undefined ? '' : `: ${cause}`}`;
}
