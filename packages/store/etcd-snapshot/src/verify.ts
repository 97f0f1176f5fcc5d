// Checks a file in steps. Pages have no checksums, so only the hash at the file's end shows a changed value.
import { toHex } from '@reknit/base';
import { SnapshotFileError } from './errors.js';
import { LiveKeys } from './live-keys.js';
import { readSnapshot } from './read-snapshot.js';
import type { ReadableFile, Sha256, SnapshotFile, SnapshotSummary } from './types.js';

export interface VerifyOptions {
  /** Accepts a file whose hash is missing or wrong. */
  readonly skipHashCheck?: boolean | undefined;
}

const STEP_BYTES = 1024 * 1024;
const VERSIONS_PER_STEP = 1000;

/** Checks every page, every record and the hash. It yields its progress from 0 to 1, and throws SnapshotFileError. */
export function* verifySnapshot(
  file: ReadableFile,
  sha256: Sha256,
  options: VerifyOptions = {},
): Generator<number, SnapshotSummary> {
  const snapshot = readSnapshot(file);
  const live = new LiveKeys();
  let versions = 0;
  let bytes = 0;
  let reported = 0;
  for (const { key, value, deleted } of snapshot.versions()) {
    live.note(key, deleted ? 'deleted' : 'live');
    bytes += key.length + value.length;
    if (++versions % VERSIONS_PER_STEP !== 0 && bytes < reported + STEP_BYTES) continue;
    reported = bytes;
    yield bytes / file.size / 2;
  }
  while (live.nextPass()) yield* noteAgain(snapshot, live, bytes / file.size / 2);
  for (let at = 0; at < snapshot.databaseBytes; at += STEP_BYTES) {
    sha256.update(file.read(at, Math.min(STEP_BYTES, snapshot.databaseBytes - at)));
    yield (1 + at / file.size) / 2;
  }
  const hash = toHex(sha256.digest());
  if (options.skipHashCheck !== true) checkHash(snapshot, hash);
  return summaryOf(snapshot, { keys: live.count, versions, bytes: file.size, sha256: hash });
}

function* noteAgain(snapshot: SnapshotFile, live: LiveKeys, progress: number): Generator<number> {
  let work = 0;
  for (const { key, value, deleted } of snapshot.versions()) {
    live.note(key, deleted ? 'deleted' : 'live');
    work += key.length + value.length + STEP_BYTES / VERSIONS_PER_STEP;
    if (work < STEP_BYTES) continue;
    work = 0;
    yield progress;
  }
}

/** Call it after all versions were read, because its error says that they are readable. Throws SnapshotFileError. */
export function checkHash({ sha256, revision }: SnapshotFile, computed: string): void {
  if (sha256 === computed) return;
  const readable = `all records up to revision ${revision} are readable, and --skip-hash-check restores them`;
  if (sha256 === undefined) {
    throw new SnapshotFileError(
      'no-hash',
      'the snapshot does not end with a hash: it was copied from a data directory, or its end was cut off',
      readable,
    );
  }
  throw new SnapshotFileError(
    'hash-mismatch',
    `the snapshot has changed since it was written: its SHA-256 is ${computed}, and should be ${sha256}`,
    `use another copy if there is one; ${readable}, but some key or value may be wrong`,
  );
}

export function summaryOf(
  { revision, compactRevision, leases, auth, alarms, storageVersion }: SnapshotFile,
  measured: Pick<SnapshotSummary, 'keys' | 'versions' | 'bytes' | 'sha256'>,
): SnapshotSummary {
  const counts = { leases: leases.length, users: auth.users.length, roles: auth.roles.length, alarms: alarms.length };
  return { revision, compactRevision, ...measured, ...counts, authEnabled: auth.enabled, storageVersion };
}
