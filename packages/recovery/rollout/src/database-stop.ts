// Decides whether a step may stop an instance of a database, and whether its primary hands over first. Pure.
import { addConfirm, describeLoss } from '@reknit/failover';
import type { SubjectStatus } from '@reknit/health';
import { componentOf } from '@reknit/model';
import type { InstanceDrift } from './components.js';
import type { RolloutView } from './contract.js';
import { isRemoval, type Step } from './record.js';

/** A server that has files saves its data when it is stopped in order. */
export function whyNotStopped(view: RolloutView, step: Step, isLastCopy: SubjectStatus['isLastCopy']): string | undefined {
  const { subject, handsOver } = step;
  if (isRemoval(step) && handsOver !== true) return undefined;
  if (isLastCopy && view.instances().policy(subject).state === 'volatile')
    return `its memory holds the last copy of the data; wait for a primary, or give the data up with  reknit restart ${subject} --force`;
  const obstacle = isRemoval(step) ? undefined : view.instances().whyNotStartable(subject);
  return obstacle === undefined ? undefined : `it cannot be started: ${obstacle}`;
}

/** Nobody could confirm anything on the way back, which must end with what was deployed. */
export const acceptsLoss = (step: Step): boolean => step.acceptsLoss === true || step.isRestoring === true;

/** Whether the step takes the role away from its instance. */
export function needsSwitchover(step: Step, own: SubjectStatus, drift: InstanceDrift | undefined): boolean {
  if (own.isPrimary !== true) return false;
  if (isRemoval(step)) return step.handsOver === true;
  const { update, outdatedFields = [] } = drift ?? {};
  // In another directory it would start as an empty replica.
  const mayMove = outdatedFields.includes('data') || outdatedFields.includes('cwd');
  if (own.keepsUnreplicated === true && step.acceptsLoss !== true && !mayMove) return false;
  // What the running process says counts only if its declaration stays.
  return update === undefined ? own.restartsInPlace !== true : update !== 'restart-primary-first';
}

export const withConfirmedLosses = (steps: readonly Step[], confirm: readonly string[] = []): readonly Step[] =>
  steps.map((step) => (confirm.includes(componentOf(step.subject)) ? { ...step, acceptsLoss: true } : step));

/** Refuses a plan before its first step if its switchover would be refused. The primary looks again when it is asked. */
export function whyPlanLoses(
  steps: readonly Step[],
  subjects: readonly SubjectStatus[],
  drift: readonly InstanceDrift[],
): string | undefined {
  for (const step of steps.filter((each) => (each.action === 'restart' || isRemoval(each)) && !acceptsLoss(each))) {
    const own = subjects.find(({ subject }) => subject === step.subject);
    const ownDrift = drift.find(({ subject }) => subject === step.subject);
    if (own?.unreplicated === undefined || !needsSwitchover(step, own, ownDrift)) continue;
    const cause = `the primary ${step.subject} would be ${isRemoval(step) ? 'removed' : 'restarted'}`;
    return `${cause}, and ${describeLoss(componentOf(step.subject), own.unreplicated)}; ${addConfirm([componentOf(step.subject)])}`;
  }
  return undefined;
}
