// Describes in words what is going to be done: the rungs of a ladder and what they may cost. A rung that the subject's
// driver cannot carry out is marked as skipped.

import { codeAndValues, type Message, say, textOf, type Wording } from '@reknit/base/codes';
import type { Action, Ladder, Plan, PlanStep, Policy, Rung } from '@reknit/model';

interface Meaning {
  readonly text: (subject: string) => Message;
  /** The duration of the action alone, as measured on one machine. A long log takes longer to replay. */
  readonly expectedMs: number;
}

const MEANINGS: Readonly<Record<Action, Meaning>> = {
  wait: { text: (subject) => say('step.wait', { subject }), expectedMs: 5000 },
  fence: {
    text: () => say('step.fence'),
    expectedMs: 100,
  },
  stop: { text: (subject) => say('step.stop', { subject }), expectedMs: 1000 },
  restart: { text: (subject) => say('step.restart', { subject }), expectedMs: 2000 },
  'step-down': { text: (subject) => say('step.step-down', { subject }), expectedMs: 500 },
  'hand-over': { text: (subject) => say('step.hand-over', { subject }), expectedMs: 500 },
  compact: { text: () => say('step.compact'), expectedMs: 10_000 },
  alarm: { text: () => say('step.alarm'), expectedMs: 100 },
  rebuild: {
    text: (subject) => say('step.rebuild', { subject }),
    expectedMs: 60_000,
  },
  replace: {
    text: (subject) => say('step.replace', { subject }),
    expectedMs: 60_000,
  },
  relocate: { text: (subject) => say('step.relocate', { subject }), expectedMs: 5000 },
  'revoke-lock': { text: () => say('step.revoke-lock'), expectedMs: 100 },
  'roll-back': { text: (subject) => say('step.roll-back', { subject }), expectedMs: 5000 },
  throttle: { text: (subject) => say('step.throttle', { subject }), expectedMs: 100 },
  'unsafe-recover': {
    text: () => say('step.unsafe-recover'),
    expectedMs: 30_000,
  },
  'suspend-accusations': { text: () => say('step.suspend-accusations'), expectedMs: 0 },
  run: { text: (subject) => say('step.run', { subject }), expectedMs: 1000 },
  reload: { text: (subject) => say('step.reload', { subject }), expectedMs: 1000 },
  promote: { text: (subject) => say('step.promote', { subject }), expectedMs: 1000 },
  page: { text: () => say('step.page'), expectedMs: 0 },
};

export interface PlanRequest {
  readonly subject: string;
  readonly ladder: Ladder;
  /** The declared properties of its data. Without them nothing is known about the data. */
  readonly policy?: Pick<Policy, 'state' | 'voters' | 'ladder'> | undefined;
  /** Tells which actions the driver lacks for this subject. By default it has all of them. */
  readonly cannot?: (action: Action) => boolean;
}

export function planFor({ subject, ladder, policy = {}, cannot = () => false }: PlanRequest): Plan {
  // No built-in driver can throttle, so showing that rung as skipped would only clutter nearly every plan that has it.
  const rungs = ladder.filter((actions) => !actions.every((action) => action === 'throttle' && cannot(action)));
  const steps = rungs.flatMap((actions, rung) =>
    actions.map((action, at) => ({
      ...stepOf(subject, action, { rung, actions, cannot }),
      ...(action === 'run' ? { command: runsBefore(policy.ladder ?? ladder, actions, at) } : {}),
    })),
  );
  return {
    steps,
    ...costsOf({ blastRadius: say('plan.affects-subject', { subject }), expectedLoss: lossOf(subject, steps, policy) }),
    expectedDurationMs: durationOf(steps),
  };
}

export const costsOf = ({
  blastRadius,
  expectedLoss,
}: Record<'blastRadius' | 'expectedLoss', Wording>): Pick<Plan, 'blastRadius' | 'expectedLoss' | 'coded'> => ({
  blastRadius: textOf(blastRadius),
  expectedLoss: textOf(expectedLoss),
  coded: { blastRadius: codeAndValues(blastRadius), expectedLoss: codeAndValues(expectedLoss) },
});

/** A plan may leave out rungs of the declared ladder, so its own count would name another command. */
function runsBefore(declared: Ladder, rung: Rung, at: number): number {
  const before = [...declared.slice(0, Math.max(0, declared.indexOf(rung))).flat(), ...rung.slice(0, at)];
  return before.filter((action) => action === 'run').length;
}

/** These end no process and touch no data. */
const HARMLESS: readonly Action[] = ['wait', 'throttle', 'reload', 'suspend-accusations', 'page'];

function lossOf(subject: string, steps: readonly PlanStep[], { state, voters }: Pick<Policy, 'state' | 'voters'>): Message {
  const actions = steps.flatMap(({ action, skipped }) => (skipped === undefined ? [action] : []));
  if (actions.includes('unsafe-recover')) return say('plan.loses-acknowledged');
  if (actions.every((action) => HARMLESS.includes(action))) return say('plan.harmless');
  if (state === 'volatile') return say('plan.loses-memory', { subject });
  if (voters === true) return say('plan.loses-nothing');
  return say(actions.includes('relocate') ? 'plan.leaves-files' : 'plan.loses-unsaved', { subject });
}

interface RungContext {
  readonly rung: number;
  readonly actions: Rung;
  readonly cannot: (action: Action) => boolean;
}

/** A rung is skipped as a whole: half of it may do harm. */
function stepOf(subject: string, action: Action, { rung, actions, cannot }: RungContext): PlanStep {
  const missing = actions.find(cannot);
  const step = { action, rung, ...MEANINGS[action].text(subject) };
  if (missing === undefined) return step;
  const skipped = say('plan.unsupported', { action: missing });
  return { ...step, skipped: skipped.text, coded: { skipped: codeAndValues(skipped) } };
}

/** Only the first rung that can be tried counts, because later ones run only if it is futile. */
function durationOf(steps: readonly PlanStep[]): number {
  const first = steps.find(({ skipped }) => skipped === undefined)?.rung;
  return steps.reduce((sum, { action, rung }) => sum + (rung === first ? MEANINGS[action].expectedMs : 0), 0);
}

/** Says in one sentence what would be done. */
export function describePlan({ steps }: Pick<Plan, 'steps'>): string {
  const tried = steps.filter(({ skipped }) => skipped === undefined);
  const rungs = [...new Set(tried.map(({ rung = 0 }) => rung))];
  const spoken = rungs.map((at) => tried.flatMap(({ rung = 0, text }) => (rung === at ? [text] : [])).join(', then '));
  return spoken.length === 0 ? 'nothing' : spoken.join('; if that fails: ');
}
