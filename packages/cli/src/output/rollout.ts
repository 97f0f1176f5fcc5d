// Prints a change of the declaration: the difference, each step as it is carried out, and the outcome.
import { type Change, currentStep, isUnderWay, type Rollout, type Step } from '@reknit/host/agent';
import { tell } from './events.js';
import { pad } from './table.js';
import type { Terminal } from './terminal.js';

const MARKS: Readonly<Record<Change['kind'], string>> = {
  added: '+',
  removed: '-',
  scaled: '±',
  refreshed: '~',
  reloaded: '~',
  restarted: '~',
};
const KIND_WIDTH = 'refreshed'.length;

export function showChanges({ line, paint }: Terminal, changes: readonly Change[]): void {
  const nameOf = ({ component, causes }: Change): string => component ?? causes.join(', ');
  const width = Math.max(...changes.map((change) => nameOf(change).length));
  for (const change of changes)
    line(
      `  ${MARKS[change.kind]} ${pad(paint.bold(nameOf(change)), width)}  ${pad(change.kind, KIND_WIDTH)}  ${detailOf(change)}`,
    );
  line();
}

function detailOf({ kind, component, subjects, causes, instances }: Change): string {
  if (kind === 'refreshed') return component === undefined ? 'in place' : `in place: ${causes.join(', ')}`;
  if (instances !== undefined) return `from ${instances.from} to ${instances.to} instances`;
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

/** @returns a callback for each state of the rollout, which prints every step once as it begins and once as it ends */
export function progressPrinter(terminal: Terminal): (rollout: Rollout, restraint: string | undefined) => void {
  const { paint } = terminal;
  const told = { begun: 0, ended: 0, restraint: undefined as string | undefined };
  const say = ({ subject, isRestoring }: Step, colour: (text: string) => string, text: string): void =>
    tell(terminal, { at: Date.now(), label: isRestoring === true ? 'restore' : 'apply', colour, subject, text });
  return (rollout, restraint) => {
    const ended = (rollout.steps ?? []).filter(({ outcome }) => outcome !== undefined);
    for (const step of ended.slice(told.ended)) say(step, step.outcome === 'failed' ? paint.red : paint.green, outcomeOf(step));
    told.ended = ended.length;
    const step = isUnderWay(rollout) ? currentStep(rollout) : undefined;
    if (step === undefined) return;
    if (told.begun <= ended.length) say(step, paint.blue, WORDS[step.action].begun);
    if (restraint !== undefined && restraint !== told.restraint) say(step, paint.yellow, `waiting: ${restraint}`);
    told.begun = ended.length + 1;
    told.restraint = restraint;
  };
}

function outcomeOf({ action, outcome, detail }: Step): string {
  const word = outcome === 'done' ? WORDS[action].done : `${outcome}`;
  return detail === undefined ? word : `${word}: ${detail}`;
}

export function showOutcome({ line, paint }: Terminal, { revision, phase, steps = [], changes }: Rollout): void {
  const failures = steps.filter(({ outcome }) => outcome === 'failed');
  if (steps.length > 0) line();
  for (const { subject, lastWords = [] } of failures.filter((step) => step.lastWords?.length)) {
    line(`  The last words of ${subject}:`);
    for (const words of lastWords) line(`    ${words}`);
    line();
  }
  if (phase === 'applied') return line(`  ${paint.green('✔')} Revision ${revision} is applied.`);
  const subject = failures.at(-1)?.subject;
  const next = `The other instances are left as they are. See  reknit why ${subject} , and apply a corrected file.`;
  const outcome = {
    restored: 'has failed. The previous declaration is restored and verified.',
    interrupted: 'was interrupted, because everything was stopped.',
    failed: `has failed${failures.length > 1 ? ', and so has restoring the previous declaration' : ''}. ${next}`,
    applying: 'is being applied.',
    restoring: 'has failed. The previous declaration is being restored.',
  }[phase];
  line(`  ${paint.red('✗')} Revision ${revision} ${outcome}`);
  const files = changes.flatMap(({ causes }) => causes.filter((cause) => cause.startsWith('/')));
  if (failures.length > 0 && files.length > 0) line(`    Reknit does not restore files: check ${files.join(', ')}.`);
}

/** Returns one line for `status`, or undefined unless a change is under way or was left half done. */
export function rolloutSentence(rollout: Rollout | undefined, restraint: string | undefined): string | undefined {
  if (rollout === undefined) return undefined;
  const { revision, by, phase, steps = [] } = rollout;
  const failed = steps.findLast(({ outcome }) => outcome === 'failed');
  if (phase === 'failed') return `revision ${revision} by ${by} has failed at ${failed?.subject}: ${failed?.detail}`;
  const step = isUnderWay(rollout) ? currentStep(rollout) : undefined;
  if (step === undefined) return undefined;
  const doing = restraint === undefined ? WORDS[step.action].begun : `waiting: ${restraint}`;
  const what = phase === 'applying' ? 'is being applied' : 'is being undone';
  return `revision ${revision} by ${by} ${what}, step ${steps.indexOf(step) + 1} of ${steps.length}: ${step.subject}, ${doing}`;
}
