// The key space of one group, as its state machine and its readers see it. Requests and responses have the shapes of the etcd v3
// API, so decoded messages fit without conversion, but nothing here depends on the wire format.
import type { Brand } from '@reknit/base';
import type { CorruptRecordError } from './errors.js';

/**
 * Counts the changes of a keyspace. An empty one is at 1, so the first write gets 2. A compact revision of -1 means never
 * compacted.
 */
export type Revision = Brand<number, 'Revision'>;

export interface KeyValue {
  readonly key: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly value: Uint8Array;
  readonly lease: bigint;
}

export interface RangeRequest {
  readonly key: Uint8Array;
  /** An empty end selects only `key`. A single zero byte selects everything from `key` on. */
  readonly rangeEnd: Uint8Array;
  /** 0 means no limit. */
  readonly limit: number;
  /** 0 or less means the newest revision. */
  readonly revision: number;
  /** 0 none, 1 ascending, 2 descending. */
  readonly sortOrder: number;
  /** 0 key, 1 version, 2 create revision, 3 mod revision, 4 value. */
  readonly sortTarget: number;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  readonly minModRevision: number;
  readonly maxModRevision: number;
  readonly minCreateRevision: number;
  readonly maxCreateRevision: number;
}

export interface RangeResult {
  readonly kvs: readonly KeyValue[];
  readonly more: boolean;
  readonly count: number;
}

/** Gets what a range found piece by piece, in the order of the answer, so that nobody has to hold all of it as objects. */
export type KeyValueSink = (kvs: readonly KeyValue[]) => void;

export interface PutRequest {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly lease: bigint;
  readonly prevKv: boolean;
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
}

export interface PutResult {
  readonly prevKv: KeyValue | undefined;
}

export interface DeleteRangeRequest {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly prevKv: boolean;
}

export interface DeleteRangeResult {
  readonly deleted: number;
  readonly prevKvs: readonly KeyValue[];
  /** The previous values hold more than a gigabyte, and are left out. */
  readonly tooLarge?: true;
}

export interface Compare {
  /** 0 equal, 1 greater, 2 less, 3 not equal. */
  readonly result: number;
  /** 0 version, 1 create, 2 mod, 3 value, 4 lease. */
  readonly target: number;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly version: number;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly value: Uint8Array;
  readonly lease: bigint;
}

/** Exactly one is set in a valid operation. */
export interface RequestOp {
  readonly requestRange: RangeRequest | undefined;
  readonly requestPut: PutRequest | undefined;
  readonly requestDeleteRange: DeleteRangeRequest | undefined;
  readonly requestTxn: TxnRequest | undefined;
}

export interface TxnRequest {
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
  readonly failure: readonly RequestOp[];
}

export type OpResult =
  | { readonly kind: 'range'; readonly result: RangeResult }
  | { readonly kind: 'put'; readonly result: PutResult }
  | { readonly kind: 'delete'; readonly result: DeleteRangeResult }
  | { readonly kind: 'txn'; readonly result: TxnResult };

export interface TxnResult {
  readonly succeeded: boolean;
  readonly responses: readonly OpResult[];
}

/** Whether somebody waits for what a transaction reads; members that only apply it spare themselves its ranges. */
export type TxnResults = 'read' | 'unread';

export interface AppliedTxn extends TxnResult {
  /** The job that reads the rest of large ranges, after which `responses` is complete. It is undefined if nothing is left. */
  readonly rest: Job<true> | undefined;
  /** Tells whether the transaction has read more than a gigabyte so far. `responses` then stays incomplete, but all writes are applied. */
  isTooLarge(): boolean;
}

/** These refusals are the same on every replica and change nothing. */
export type MvccError = 'compacted' | 'future-revision' | 'key-not-found' | 'lease-not-found' | 'lease-exists';

export type Outcome<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly error: MvccError };

export interface Lease {
  readonly id: bigint;
  /** The index of the entry that granted it. It distinguishes two leases that had the same id. */
  readonly granted: number;
  /** The granted time to live in seconds. */
  readonly ttl: number;
  readonly keyCount: number;
  /** Returns the attached keys in order, in a new array. */
  keys(): readonly Uint8Array[];
  /** Returns them unordered and as binary strings, in a new array. That is much faster. */
  attachedKeys(): string[];
  /** No attached key lies outside these binary strings. It may be undefined for a lease with few keys. */
  readonly span: { readonly lowest: string; readonly highest: string } | undefined;
}

