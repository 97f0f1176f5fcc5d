// Prints a change of the declaration: the difference, each step as it is carried out, and the outcome.

import {
  type Change,
  type ChangePlan,
  currentStep,
  drainedSubjects,
  failedClosingSteps,
  isUnderWay,
  nameOfRollout,
  type Rollout,
  type RolloutReport,
  type Step,
} from '@reknit/host/agent';
import { componentOf } from '@reknit/model';
import { notRestarted } from '@reknit/operations/cluster';
import { formatTimeLeft } from '@reknit/operations/common';
import type { Progress } from '@reknit/rollout';
import { causeLines } from './causes.js';
import { tell } from './events.js';
import { plannedReleaseLines } from './releases.js';
import { failureLines } from './start-summary.js';
import { pad } from './table.js';
import type { Paint, Terminal } from './terminal.js';

const MARKS: Readonly<Record<Change['kind'], string>> = {
  added: '+',
  removed: '-',
  scaled: '±',
  refreshed: '~',
  reloaded: '~',
  restarted: '~',
};
const KIND_WIDTH = 'refreshed'.length;

export function showChanges(
  { line, paint }: Terminal,
  { changes, releases = [], settings = [], steps = [] }: Pick<ChangePlan, 'changes'> & Partial<ChangePlan>,
): void {
  const nameOf = ({ component, causes }: Change): string => component ?? causes.join(', ');
  const width = Math.max(...changes.map((change) => nameOf(change).length));
  for (const change of changes)
    line(
      `  ${MARKS[change.kind]} ${pad(paint.bold(nameOf(change)), width)}  ${pad(change.kind, KIND_WIDTH)}  ${detailOf(change)}`,
    );
  for (const { component, field, from = 'not set', to = 'not set', hosts } of settings)
    line(`  setting  ${component}: ${field} from ${from} to ${to}${hosts === undefined ? '' : ` on ${hosts.join(', ')}`}`);
  for (const text of plannedReleaseLines(releases)) line(text);
  for (const [at, step] of steps.entries()) line(`  step ${pad(`${at + 1}`, 3)} ${step.subject}: ${beginningOf(step)}`);
  line();
}

function detailOf(change: Change): string {
  const { kind, component, subjects, causes, instances } = change;
  if (component === undefined && change.awaitedHost !== undefined) return 'once it can take the revision';
  if (causes.join() === 'digest') return 'in place: only its text has changed';
  if (kind === 'added' && component !== undefined && subjects.length === 0) return 'it runs on its schedule';
  if (kind === 'refreshed') return component === undefined ? 'in place' : `in place: ${causes.join(', ')}`;
  if (instances !== undefined) return `from ${instances.from} to ${instances.to} instances: ${subjects.join(', ')}`;
  return causes.length === 0 ? subjects.join(', ') : `${subjects.join(', ')}: ${causes.join(', ')}`;
}

const WORDS: Readonly<Record<Step['action'], { readonly begun: string; readonly done: string }>> = {
  'make-room': { begun: 'stopping it first, because its port is needed', done: 'removed' },
  start: { begun: 'starting', done: 'started and verified' },
  restart: { begun: 'restarting', done: 'restarted and verified' },
  reload: { begun: 'reloading', done: 'reloaded and verified' },
  probe: { begun: 'trying its new probes', done: 'passes its probes' },
  remove: { begun: 'stopping', done: 'removed' },
};

const OF_WRITE_CHECK = { begun: 'verifying a write', done: 'its database takes writes' };

function wordsOf({ action, dataset, isClosing, isOwned }: Step): typeof OF_WRITE_CHECK {
  if (isOwned === true) return { begun: 'beginning to watch it', done: 'is watched' };
  if (isClosing === true) return { begun: 'checking that it runs', done: 'runs' };
  return action === 'probe' && dataset !== undefined ? OF_WRITE_CHECK : WORDS[action];
}

/** A shorter wait is not worth a line. */
const WAIT_SHOWN_AFTER_MS = 1500;
/** A later deadline is a step's last resort, and would only alarm the reader of an ordinary wait. `status` names it. */
const DEADLINE_SHOWN_MS_MAX = 5 * 60_000;

/**
 * @param cancelCommand is shown once, with the first wait
 * @returns a callback for each state of the rollout, which prints every step as it begins and as it ends, and what it waits for
 */
