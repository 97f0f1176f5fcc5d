// Plans the way to a declaration and the way back, and decides whether a request to apply one is accepted.
import type { Declaration, InstanceDrift } from './components.js';
import type { ApplyAnswer, ApplyRequest, Response, RolloutView } from './contract.js';
import { difference, isSame } from './difference.js';
import { findPortConflict, planSteps } from './plan-steps.js';
import { type Change, isUnderWay, type Rollout, type RolloutRecord, type Step } from './record.js';
import { restraintOn } from './restraint.js';

interface Plan {
  readonly changes: readonly Change[];
  readonly steps: readonly Step[];
  readonly drift: readonly InstanceDrift[];
}

/** @param scope `declaration` leaves out what `config` files and env files contain */
export function plan(
  view: RolloutView,
  before: Declaration,
  after: Declaration,
  scope: ApplyRequest['scope'] | 'declaration',
): Plan {
  const { subjects } = view.status();
  const isUnchanged = isSame(view.rules, before, after);
  // An instance that has moved to another host needs no update, whatever it last ran here.
  const isLeftAlone = ({ subject }: InstanceDrift): boolean =>
    scope === 'instances' || (isUnchanged && subjects.some((each) => each.subject === subject && each.state === 'elsewhere'));
  const drift = view
    .instances()
    .drift(after.components)
    .map((each) => (isLeftAlone(each) ? { ...each, outdatedFields: [] } : each))
    .map((each) => (isLeftAlone(each) || scope === 'declaration' ? { ...each, outdatedFiles: [], outdatedEnvFiles: [] } : each));
  const changes = difference(view.rules, before, after, drift);
  const unwell = subjects.filter(({ state, incident }) => state !== 'living' || incident !== undefined);
  const situation = { before: before.components, after: after.components, changes, drift };
  return {
    changes,
    drift,
    steps: planSteps(view.rules, { ...situation, unwell: new Set(unwell.map(({ subject }) => subject)) }),
  };
}

/** Returns the steps that lead back to `previous` after `failed`. */
export function planRestore(view: RolloutView, declaration: Declaration, previous: Declaration, failed: Step): readonly Step[] {
  const { steps, drift } = plan(view, declaration, previous, 'declaration');
  // It may be down without ever having taken up the new declaration.
  const isLeftOut =
    !steps.some(({ subject }) => subject === failed.subject) && drift.some(({ subject }) => subject === failed.subject);
  const back: readonly Step[] = isLeftOut ? [...steps, { action: 'start', subject: failed.subject }] : steps;
  return back.map((step) => ({ ...step, isRestoring: true }));
}

/** The request starts a rollout if the answer names a later revision than the record. */
export function admit(
  view: RolloutView,
  { record, hasEnded }: { readonly record: RolloutRecord; readonly hasEnded: boolean },
  { declaration, by, scope, dryRun, basedOn }: ApplyRequest,
): Response {
  const { revision, rollout: latest } = record;
  const { changes, steps, drift } = plan(view, record.declaration, declaration, scope);
  if (latest !== undefined && isUnderWay(latest) && !dryRun) {
    // A caller that asks for the change that is already under way may follow it.
    if (latest.phase === 'applying' && isSame(view.rules, record.declaration, declaration))
      return { changes: latest.changes, newPorts: [], revision: latest.revision, rollout: latest };
    return {
      refusal: `revision ${latest.revision} by ${latest.by} is still under way; try again when  reknit status  shows it no more`,
    };
  }
  const conflict = findPortConflict(drift);
  if (conflict !== undefined)
    return { refusal: `${conflict}, which cannot be done in place; choose unused ports, or use  reknit down  and  reknit up` };
  const answer = { changes, newPorts: newPortsIn(drift), revision };
  if (dryRun || changes.length === 0) return answer;
  if (hasEnded) return { refusal: 'everything is being stopped; start it again with  reknit up -f FILE' };
  if (basedOn !== undefined && basedOn !== revision) return { refusal: 'another change came first; run the command again' };
  const touched = changes.flatMap(({ subjects }) => subjects);
  const restraint = restraintOn(view.status(), touched);
  if (restraint !== undefined) return { refusal: restraint };
  const rollout: Rollout = { revision: revision + 1, by, phase: 'applying', onFailure: 'restore', changes, steps };
  return { ...answer, revision: rollout.revision, rollout };
}

const newPortsIn = (drift: readonly InstanceDrift[]): ApplyAnswer['newPorts'] =>
  drift.flatMap(({ subject, nextPort: port }) =>
    port === undefined || drift.some((each) => each.port === port) ? [] : [{ subject, port }],
  );
