// Chooses the one step of the row `to fix`. Pure.
import { describeChoice, isFailover } from '@reknit/model';
import { onlyLooks } from '../../brief.js';
import { clausesOf, withRole } from './clauses.js';
import { fitting, STEP_MAX } from './layout.js';
import { backupProblemOf, type Story } from './story.js';

/** The step for a known cause is better than those of these restraints. */
const AFTER_CAUSE: readonly string[] = ['restraint.callee-offered', 'restraint.job-not-retried'];

/** A step is told whole or not at all, because a part of a command may do something else. */
export function stepOf(story: Story): string {
  const steps = story.kind === 'approval' ? [approvalOf(story)] : stepsOf(story);
  return steps.find((step) => step && step.length <= STEP_MAX) ?? 'look into it with the command below';
}

function approvalOf({ at, next, incident }: Story): string | undefined {
  const [choice] = incident?.plan?.choices ?? [];
  if (choice !== undefined) return describeChoice({ ...choice, command: choice.command ?? next }, at);
  return next && `${incident && isFailover(incident) ? 'approve it' : 'read the plan and approve it'} with  ${next}`;
}

/** Returns the steps that may be told, the best first. */
function stepsOf(story: Story): readonly (string | undefined)[] {
  const { lead, origin, subject, next, rootCause, clauses } = story;
  const steps = withRole(clauses, 'step');
  const decision = steps.find(({ code = '' }) => !AFTER_CAUSE.includes(code) && /^(?:restraint|promotion)\./.test(code));
  const returns = clauses.filter(({ code }) => code === 'loss.bring-back' || code === 'loss.bring-back-for');
  const [ofCause, action] = [stepOfCause(story), actionOf(story)];
  // A program that was given up stays down although its cause is removed.
  const needsStart = ofCause !== undefined && rootCause?.change === undefined && next === `reknit restart ${subject}`;
  const component = [origin, lead].find((each) => each?.kind === 'component');
  return [
    decision?.text,
    needsStart ? `${ofCause} ; then run  ${next}` : undefined,
    ofCause,
    fitting(returns.map(({ text }) => text)),
    // The parts of one step, such as a warning and a rollback, stay together.
    steps.flatMap(({ code, text }) => (code?.startsWith('fix.') ? text : [])).join('; '),
    steps[0]?.text,
    backupProblemOf(story)?.step,
    action,
    component && `read its output with  reknit logs ${component.name}`,
  ];
}

function stepOfCause({ rootCause, origin, lead }: Story): string | undefined {
  if (rootCause === undefined || origin?.loss !== undefined) return undefined;
  const parts = clausesOf({ text: rootCause.nextStep, ...rootCause.coded?.nextStep }).filter(({ role }) => role !== 'none');
  const root = rootCause.chain?.at(-1)?.subject ?? (origin ?? lead)?.name ?? '';
  const texts = parts.map(({ code, text, names }) => {
    // These two end with `reknit logs`, without a name.
    const step = code === 'fix.new-error' || code === 'fix.new-error.after-change' ? `${text} ${root}` : text;
    return names.length === 0 ? step : `for ${names.join(', ')}: ${step}`;
  });
  return texts.join('; ');
}

/** The command of a condition may have to be typed on another host than the one that sends the page. */
function actionOf({ lead, next, kind }: Story): string | undefined {
  const isUseful = (command: string | null | undefined): boolean =>
    !!command && command !== 'reknit status' && !onlyLooks(command);
  // That of a notice stands in the row `more`.
  if (isUseful(next)) return kind === 'notice' ? undefined : `run  ${next}`;
  return isUseful(lead?.next) ? `run  ${lead?.next}${lead?.nextOn === undefined ? '' : `  on ${lead.nextOn}`}` : undefined;
}
