// Fills a new data directory from a snapshot. The directory must not become a member's before this has succeeded; see swap.ts.
import { EMPTY_BYTES, type Millis } from '@reknit/base';
import type { SnapshotContent } from '@reknit/etcd-snapshot';
import { type LoadOutcome, type LoadSource, loadKeySpace } from '@reknit/mvcc';
import type { Disk } from '@reknit/runtime';
import { encodeGroupRecord } from '../configuration/group-record.js';
import type { KeyspaceName, MemberOptions } from '../options.js';
import { replaceJsonFile } from '../storage/atomic-file.js';
import { importedRecord } from './group-record-in-file.js';
import { RESTORED, type RestoredRecord } from './restored-record.js';
import { LOADED } from './restored-state.js';

/** This is more than a cluster issues between two backups. etcd's tools advise the same number. */
const JUMP_MIN = 1_000_000_000;
const START_OF_2025: Millis = 1_735_689_600_000;
const REVISIONS_PER_MS = 1000;

/** `_system` describes the old cluster's members and agents, so it begins empty. */
const NOTHING: LoadSource = {
  position: LOADED,
  revision: 1,
  compactRevision: -1,
  leases: [],
  configuration: EMPTY_BYTES,
  versions: () => [],
};

/** @param done called once, with the counts of `default` */
export function loadSnapshot(
  { dataDirectory, pagesHome }: Pick<MemberOptions, 'dataDirectory' | 'pagesHome'>,
  content: SnapshotContent,
  done: (outcome: LoadOutcome) => void,
): void {
  const load = (name: KeyspaceName, source: LoadSource, then: typeof done): void => {
    try {
      loadKeySpace(pagesHome(name, `${dataDirectory}/keyspaces/${name}`), source, then);
    } catch (error) {
      done({ ok: false, error });
    }
  };
  const source = { ...content, position: LOADED, configuration: encodeGroupRecord(importedRecord(content)) };
  load('_system', NOTHING, (outcome) => (outcome.ok ? load('default', source, done) : done(outcome)));
}

/** Completes a loaded directory. Throws DiskError. */
export const writeRestoredRecord = (disk: Disk, path: string, record: RestoredRecord): void =>
  replaceJsonFile(disk, path, RESTORED, record);

/**
 * Returns a revision above all that were ever issued. A fixed distance from the snapshot would repeat revisions when one file is
 * restored twice. The number of microseconds since 2025 does not, because no cluster issues a million revisions a second. The
 * fixed distance remains for a clock that is behind.
 * @param issued the highest revision that is known to have been issued
 */
export function revisionAfterRestore(issued: number, wall: Millis): number {
  const byClock = Math.floor(wall - START_OF_2025) * REVISIONS_PER_MS;
  return byClock > Math.max(issued, 2 * JUMP_MIN) ? byClock : issued + JUMP_MIN;
}