export function progressPrinter(
  terminal: Terminal,
  cancelCommand: () => string | undefined,
): (rollout: Rollout, progress: Progress) => void {
  const { paint } = terminal;
  const told = { begun: 0, ended: 0, wait: undefined as string | undefined, cancel: false };
  let timer: NodeJS.Timeout | undefined;
  const say = ({ subject, isRestoring }: Step, colour: (text: string) => string, text: string): void =>
    tell(terminal, { at: Date.now(), label: isRestoring === true ? 'restore' : 'apply', colour, subject, text });
  const sayWait = (step: Step, wait: string, deadline: string): void => {
    const command = told.cancel || step.isRestoring === true ? undefined : cancelCommand();
    say(step, paint.yellow, `${wait}${deadline}${command === undefined ? '' : `; to cancel:  ${command}`}`);
    told.wait = wait;
    told.cancel = true;
  };
  return (rollout, progress) => {
    clearTimeout(timer);
    const ended = (rollout.steps ?? []).filter(({ outcome }) => outcome !== undefined);
    if (ended.length > told.ended) told.wait = undefined;
    for (const step of ended.slice(told.ended)) say(step, colourOf(paint, step), outcomeOf(step));
    told.ended = ended.length;
    const step = isUnderWay(rollout) ? currentStep(rollout) : undefined;
    if (step === undefined) return;
    const wait = waitOf(progress);
    if (told.begun <= ended.length && hasBegun(step, progress)) {
      say(step, paint.blue, beginningOf(step));
      told.begun = ended.length + 1;
    }
    if (wait === undefined || wait === told.wait) return;
    const afterMs = progress.restraint === undefined ? WAIT_SHOWN_AFTER_MS : 0;
    const deadline = (progress.leftMs ?? 0) <= DEADLINE_SHOWN_MS_MAX ? deadlineOf(progress, afterMs) : '';
    timer = setTimeout(() => sayWait(step, wait, deadline), afterMs).unref();
  };
}

const beginningOf = (step: Step): string => (step.handsOver ? WORDS.remove : wordsOf(step)).begun;

/** A step that stops an instance may have to pause first, which is known once it reports what it waits for. */
const hasBegun = ({ action }: Step, progress: Progress): boolean =>
  (action !== 'restart' && action !== 'remove') || (waitOf(progress) !== undefined && progress.isPausing !== true);

const waitOf = ({ restraint, waitingFor }: Progress): string | undefined =>
  restraint === undefined ? waitingFor && `waiting for ${waitingFor}` : `waiting: ${restraint}`;

const deadlineOf = ({ waitingFor, leftMs }: Progress, agoMs = 0): string =>
  waitingFor === undefined || leftMs === undefined ? '' : ` (${formatTimeLeft(leftMs - agoMs)})`;

function outcomeOf(step: Step): string {
  const { outcome, detail, host } = step;
  const word = `${outcome === 'done' ? wordsOf(step).done : outcome}${host === undefined ? '' : ` on ${host}`}`;
  // The end of the output tells why a closing step has failed.
  const text = detail === undefined || (step.isClosing && outcome === 'failed') ? word : `${word}: ${detail}`;
  return step.wasKilled ? `${text}; its previous process was killed at the end of stop.grace` : text;
}

const colourOf = (paint: Paint, { outcome, wasKilled }: Step): ((text: string) => string) =>
  outcome === 'failed' ? paint.red : wasKilled ? paint.yellow : paint.green;

/** Returns the warning for instances that have outlasted their grace, if there are any. */
function warningOfKills(subjects: readonly string[]): readonly string[] {
  if (subjects.length === 0) return [];
  const names = [...new Set(subjects)].join(', ');
  return [
    `warning: ${names} did not exit within stop.grace and had to be killed, so work may have been cut off; raise stop.grace`,
  ];
}

/** The cause has the line that matters, and `reknit logs` has the rest. */
const LOG_LINES_MAX = { withCause: 0, withoutCause: 5 };

function stepFailureLines(paint: Paint, { subject, rootCause, lastWords = [] }: Step, isVerbose: boolean): readonly string[] {
  const quotesLog = rootCause?.evidence.some(({ source }) => source === 'log') === true;
  const linesMax = isVerbose ? lastWords.length : LOG_LINES_MAX[quotesLog ? 'withCause' : 'withoutCause'];
  const shown = lastWords.slice(Math.max(0, lastWords.length - linesMax));
  return [
    ...(rootCause === undefined ? [] : [...causeLines(paint, `${subject} has failed`, rootCause), '']),
    ...(shown.length === 0 ? [] : [`  The last log lines of ${subject}:`, ...shown.map((words) => `    ${words}`), '']),
  ];
}

