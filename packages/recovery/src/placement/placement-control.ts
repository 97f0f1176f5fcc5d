// The engine asks this interface where a subject may run before it starts or moves anything. Most subjects run only where
// they are declared, and need no answer from the store.
import type { HoldReport } from '../health/evidence.js';
import type { Incident } from '../incidents/incident.js';
import type { ActOutcome } from '../recover/actions.js';
import type { Asker, Reason } from '../recover/why-not.js';
import type { MoveOrder } from './place.js';

export interface PlacementControl {
  readonly promises?: { report(): HoldReport | undefined };
  isMovable(subject: string): boolean;
  /** Returns where it runs if that is another host. The result is also undefined while that is unknown. */
  elsewhere(subject: string): string | undefined;
  /** Returns the host that has it, or is to take it, when a quorum last answered. */
  hostOf?(subject: string): string | undefined;
  /** Returns why it must not be started here now, though it may be soon. */
  objectionTo(subject: string): string | undefined;
  /** The incident that it was last moved for. */
  movedFor(subject: string): string | undefined;
  /** True if another living host would start it and has not failed to do so for this incident. */
  canMove(subject: string, incident: string | undefined, asker: Asker): boolean;
  /** Returns why the controller leaves an instance that runs nowhere as it is. */
  whyNotMoved(subject: string): readonly Reason[];
  /** Lets the controller choose another host, after its end here is proven. A repeated order gives it up only once. */
  giveUp(subject: string, order: MoveOrder, incident: Incident): Promise<ActOutcome>;
}

export const NOTHING_MOVES: PlacementControl = {
  isMovable: () => false,
  elsewhere: () => undefined,
  objectionTo: () => undefined,
  movedFor: () => undefined,
  canMove: () => false,
  whyNotMoved: () => [],
  giveUp: () => Promise.resolve({ kind: 'nowhere', detail: 'it runs where it is declared, and nowhere else' }),
};
