// A member stores a configuration as soon as it has applied it, and records only later in its log that the entry was decided. If the other
// disks go back, that entry looks like an undecided tail and is replaced. The file then proves a fork that the logs no longer show.
import { groupRecordOf } from '../configuration/group-record.js';
import type { Configuration } from '../configuration/record.js';
import type { Group } from '../group/group.js';
import { tableOf } from '../shards/table-changes.js';
import type { DataDirectory } from '../storage/data-directory.js';

/** These fields tell two changes apart, and every version that reads them has stored them. */
const outlineOf = ({ epoch, requests, members, shards }: Configuration): string =>
  JSON.stringify([epoch, requests, members.map(({ id }) => id), shards?.nextId, shards?.requests]);

/** A snapshot skips versions. Then only what never falls can be compared. */
const mayFollow = (later: Configuration, stored: Configuration): boolean =>
  later.version === stored.version
    ? outlineOf(later) === outlineOf(stored)
    : later.epoch >= stored.epoch && tableOf(later).nextId >= tableOf(stored).nextId;

export class StoredConfiguration {
  /** The history of `_system` lacks the configuration with which this member has started. */
  isForked = false;
  /** It is undefined once `_system` has reached its version. */
  #awaited: Configuration | undefined;
  #isReading = false;

  constructor({ configuration }: DataDirectory) {
    this.#awaited = configuration;
  }

  onApplied(applied: Configuration): void {
    const stored = this.#awaited;
    if (stored === undefined || applied.version < stored.version) return;
    this.isForked ||= !mayFollow(applied, stored);
    this.#awaited = undefined;
  }

  /** Call this about ten times a second. A read barrier brings everything that was decided before the start. */
  tick(system: Group | undefined): void {
    if (this.#awaited === undefined || this.#isReading || system?.hasLeader !== true) return;
    const applied = groupRecordOf(system.space).configuration;
    if (applied === undefined) return;
    this.onApplied(applied);
    if (this.#awaited === undefined) return;
    this.#isReading = true;
    const ready = (): void => {
      this.onApplied(groupRecordOf(system.space).configuration!);
      this.isForked ||= this.#awaited !== undefined;
      this.#awaited = undefined;
    };
    const failed = (): void => {
      this.#isReading = false;
    };
    system.read({ ready, failed });
  }
}
