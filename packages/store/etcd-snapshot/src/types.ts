import type { AlarmMember, Role, User } from '@reknit/etcd-api';

/** One version of a key. A deletion has only a revision, a sub-revision and a key. */
export interface Version {
  readonly revision: number;
  /** Counts the changes of one revision from 0. */
  readonly sub: number;
  readonly deleted: boolean;
  /** The key and the value are borrowed until the iterator's next step. */
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly createRevision: number;
  readonly version: number;
  readonly lease: bigint;
}

export interface SnapshotLease {
  readonly id: bigint;
  /** The granted time to live, in seconds. */
  readonly ttl: number;
}

export interface SnapshotAuth {
  readonly enabled: boolean;
  readonly revision: number;
  /** A user's password is its bcrypt hash as text. */
  readonly users: readonly User[];
  readonly roles: readonly Role[];
}

export const NO_AUTH: SnapshotAuth = { enabled: false, revision: 1, users: [], roles: [] };

/** Everything in a snapshot except the versions of keys. */
export interface SnapshotState {
  /** The store's revision, which may lie above the last version. */
  readonly revision: number;
  /** It is -1 if the store was never compacted. */
  readonly compactRevision: number;
  readonly leases: readonly SnapshotLease[];
  readonly auth: SnapshotAuth;
  readonly alarms: readonly AlarmMember[];
}

export interface SnapshotContent extends SnapshotState {
  /**
   * Yields the same versions at every call, ordered by revision and sub-revision. Superseded versions at or below the compact
   * revision may be among them.
   */
  versions(): Iterable<Version>;
}

/** What the writer needs. Every `SnapshotContent` is one. */
export interface WritableContent extends SnapshotState {
  /**
   * A source that has worked long without finding a version yields undefined, and the writer then pauses.
   * @param wanted with 'sizes' only the lengths of keys and values are used
   */
  versions(wanted?: 'content' | 'sizes'): Iterable<Version | undefined>;
}

export interface SnapshotFile extends SnapshotContent {
  /** Files from before etcd 3.6 state none. */
  readonly storageVersion: string | undefined;
  /** The file's size without the hash. */
  readonly databaseBytes: number;
  /** The hash that ends the file, in hex and not yet verified. A `db` copied from a data directory has none. */
  readonly sha256: string | undefined;
}

export interface SnapshotSummary {
  readonly revision: number;
  readonly compactRevision: number;
  /** The keys that exist at `revision`. */
  readonly keys: number;
  readonly versions: number;
  readonly leases: number;
  readonly users: number;
  readonly roles: number;
  readonly alarms: number;
  readonly authEnabled: boolean;
  readonly bytes: number;
  /** The hash of the database as it was read, in hex. */
  readonly sha256: string;
  readonly storageVersion: string | undefined;
}

export interface ReadableFile {
  readonly size: number;
  /** The range lies within the file. The caller may keep the result. */
  read(position: number, length: number): Uint8Array;
}

/** One running SHA-256. Only one that runs in another thread has the optional members. */
export interface Sha256 {
  update(bytes: Uint8Array): unknown;
  /** It may be called only while no bytes wait. */
  digest(): Uint8Array;
  readonly waitingBytes?: number;
  /** After a failure the waiting bytes stay. */
  readonly failure?: Error | undefined;
  close?(): void;
}
