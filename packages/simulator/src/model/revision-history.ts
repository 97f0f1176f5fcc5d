// This is the linear history of a keyspace: the changes of each revision. Revisions have no gaps, and the first write has
// revision 2. Watchers are checked against it.
import { assert, type Millis } from '@reknit/base';

export interface Version {
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  /** The number of changes since the key was created. */
  readonly version: number;
  /** It is 0n if the key has no lease. */
  readonly lease: bigint;
}

/** One key's change; keys are binary strings. */
export interface Change {
  readonly key: string;
  /** It is undefined if the key was deleted. */
  readonly now: Version | undefined;
  readonly before: Version | undefined;
}

export interface Revision {
  readonly revision: number;
  /** The time at which the revision was first known to be decided. */
  readonly at: Millis;
  /** There is at least one change, and they are in the order of the operations. */
  readonly changes: readonly Change[];
}

const FIRST_REVISION = 2;

export class RevisionHistory {
  readonly #revisions: Revision[] = [];
  #compacted = 0;

  /** The newest revision, or 1 if nothing was written. */
  get last(): number {
    return this.#revisions.length + FIRST_REVISION - 1;
  }

  /** Revisions below this one may be gone. It is 0 before the first compaction. */
  get compacted(): number {
    return this.#compacted;
  }

  get revisions(): readonly Revision[] {
    return this.#revisions;
  }

  add(at: Millis, changes: readonly Change[]): void {
    assert(changes.length > 0, 'a revision changes something', () => this.last);
    this.#revisions.push({ revision: this.last + 1, at, changes });
  }

  compact(revision: number): void {
    this.#compacted = Math.max(this.#compacted, revision);
  }

  at(revision: number): Revision | undefined {
    return this.#revisions[revision - FIRST_REVISION];
  }
}

/**
 * Tells whether a key lies in a request's range. An empty end means the one key, and a zero byte means all keys from there
 * on.
 */
export function inRange(key: string, from: string, end: string): boolean {
  if (end === '') return key === from;
  return key >= from && (end === '\0' || key < end);
}
