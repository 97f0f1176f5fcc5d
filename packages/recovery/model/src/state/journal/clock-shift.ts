// Carries the journal's times over a change of the wall clock. Each agent's stamp begins at the wall clock of its own start, so after
// the clock was set the next agent would find a pause over too early or a budget spent for too long. The running agent notes how far
// the clock was set, and the next one shifts what its decisions read by as much.
//
// A clock that is set forward while no agent runs cannot be told from time that has passed, and counts as that.
import type { Millis } from '@reknit/base';
import type { Incident } from '../../incident.js';
import type { Memory } from './entries.js';

export const closedAt = ({ clock }: Memory, { id, phase }: Incident): number => phase.at + (clock.shifts[id] ?? 0);

/**
 * Returns the shift that a starting agent has to add to the journal's times. It never leaves the last decision in the
 * future: the clock was then set back while no agent ran.
 */
export function shiftAtStart({ clock, decisions }: Memory, own: { readonly at: number; readonly skewMs: Millis }): Millis {
  const lastAt = decisions.at(-1)?.at ?? Number.NEGATIVE_INFINITY;
  return Math.min(clock.skewMs - own.skewMs, own.at - lastAt);
}
