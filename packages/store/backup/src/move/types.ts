// What the parts of a move share, and what it reports.
import type { Client } from '@reknit/client';
import type { BackupClock } from '../time.js';

export interface Clusters {
  /** A move only reads from it. */
  readonly source: Client;
  readonly target: Client;
  readonly clock: BackupClock;
}

/** The target at its revision holds what the source held at its own. The target's is never lower, and usually they are equal. */
export interface Position {
  readonly source: number;
  readonly target: number;
}

export interface MoveResult {
  readonly sourceRevision: number;
  readonly targetRevision: number;
  readonly keys: number;
  /** So many keys have another create revision, mod revision or version than at the source. */
  readonly renumberedKeys: number;
  readonly leases: number;
  /** The holders of leases must reach the target within so many seconds. */
  readonly shortestTtl: number | undefined;
  readonly users: number;
  readonly alarms: number;
  /** Everything that did not come across as it was. */
  readonly warnings: readonly string[];
}

export type MoveEvent =
  | { readonly event: 'saving'; readonly bytes: number }
  /** The target must be started from this file. */
  | { readonly event: 'saved'; readonly file: string; readonly revision: number }
  | { readonly event: 'waiting'; readonly cause: string }
  | { readonly event: 'comparing'; readonly keys: number }
  /** The target has been checked, and follows from this revision of the source. */
  | { readonly event: 'following'; readonly revision: number }
  | { readonly event: 'lag'; readonly revision: number; readonly sourceRevision: number; readonly behindMs: number }
  | { readonly event: 'notice'; readonly message: string }
  | { readonly event: 'switching' };

export type Report = (event: MoveEvent) => void;
