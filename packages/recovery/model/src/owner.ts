// An *owned* subject is run by an owner such as systemd or Docker. The engine never starts, stops or signals its processes: it
// follows what the owner does, and asks the owner for a restart.
import type { Millis } from '@reknit/base';
import type { Said } from '@reknit/base/codes';
import type { ProcessIdentity } from '@reknit/runtime';
import type { Mender } from './incident.js';

/**
 * - `pending`: the owner has a job or a restart under way.
 * - `stopped`: it is down, and nothing shows that it should run.
 * - `finished`: it has done its work, or needs no process now. A timer's job has this state while it runs too.
 * - `failed`: it is down by a failure, and the owner does not start it again.
 * - `missing`: the owner knows no such service.
 * - `unknown`: the owner does not answer.
 */
export type OwnerState = 'running' | 'pending' | 'stopped' | 'finished' | 'failed' | 'missing' | 'unknown';

export interface OwnerReport {
  /** It rises with each change. */
  readonly version: number;
  /** The name under which its owner is asked for it. Each of its boots has this as its `incarnation`. */
  readonly service: string;
  readonly state: OwnerState;
  readonly reason: Said;
  /** The owner's command that starts it, or tells more. */
  readonly next: string;
  /** The main process of the watched invocation. It is not the first one after a handover, as when nginx upgrades itself. */
  readonly main?: ProcessIdentity | undefined;
  /** The owner has been at it for longer than its own time limit. */
  readonly isOverdue?: boolean;
  /** What is wrong although no run of it has failed, such as a job that hangs. */
  readonly failure?: Said | undefined;
  /** No client turns to it: it is a timer's job, a unit such as a swap, or a service that has never been started. */
  readonly isBackground?: true;
  /** For how long it has been stopped, or gone. */
  readonly stoppedMs?: Millis | undefined;
  /** Why a restart must be approved in every mode while the service still answers. */
  readonly risk?: Said | undefined;
  /** The agent ends the process, and the owner starts the next one. So a restart may leave it down. */
  readonly restartsInSteps?: boolean;
  /** It has a probe, or a health check of its owner. */
  readonly isProbed: boolean;
  /**
   * The oldest invocation that the engine has not watched yet. It may have ended already, and then `watch` reports that at once.
   * The pid is 0 if it was never seen alive.
   */
  readonly invocation?: { readonly process: ProcessIdentity; readonly by: Mender } | undefined;
}

/** Has subjects that an owner runs. Their `act` takes the action `restart`, which starts one if the order names no process. */
export interface HasOwners {
  /** Returns what is known without any I/O, or undefined for a subject without an owner. */
  ownerReport(subject: string): OwnerReport | undefined;
  /** Resolves once the report has a later version than this one, or the time is up. */
  awaitOwner(subject: string, version: number, withinMs: Millis): Promise<void>;
}