export interface LeaseGrant {
  readonly id: bigint;
  /** The time to live in seconds. */
  readonly ttl: number;
  /** The index of the entry that grants the lease. */
  readonly index: number;
}

/** All leases as of the last applied entry. An iteration also yields leases that are granted meanwhile. */
export interface Leases extends Iterable<Lease> {
  readonly size: number;
  has(id: bigint): boolean;
  get(id: bigint): Lease | undefined;
}

/** How far the log was applied when a state was taken; stored with it in the same transaction. */
export interface AppliedPosition {
  readonly branch: string;
  readonly epoch: number;
  readonly index: number;
  readonly round: number;
}

export interface HashResult {
  /** CRC-32C over the records that are visible at `revision`; equal on all members for equal (revision, compactRevision). */
  readonly hash: number;
  readonly compactRevision: number;
  readonly revision: number;
}

export interface ScrubResult {
  readonly checked: number;
  readonly damaged: readonly CorruptRecordError[];
}

/** An event with etcd's numbering. For a deletion, `kv` has only the key and the revision. The bytes never change. */
export interface WatchEvent {
  /** 0 put, 1 delete. */
  readonly type: 0 | 1;
  readonly kv: KeyValue;
  readonly prevKv: KeyValue | undefined;
}

/** A cursor over a keyspace's changes in revision order. The fields describe the current change. */
export interface Changes {
  readonly key: string;
  readonly main: number;
  readonly deleted: boolean;
  /** The approximate size of the change. */
  readonly bytes: number;
  /** Repeated reads return the same object. That also holds for `eventWithPrevious`. */
  readonly event: WatchEvent;
  /** The event with the key's previous version, which is absent if there was none or if it is compacted. */
  readonly eventWithPrevious: WatchEvent;
  /** Returns false at the end. */
  next(): boolean;
  close(): void;
}

/** Long work in bounded slices: the caller decides when the next one runs. */
export interface Job<T> {
  /** Returns undefined if it must be called again in another turn. It must not be called after it has returned a result. */
  step(): T | undefined;
  /** Idempotent; frees what the job holds (read transactions). */
  cancel(): void;
}

/** A consistent state at one applied position, as pieces to send elsewhere. */
export interface SnapshotSource {
  readonly position: AppliedPosition;
  /** The approximate size, for progress reports. */
  readonly bytes: number;
  /**
   * Returns the next piece, or undefined at the end. One record may exceed `bytesMax`. Where much is skipped, a piece may be short
   * or empty. The last piece carries the hash of the whole.
   */
  next(bytesMax: number): Uint8Array | undefined;
  /**
   * Does what `next` does, in another thread if the pages allow it. A source takes either of the two, and one call at a time.
   * @param done may be called at once, and is not called after `close`. Damage is a CorruptRecordError.
   */
  read(bytesMax: number, done: (piece: Uint8Array | undefined | Error) => void): void;
  /** Takes back a piece of `read` that nobody reads any more, so that a later one can use its memory. */
  recycle?(piece: Uint8Array): void;
  close(): void;
}

/** Takes the pieces, in order, into a new generation beside the current one. */
export interface SnapshotSink {
  /**
   * @param piece it is borrowed for the call
   * @param written called once its copy no longer takes memory: it is on disk, or the install has failed, which `finish` reports
   */
  add(piece: Uint8Array, written?: () => void): void;
  /**
   * Verifies the hash and makes the new generation the current one, atomically and durably; the old one is dropped.
   * @param done called at once if the install has failed already
   */
  finish(done: (error: Error | undefined) => void): void;
  abort(): void;
}

/** The operations that a keyspace has carried out since it was opened, including those inside transactions. */
export interface OperationCounts {
  puts: number;
  deletes: number;
  ranges: number;
  txns: number;
  /** The versions that compactions have removed from the disk. */
  compactedVersions: number;
}

