// Describes in words what is going to be done: the rungs of a ladder and what they may cost. A rung that the subject's
// driver cannot carry out is marked as skipped.

import type { Action, Ladder, Policy, Rung } from '../model/actions.js';
import type { Plan, PlanStep } from '../model/incident.js';

interface Meaning {
  readonly text: (subject: string) => string;
  /** The duration of the action alone, as measured on one machine. A long log takes longer to replay. */
  readonly expectedMs: number;
}

const MEANINGS: Readonly<Record<Action, Meaning>> = {
  wait: { text: (subject) => `wait for ${subject} to recover by itself`, expectedMs: 5000 },
  fence: {
    text: () => 'save the state of the process, kill it, and wait for its exit',
    expectedMs: 100,
  },
  stop: { text: (subject) => `stop ${subject} gracefully`, expectedMs: 1000 },
  restart: { text: (subject) => `restart ${subject}, with back-off if it keeps exiting`, expectedMs: 2000 },
  'step-down': { text: (subject) => `make ${subject} give up its leadership`, expectedMs: 500 },
  'hand-over': { text: (subject) => `transfer the leadership of ${subject} to a healthy member`, expectedMs: 500 },
  compact: { text: () => 'compact the history to make room', expectedMs: 10_000 },
  alarm: { text: () => 'raise the NOSPACE alarm, or clear it once there is space', expectedMs: 100 },
  rebuild: {
    text: (subject) => `move the data of ${subject} aside, and rebuild it from its peers`,
    expectedMs: 60_000,
  },
  replace: {
    text: (subject) => `replace ${subject} with a spare; nothing is removed until the spare has caught up`,
    expectedMs: 60_000,
  },
  relocate: { text: (subject) => `run ${subject} elsewhere`, expectedMs: 5000 },
  'revoke-lock': { text: () => 'revoke the lock of the holder that is gone', expectedMs: 100 },
  'roll-back': { text: (subject) => `undo the last change of ${subject}`, expectedMs: 5000 },
  throttle: { text: (subject) => `reduce the load on ${subject}`, expectedMs: 100 },
  'unsafe-recover': {
    text: () => 'continue with the surviving members; writes that only the lost majority had are lost',
    expectedMs: 30_000,
  },
  'suspend-accusations': { text: () => 'suspend repairs while this agent may itself be at fault', expectedMs: 0 },
  run: { text: (subject) => `run a command that is declared for ${subject}`, expectedMs: 1000 },
  reload: { text: (subject) => `reload the configuration of ${subject}`, expectedMs: 1000 },
  promote: { text: (subject) => `promote ${subject}`, expectedMs: 1000 },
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
  if (actions.includes('unsafe-recover')) return 'acknowledged writes that none of the survivors has stored';
  if (actions.every((action) => HARMLESS.includes(action))) return 'nothing: this plan stops no process';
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
  return missing === undefined ? step : { ...step, skipped: `its driver does not support ${missing}` };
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
