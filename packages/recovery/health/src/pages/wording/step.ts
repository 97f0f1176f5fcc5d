// Chooses the one step of the row `to fix`. It is the step that ends the failure, if one is known, and else the one that explains it.
// Pure.
import { say } from '@reknit/base/codes';
import { isSpecific } from '@reknit/diagnosis';
import { describeChoice, isFailover } from '@reknit/model';
import { isInError } from '../../account-rows.js';
import { onlyLooks } from '../../brief.js';
import { type HealthCondition, isOfMachine } from '../../conditions/condition.js';
import { clausesOf, withRole } from './clauses.js';
import { quotedErrors } from './facts.js';
import { holdOf, typedAt } from './holds.js';
import { fitting, STEP_MAX } from './layout.js';
import { backupProblemOf, restartsIn, type Story } from './story.js';

/** What these have left down stays down until a person acts, whatever the cause was. */
const DECISIONS = /^(?:restraint|promotion|owner)\./;
/** The step for a known cause is better than that of this restraint. */
const AFTER_CAUSE = 'restraint.job-not-retried';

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

/** A command begins after two spaces. The space behind it keeps the semicolon from being copied with it. */
const thenRun = (first: string, command: string): string => `${first}${first.includes('  ') ? ' ' : ''}; then run  ${command}`;

/** Returns the steps that may be told, the best first. */
function stepsOf(story: Story): readonly (string | undefined)[] {
  const { subject, next, rootCause, clauses } = story;
  const steps = withRole(clauses, 'step');
  const decision = steps.find(({ code = '' }) => code !== AFTER_CAUSE && DECISIONS.test(code));
  const returns = clauses.filter(({ code }) => code === 'loss.bring-back' || code === 'loss.bring-back-for');
  const [ofCause, reading] = [stepOfCause(story), readingOf(story)];
  // A program that was given up stays down although its cause is removed.
  const needsStart = rootCause?.change === undefined && next === `reknit restart ${subject}`;
  const thenStart = (first: string | undefined): string | undefined =>
    needsStart && first !== undefined ? thenRun(first, next) : undefined;
  return [
    decision?.text,
    stepOfMachine(story),
    startOfStopped(story),
    endOfHold(story, ofCause),
    offeredRestart(story),
    thenStart(ofCause),
    ofCause,
    fitting(returns.map(({ text }) => text)),
    // The parts of one step, such as a warning and a rollback, stay together.
    steps.flatMap(({ code, text }) => (code?.startsWith('fix.') ? text : [])).join('; '),
    steps[0]?.text,
    backupProblemOf(story)?.step,
    actionOf(story),
    thenStart(reading),
    reading,
  ];
}

/** The condition of the component in which the cause lies, if that is a dependency. */
function blamedIn({ rootCause, conditions = [] }: Story): HealthCondition | undefined {
  const { chain, blamed } = rootCause ?? {};
  const name = chain?.at(-1)?.component ?? (blamed?.kind === 'component' ? blamed.name : undefined);
  return conditions.find((each) => each.kind === 'component' && each.name === name);
}

const runOf = ({ next, nextOn }: HealthCondition): string => `run  ${next}${nextOn === undefined ? '' : `  on ${nextOn}`}`;

function stepOfMachine({ lead, clauses }: Story): string | undefined {
  const [step] = withRole(clauses, 'step');
  if (lead === undefined || !isOfMachine(lead) || step === undefined) return undefined;
  return lead.next === null ? step.text : `${step.text}; ${runOf(lead)}`;
}

function startOfStopped(story: Story): string | undefined {
  const blamed = blamedIn(story);
  return blamed?.isStopped && blamed.next !== null ? runOf(blamed) : undefined;
}

/** False if the cause is known to outlast a restart of this instance. */
function mayRestartCure({ rootCause: cause }: Story, subject: string): boolean {
  if (cause === undefined) return true;
  const end = cause.chain?.at(-1);
  const liesBeyond = end !== undefined && (end.subject !== subject || end.code?.startsWith('cause.dependency-') === true);
  return cause.change === undefined && !liesBeyond && (cause.restartCures || !isSpecific(cause));
}

function endOfHold(story: Story, ofCause: string | undefined): string | undefined {
  const { subject = '', command } = holdOf(story) ?? {};
  if (command === undefined) return undefined;
  const typed = typedAt(story, subject, command);
  return mayRestartCure(story, subject) ? `let Reknit repair ${subject} with  ${typed}` : ofCause && thenRun(ofCause, typed);
}

/** The plan that offers it may be made after the page. An order to restart needs no plan, and has the same effect. */
function offeredRestart(story: Story): string | undefined {
  const callee = story.clauses.find(({ code }) => code === 'restraint.callee-offered')?.values?.callee;
  if (typeof callee !== 'string' || !mayRestartCure(story, callee)) return undefined;
  return `run  ${typedAt(story, callee, `reknit restart ${callee}`)} ; if that does not help, read  reknit logs ${callee}`;
}

function stepOfCause(story: Story): string | undefined {
  const { rootCause, origin, lead, facts = [] } = story;
  if (rootCause === undefined || origin?.loss !== undefined) return undefined;
  const parts = clausesOf({ text: rootCause.nextStep, ...rootCause.coded?.nextStep }).filter(({ role }) => role !== 'none');
  const root = rootCause.chain?.at(-1)?.subject ?? (origin ?? lead)?.name ?? '';
  // An error that a proxy has copied is in the log of that proxy, and not in that of the application.
  const relay = rootCause.chain?.find(({ code }) => code === 'cause.relayed');
  const edited = facts.find((each) => isInError(each, facts))?.values?.file;
  const database = blamedIn(story);
  const texts = parts.map(({ code, text, names }) => {
    // Somebody may have changed the password on purpose, so the page does not simply advise setting it back.
    if (code === 'fix.credentials-rejected' && database?.roles !== undefined)
      return `if the env file has the right password, run  reknit passwords ${database.name} --set ; otherwise ${text}`;
    const words = code === 'fix.new-error' && edited ? say('fix.new-error.after-change', { changed: `${edited}` }).text : text;
    // These two end with `reknit logs`, without a name.
    const endsWithLogs = code === 'fix.new-error' || code === 'fix.new-error.after-change';
    const step = endsWithLogs ? `${words} ${(names.length === 0 && relay?.subject) || root}` : words;
    return names.length === 0 || (endsWithLogs && names.join() === root) ? step : `for ${names.join(', ')}: ${step}`;
  });
  return texts.join('; ');
}

/** The command of a condition may have to be typed on another host than the one that sends the page. */
function actionOf(story: Story): string | undefined {
  const { lead, next, kind, incident } = story;
  // One more restart does no more than those that Reknit has tried.
  const inVain = restartsIn(story) > 0 && readingOf(story) !== undefined ? `reknit restart ${incident?.subject}` : undefined;
  const isUseful = (command: string | null | undefined): boolean =>
    !!command && command !== 'reknit status' && command !== inVain && !onlyLooks(command);
  // That of a notice stands in the row `more`.
  if (isUseful(next)) return kind === 'notice' ? undefined : `run  ${next}`;
  return lead !== undefined && isUseful(lead.next) ? runOf(lead) : undefined;
}

/** The log to read is the one that has the quoted error. */
function readingOf(story: Story): string | undefined {
  const [error] = quotedErrors(story, story.at);
  if (error?.isElsewhere)
    return `read the output of ${error.subject} with  ${typedAt(story, error.subject, `reknit logs ${error.subject}`)}`;
  const component = [story.origin, story.lead].find((each) => each?.kind === 'component');
  return component && `read its output with  reknit logs ${component.name}`;
}