export interface MvccStatistics {
  readonly keys: number | undefined;
  /** The size on disk. `inUseBytes` is the part of it that is in use. */
  readonly sizeBytes: number;
  readonly inUseBytes: number;
  readonly overlayBytes: number;
}

export interface KeySpaceOptions {
  /** The group's branch. It is used only if the keyspace has applied nothing yet. */
  readonly branch: string;
  /** Covered by every checksum, so that one keyspace's records never pass for another's. Must not change. Default ''. */
  readonly keyspace?: string;
  /** Memory for versions that are not flushed yet, beyond which `overlayFull` holds. Default 64 MiB. */
  readonly overlayBytesMax?: number;
  /**
   * The overlay size at which `flushDue` becomes true. A larger one means fewer, longer flushes and a longer replay. By default it
   * grows with the number of keys, from 8 to 28 MiB.
   */
  readonly flushBytes?: number;
  /** Scales the defaults of `overlayBytesMax` and `flushBytes`. Default 1. */
  readonly memoryShare?: number;
  /** The cache of where keys are stored stops growing at this many slots of 12 bytes. Default 2^19. */
  readonly cachedKeysMax?: number | undefined;
  /** Returns the cluster's level, which decides the format of a flush. The default is the floor. */
  readonly level?: () => number;
}

/** A large record is given as a function. It is called at most once, when the bytes are needed, which is usually at a flush. */
export type CallerRecord = Uint8Array | (() => Uint8Array);

/**
 * One keyspace. Writes come from the log, in its order, on one thread; between `begin` and `end` of an entry no read
 * may run. Reads see everything that was applied, flushed or not.
 */
export interface KeySpace {
  readonly revision: Revision;
  readonly compactRevision: Revision;
  /** The position of the last `end`. */
  readonly applied: AppliedPosition;
  /** The position of the last durable flush. The log below it may be removed. */
  readonly flushed: AppliedPosition;

  range(request: RangeRequest): Outcome<RangeResult>;
  /**
   * Computes the same result in slices over one consistent view, for large ranges.
   * @param sink receives the key values, which the result then omits
   */
  rangeJob(request: RangeRequest, sink?: KeyValueSink): Job<Outcome<RangeResult>>;

  put(request: PutRequest): Outcome<PutResult>;
  deleteRange(request: DeleteRangeRequest): Outcome<DeleteRangeResult>;
  /**
   * Deletes a large range in slices. Until the job has returned its result, `midEntry` is true, nothing else may be applied, and
   * readers do not see the entry. It may be cancelled only just before the key space is closed or replaced.
   */
  deletionJob(request: DeleteRangeRequest): Job<Outcome<DeleteRangeResult>>;
  /** An entry is half applied: no flush may begin. */
  readonly midEntry: boolean;
  /** All checks come before any write; all writes share one revision. */
  txn(request: TxnRequest, results?: TxnResults): Outcome<AppliedTxn>;
  /**
   * Runs a transaction in slices, on the state at this call. One that may write follows the rules of `deletionJob`. One that only
   * reads may be cancelled at any time, and entries may be applied between its slices.
   */
  txnJob(request: TxnRequest, results?: TxnResults): Job<Outcome<AppliedTxn>>;
  /** The compaction is visible at once. `compactionJob` removes the data later. */
  compact(revision: number): Outcome<undefined>;
  /** Jumps to a revision that has not been reached yet; all up to it count as issued and as compacted. Call it within an entry. */
  leap(revision: number): void;
  /**
   * Adds keys from elsewhere under their own revisions, which should rise, and compacts up to the last. A key that exists is skipped,
   * and one whose lease does not exist gets none. Call it within an entry.
   * @param spare a key whose revision has been passed gets a new one, from this one on
   */
  importKeys(keys: Iterable<ImportedKey>, spare: number): void;
  /**
   * Returns undefined if nothing is left to remove. No read can see the job's removals.
   * @param mayTakeTime while it returns true, and no later compaction waits, the job leaves the disk mostly to others
   */
  compactionJob(mayTakeTime?: () => boolean): Job<true> | undefined;
  /** Whether all compacted data has been removed. Removal begins once a compaction is flushed. */
  readonly compactionFinished: boolean;
  /**
   * Checks what is stored, row by row, and that no row is missing.
   * @param pace 'at-once' is several times as fast, but does nearly all the work in this call, which `checked` does not count
   */
  scrubJob(pace?: 'in-slices' | 'at-once'): Job<ScrubResult>;
  /**
   * Counts keys for about a millisecond, so that later ranges need not. Returns whether more is left.
   * @param host while it is 'busy', this is done only if a large range has been counted before
   */
  countAhead(host: 'quiet' | 'busy'): boolean;
  readonly leases: Leases;
  /** The key space has no clock. The caller detects expiry and calls `revokeLease`. */
  grantLease(grant: LeaseGrant): Outcome<undefined>;
  /** Deletes the lease's keys in one revision. A lease without keys uses no revision. */
  revokeLease(id: bigint): Outcome<undefined>;
  /** Revokes in slices, under the same rules as `deletionJob`. */
  revocationJob(id: bigint): Job<Outcome<undefined>>;
  /** The caller's own record. It is durable with the keys and part of every snapshot, and empty until `configure` is called. */
  readonly configuration: Uint8Array;
  /** The record as it was given or read. Unlike `configuration` it encodes nothing, and is the same object until it is replaced. */
  readonly configured: CallerRecord;
  /**
   * Call it within an entry.
   * @param configuration belongs to the key space from now on
   */
  configure(configuration: CallerRecord): void;
  /** Marks an entry of the log as applied, whether or not it wrote. */
  end(position: AppliedPosition): void;

