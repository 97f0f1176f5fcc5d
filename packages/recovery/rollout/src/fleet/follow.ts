// Computes a host's own record from the fleet's. The host keeps all steps, so that `status` shows them everywhere, but only its share
// of the declaration.
import { bare, type Declaration, type Share } from '../components.js';
import type { Input, RolloutView } from '../contract.js';
import { isSame } from '../difference.js';
import { plan } from '../plan.js';
import {
  drainedSubjects,
  type FleetRecord,
  inheritedFrom,
  isRemoval,
  type Rollout,
  type RolloutRecord,
  type Step,
  verifiedOf,
} from '../record.js';
import { isRollback } from '../releases.js';

type Follow = Extract<Input, { readonly kind: 'follow' }>;

export const shareOf = (declaration: Declaration | undefined, host: string): Share | undefined =>
  declaration?.shares?.find((each) => each.host === host);

/** Returns undefined if the host has taken this share before. A change of that host alone then stays. */
export function declarationFor(own: RolloutRecord, host: string, share: Share | undefined): Declaration | undefined {
  if (share?.id === shareOf(own.fleet?.declaration, host)?.id) return undefined;
  if (share !== undefined && share.isPartial !== true) return bare(share);
  const base = bare(verifiedOf(own));
  const components = base.components.map((old) => share?.components.find(({ name }) => name === old.name) ?? old);
  return { ...base, components };
}

export const hasFollowed = (own: RolloutRecord, { rollout }: FleetRecord): boolean =>
  own.fleet?.rollout.revision === rollout.revision;

export function follow(view: RolloutView, own: RolloutRecord, order: Follow): RolloutRecord {
  const { fleet, declaration = own.declaration, catchesUp } = order;
  // The host was changed alone since it has joined this rollout.
  if (hasFollowed(own, fleet) && own.rollout?.isOfFleet !== true) return { ...own, fleet };
  const isChanged = !isSame(view.rules, own.declaration, declaration);
  const revision = Math.max(fleet.revision, own.revision + Number(isChanged));
  const replaced = fleet.rollout.phase === 'restoring' ? { revision: own.revision, ...own.declaration } : verifiedOf(own);
  const previous = order.declaration === undefined ? own.previous : replaced;
  const missed = catchesUp ? catchUp(view, own, fleet, { declaration, revision }) : undefined;
  return { declaration, revision, previous, rollout: missed ?? ownView(own, order), fleet };
}

/** Only the host that has drained an instance undrains it later. */
function ownView(own: RolloutRecord, { fleet, host }: Follow): Rollout {
  const { drained: _, steps = [], ...rollout } = fleet.rollout;
  const earlier = hasFollowed(own, fleet) ? own.rollout?.drained : own.rollout && drainedSubjects(own.rollout);
  const undrained = ({ isDrained: _, ...step }: Step): Step => step;
  return {
    ...rollout,
    steps: steps.map((step) => (step.host === host ? step : undrained(step))),
    ...(earlier !== undefined && earlier.length > 0 && { drained: earlier }),
  };
}

/** Plans a rollout of this host alone. Returns undefined if none of its instances needs a step. */
function catchUp(
  view: RolloutView,
  own: RolloutRecord,
  fleet: FleetRecord,
  { declaration, revision }: RolloutRecord,
): Rollout | undefined {
  const { by, code, phase, changes: ofFleet } = fleet.rollout;
  const isApplied = phase === 'applied';
  const hasNewFiles = isApplied && ofFleet.some(({ causes }) => causes.some((cause) => cause.startsWith('/')));
  const inherited = inheritedFrom(own.rollout, declaration.components, view.rules);
  const planned = plan(view, own.declaration, declaration, hasNewFiles ? 'everything' : 'declaration', {
    ...inherited,
    sparesJobs: isRollback({ code }),
  });
  // A job whose last run was that of an undone revision must not run its earlier version now.
  const oldJobs = declaration.components.filter(
    (job) =>
      job.policy.oneShot === true &&
      verifiedOf(own).components.some((old) => old.name === job.name && view.rules.changedFields(old, job).length === 0),
  );
  const idle = view.status().subjects.filter(({ state }) => state === 'elsewhere' || state === 'parked');
  const spared = [...oldJobs.flatMap((job) => view.rules.subjectsOf(job)), ...idle.map(({ subject }) => subject)];
  const steps = planned.steps.filter((step) => isRemoval(step) || !spared.includes(step.subject));
  if (steps.length === 0) return undefined;
  const onFailure = hasFollowed(own, fleet) && !isApplied ? 'stop' : 'restore';
  return {
    revision,
    by,
    ...(code && { code }),
    phase: 'applying',
    onFailure,
    changes: planned.changes,
    steps,
    isCatchUp: true,
    ...inherited,
  };
}

/** Returns the instances that a following host declares no more, and that it need not stop, or has stopped. */
export function leftBehind(
  view: RolloutView,
  components: Declaration['components'],
  removed: readonly string[],
): readonly string[] {
  const drift = view.instances().drift(components);
  return view
    .status()
    .subjects.filter(({ subject }) => drift.some((each) => each.subject === subject && each.presence === 'surplus'))
    .filter(({ subject, state, process }) => state === 'elsewhere' || (removed.includes(subject) && process === undefined))
    .map(({ subject }) => subject);
}