/** The instances of a component usually fail alike, so each component is told once. */
function closingLines(paint: Paint, failed: readonly Step[]): readonly string[] {
  const components = [...new Set(failed.map(({ subject }) => componentOf(subject)))];
  return components.flatMap((name) => {
    const own = failed.filter(({ subject }) => componentOf(subject) === name);
    const { subject, detail, rootCause, next = `reknit why ${subject}` } = own[0]!;
    const [cause, ...rest] = failureLines(paint, { reason: detail, rootCause, next });
    return [`But ${own.map((each) => each.subject).join(', ')} ${own.length === 1 ? 'has' : 'have'} failed: ${cause}`, ...rest];
  });
}

export function showOutcome(
  { line, paint }: Terminal,
  rollout: Rollout,
  { isVerbose = false }: { readonly isVerbose?: boolean | undefined } = {},
): void {
  const { revision, phase, steps = [], changes } = rollout;
  const failed = failedClosingSteps(rollout);
  const failures = steps.filter((step) => step.outcome === 'failed' && !failed.includes(step));
  if (steps.length > 0) line();
  for (const text of failures.flatMap((step) => stepFailureLines(paint, step, isVerbose))) line(text);
  const skipped = notRestarted(rollout);
  const mark =
    phase === 'applied' && skipped.length + failed.length === 0
      ? `${paint.green('✔')} `
      : phase === 'applying'
        ? ''
        : `${paint.red('✗')} `;
  const isRestart = steps.some(({ replaces }) => replaces !== undefined);
  const end = skipped.length === 0 ? endOf(rollout, isRestart) : `has left out ${skipped.join(', ')}.`;
  line(`  ${mark}${isRestart ? `The restart of ${changes[0]?.component}` : `Revision ${revision}`} ${end}`);
  for (const text of closingLines(paint, failed)) line(`    ${text}`);
  for (const sentence of drainedSentences(rollout)) line(`    ${sentence}`);
  for (const text of warningOfKills(steps.filter(({ wasKilled }) => wasKilled).map(({ subject }) => subject)))
    line(`    ${text}`);
  if (isRestart && failures.length > 0)
    line('    A restart does not read reknit.yaml. If you have changed that, run  reknit apply');
  const files = changes.flatMap(({ causes }) => causes.filter((cause) => cause.startsWith('/')));
  if (failures.length > 0 && files.length > 0)
    line(`    Reknit does not restore files: check ${[...new Set(files)].join(', ')}.`);
}

function endOf({ phase, steps = [], cancelledBy }: Rollout, isRestart: boolean): string {
  const last = steps.findLast(({ outcome }) => outcome === 'failed');
  const ended = cancelledBy === undefined ? 'has failed' : `was cancelled by ${cancelledBy}`;
  const alsoBack = last?.isRestoring === true ? ', and restoring the previous declaration has failed' : '';
  const next = last === undefined ? '' : ` See  reknit why ${last.subject}${isRestart ? '' : ' , and apply a corrected file.'}`;
  return {
    applied: isRestart ? 'is complete.' : 'is applied.',
    restored: `${ended}. The previous declaration is restored and verified.${last === undefined ? '' : ` See  reknit logs ${last.subject}`}`,
    interrupted: 'was interrupted, because everything was stopped.',
    failed: `${ended}${alsoBack}. The other instances are left as they are.${next}`,
    applying: 'is under way: follow it with  reknit status',
    restoring: `${ended}. The previous declaration is being restored.`,
  }[phase];
}

/** Returns one line for `status`, or undefined unless a change is under way or was left half done. */
export function rolloutSentence({ rollout, ...progress }: Partial<RolloutReport> = {}): string | undefined {
  if (rollout === undefined) return undefined;
  const { by, phase, restartOf, steps = [] } = rollout;
  const name = `${nameOfRollout(rollout)} by ${by}`;
  const failed = steps.findLast(({ outcome }) => outcome === 'failed');
  if (phase === 'failed' && failed === undefined) return `${name} was cancelled by ${rollout.cancelledBy}`;
  if (phase === 'failed') return `${name} has failed at ${failed?.subject}: ${failed?.detail}`;
  const step = isUnderWay(rollout) ? currentStep(rollout) : undefined;
  if (step === undefined) return undefined;
  const doing = waitOf(progress) ?? wordsOf(step).begun;
  const what = restartOf !== undefined ? 'is under way' : phase === 'applying' ? 'is being applied' : 'is being undone';
  return `${name} ${what}, step ${steps.indexOf(step) + 1} of ${steps.length}: ${step.subject}, ${doing}${deadlineOf(progress)}`;
}

export const drainedSentences = (rollout: Rollout | undefined): readonly string[] =>
  (rollout === undefined || isUnderWay(rollout) ? [] : drainedSubjects(rollout)).map(
    (subject) => `${subject} is still drained; the agent tries its undrain command whenever it is healthy`,
  );
