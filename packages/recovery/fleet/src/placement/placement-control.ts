// The engine asks this interface where a subject may run before it starts or moves anything. Most subjects run only where
// they are declared, and need no answer from the store.

import type { Millis } from '@reknit/base';
import type { HoldReport } from '@reknit/health';
import type { ActOutcome, Incident, KeptFiles, RunRecord } from '@reknit/model';
import type { Asker, Reason } from '@reknit/repair';
import type { Decisions } from './move-record.js';
import type { MoveOrder, Place } from './place.js';

/** What placement tells and asks the engine in return. */
export interface HostPlacementCallbacks {
  /** The subject is to run here. `incident` is the one that it was moved for, if any. */
  readonly onHere: (subject: string, incident: string | undefined) => void;
  /** The subject must not run here any more. `now` means by force, because another host may start it soon. */
  readonly onAway: (subject: string, reason: string, how: 'in order' | 'now') => void;
  /** Its place was here and no longer is, and no planned move is under way that passes the operator's decisions on. */
  readonly onTaken?: (subject: string) => void;
  /** It has been given to another host, and these files of it are still here. */
  readonly onFilesLeft?: (subject: string, files: KeptFiles) => void;
  /** Returns why it cannot run here, or undefined if there is room. */
  readonly roomFor: (subject: string) => Promise<string | undefined>;
  readonly tell: (subject: string | undefined, text: string) => void;
  /**
   * These subjects must end by that monotonic time unless it is renewed, even if the agent is dead. It is called before
   * any start, and throws if it cannot ensure that.
   */
  readonly onHold: (subjects: readonly string[], until: Millis) => void;
  /**
   * Whether the engine looks after it, movable or not. The place of what is not movable here is passed on unless it does. Without this
   * callback the journal is asked, which misses an instance that was stopped while no agent ran, and one between two restarts.
   */
  readonly supervises?: (subject: string) => boolean;
}

/** What placement and health ask about the planned moves of this host. */
export interface PlannedMoves {
  /** Rounds should follow each other quickly. */
  readonly isBusy: boolean;
  /** The host has to hear of a drain, even if it has nothing movable. */
  readonly hasDatabase: boolean;
  readonly handover: { whyStranded(subject: string): string | undefined };
  /** Rejects when the store does not answer. */
  round(): Promise<void>;
  /** It may run here although the place names another host. That is never true of a singleton. */
  isGuest(place: Place): boolean;
  /** Returns why it must not start here, whatever host the place names. */
  whyAway(place: Place): string | undefined;
  isEndingInOrder(subject: string): boolean;
  decisionsOn(subject: string): Decisions | undefined;
}

export interface PlacementControl {
  readonly promises?: { report(): HoldReport | undefined };
  readonly planned?: PlannedMoves | undefined;
  isMovable(subject: string): boolean;
  /** Returns where it runs if that is another host. The result is also undefined while that is unknown. */
  elsewhere(subject: string): string | undefined;
  /** Returns the host that has it, or is to take it, when a quorum last answered. */
  hostOf?(subject: string): string | undefined;
  /** Returns why it must not be started here now, though it may be soon. */
  objectionTo(subject: string): string | undefined;
  /** Returns the files that keep it on the host that has it, when a quorum last answered. */
  filesOf?(subject: string): KeptFiles | undefined;
  runsOf?(subject: string): RunRecord | undefined;
  /** Copies the journal's record of a job's runs to the store. Resolves with false if that has to be tried again. */
  shareRuns?(subject: string): Promise<boolean>;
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