  /** Whether the overlay has grown so far that a flush is due. */
  readonly flushDue: boolean;
  /** The overlay is at its bound: nothing may be applied until the flush under way is done. */
  readonly overlayFull: boolean;
  /**
   * Makes everything applied up to now durable, off the event loop; at most one at a time. The caller guarantees that the
   * local log is durable up to `applied.index`.
   */
  flush(done: (error: Error | undefined) => void): void;

  /** Reads from a revision that is not below the compact revision. The cursor must be used within one turn and then closed. */
  changesFrom(revision: number): Changes;
  /**
   * @param revision 0 for the current one
   * @param compactRevision the previous one may be given until the compaction that has replaced it is flushed
   */
  hashJob(revision: number, compactRevision?: number): Job<Outcome<HashResult>>;
  snapshot(): SnapshotSource;
  /** Like a job, it keeps its view until it is closed. */
  history(): History;
  /** It cancels a defragmentation, and must not be called while `mayInstall` is false. */
  beginInstall(position: AppliedPosition): SnapshotSink;
  /** This is false for the moment in which defragmented pages become current. */
  readonly mayInstall: boolean;
  /**
   * Rewrites the pages into a new generation without their free space, one run at a time. Reads, writes, flushes and compactions
   * go on meanwhile. After an error nothing has changed.
   */
  defragment(done: (error: Error | undefined) => void): void;
  /** Ends a defragmentation with an error of this text, unless its pages are already becoming current. */
  cancelDefragmentation(cause: string): void;
  readonly counts: Readonly<OperationCounts>;
  statistics(): MvccStatistics;
  close(): void;
}

/** One version of a key. The key and the value are borrowed until the iterator's next step. */
export interface HistoryVersion extends Omit<KeyValue, 'modRevision'> {
  readonly revision: number;
  readonly sub: number;
  readonly deleted: boolean;
}

export type ImportedKey = Omit<HistoryVersion, 'sub' | 'deleted' | 'createRevision'> & { readonly createRevision: number };

export interface HistoryState {
  readonly revision: number;
  /** It is -1 if the keyspace was never compacted. */
  readonly compactRevision: number;
  readonly leases: readonly Pick<Lease, 'id' | 'ttl'>[];
}

export interface History extends HistoryState {
  /**
   * Yields the same versions at every call, in the order of revisions, and undefined where a long search offers a pause. Each
   * iterator must be finished or returned before `close`. It throws CorruptRecordError.
   * @param wanted with 'sizes' the walk is faster, but keys and values have only their lengths, and damage may show only in a later walk
   */
  versions(wanted?: 'content' | 'sizes'): Iterable<HistoryVersion | undefined>;
  close(): void;
}
