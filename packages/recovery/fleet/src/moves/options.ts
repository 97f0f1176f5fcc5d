import type { Millis } from '@reknit/base';

/** What planned moves need from outside the engine. */
export interface MoveOptions {
  /** The hosts on this machine, whose instances may hold the same ports. */
  readonly neighbours: () => readonly string[];
  /** Whether a rollout is under way. */
  readonly isChanging: () => boolean;
  /** The time for which a new process must serve until its proxy uses it. */
  readonly pauseMsOf: (subject: string) => Millis;
  /** Runs that command of the component's `rollout:`, if it has one. Resolves with the cause of a failure. */
  readonly steerTraffic: (subject: string, command: 'drain' | 'undrain') => Promise<string | undefined>;
}
