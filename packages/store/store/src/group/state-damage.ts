// How a group tells its member that it met damage in its stored state.
import { CorruptRecordError } from '@reknit/mvcc';
import type { GroupName } from '../options.js';

export interface DamageReports {
  /** The work that met it was given up, and the member goes on. */
  note(damage: string): void;
  /** Entries cannot be applied or flushed any more, so the member ends. */
  halt(damage: string): void;
  /** A snapshot from another member has taken the place of this keyspace's state. */
  replaced(keyspace: GroupName): void;
  /** The next start will rebuild the state from the log, which must not be shortened until then. */
  readonly needsWholeLog: boolean;
  /** The damage that was found in the log, with its places. */
  readonly inLog: readonly string[];
}

/** Runs `work`. If it meets a damaged record, this calls `damaged` and returns undefined. */
export function unlessDamaged<T>(work: () => T, damaged: (damage: string) => void): T | undefined {
  try {
    return work();
  } catch (error) {
    if (!(error instanceof CorruptRecordError)) throw error;
    damaged(error.message);
    return undefined;
  }
}
