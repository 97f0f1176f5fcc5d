// Describes in words what is going to be done: the rungs of a ladder and what they may cost. A rung that the subject's
// driver cannot carry out is marked as skipped.
import type { Plan, PlanStep } from '../incidents/incident.js';
import type { Action, Ladder, Policy, Rung } from './actions.js';

interface Meaning {
  readonly text: (subject: string) => string;
  /** The duration of the action alone, as measured on one machine. A long log takes longer to replay. */
  readonly expectedMs: number;
}

const MEANINGS: Readonly<Record<Action, Meaning>> = {
  wait: { text: (subject) => `give ${subject} a while to come back by itself`, expectedMs: 5000 },
  fence: {
    text: () => 'keep what can be seen of the process, end it by force, and wait for the kernel to confirm its end',
    expectedMs: 100,
  },
  stop: { text: (subject) => `ask ${subject} to end in order`, expectedMs: 1000 },
  restart: { text: (subject) => `restart ${subject}, again with back-off as long as it ends`, expectedMs: 2000 },
  'step-down': { text: (subject) => `let ${subject} give up what it leads`, expectedMs: 500 },
  'hand-over': { text: (subject) => `hand what ${subject} leads to a member that is well`, expectedMs: 500 },
  compact: { text: () => 'compact the history to make room', expectedMs: 10_000 },
  alarm: { text: () => 'set the alarm of a store that is full, or lift it once there is room', expectedMs: 100 },
  rebuild: {
    text: (subject) => `set the data of ${subject} aside, and let it fetch them anew from its peers`,
    expectedMs: 60_000,
  },
  replace: {
    text: (subject) => `let a spare take the place of ${subject}; nothing of it is removed before the spare has caught up`,
    expectedMs: 60_000,
  },
  relocate: { text: (subject) => `run ${subject} elsewhere`, expectedMs: 5000 },
  'revoke-lock': { text: () => 'take the lock from the holder that is gone, by its epoch', expectedMs: 100 },
  'roll-back': { text: (subject) => `undo the last change of ${subject}`, expectedMs: 5000 },
  throttle: { text: (subject) => `ask less of ${subject}`, expectedMs: 100 },
  'unsafe-recover': {
    text: () => 'let the survivors go on without the majority that is lost: what only it knew is lost with it',
    expectedMs: 30_000,
  },
  'suspend-accusations': { text: () => 'accuse nobody while this observer is sick itself', expectedMs: 0 },
  run: { text: (subject) => `run a command that is declared for ${subject}`, expectedMs: 1000 },
  reload: { text: (subject) => `let ${subject} read its configuration again`, expectedMs: 1000 },
  page: { text: () => 'ask a human', expectedMs: 0 },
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
    blastRadius: `${subject} only`,
    expectedLoss: lossOf(subject, steps, policy),
    expectedDurationMs: durationOf(steps),
  };
}

/** A plan may leave out rungs of the declared ladder, so its own count would name another command. */
function runsBefore(declared: Ladder, rung: Rung, at: number): number {
  const before = [...declared.slice(0, Math.max(0, declared.indexOf(rung))).flat(), ...rung.slice(0, at)];
  return before.filter((action) => action === 'run').length;
}

/** These end no process and touch no data. */
const HARMLESS: readonly Action[] = ['wait', 'throttle', 'reload', 'suspend-accusations', 'page'];

function lossOf(subject: string, steps: readonly PlanStep[], { state, voters }: Pick<Policy, 'state' | 'voters'>): string {
  const actions = steps.flatMap(({ action, skipped }) => (skipped === undefined ? [action] : []));
  if (actions.includes('unsafe-recover')) return 'what was acknowledged and is durable on none of the survivors';
  if (actions.every((action) => HARMLESS.includes(action))) return 'nothing by this plan: it ends no process';
  if (state === 'volatile') return `all data of ${subject}: it keeps them in memory only (state: volatile)`;
  if (voters === true) return 'none: what was acknowledged is durable on a majority';
  const moved = actions.includes('relocate') ? ', and its files do not move to another host' : '';
  return `unknown: whatever ${subject} has not written to disk${moved}`;
}

interface RungContext {
  readonly rung: number;
  readonly actions: Rung;
  readonly cannot: (action: Action) => boolean;
}

/** A rung is skipped as a whole: half of it may do harm. */
function stepOf(subject: string, action: Action, { rung, actions, cannot }: RungContext): PlanStep {
  const missing = actions.find(cannot);
  const step = { action, rung, text: MEANINGS[action].text(subject) };
  return missing === undefined ? step : { ...step, skipped: `${missing} is nothing that its driver can do` };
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
  return spoken.length === 0 ? 'nothing' : spoken.join('; if that is futile: ');
}
