// The small interface that the engine needs of the store, so that it works on any etcd and on a fake in tests and in the
// simulator. Every call has its own deadline and never repeats a write by itself.
import type { Millis } from '@reknit/base';

export type Keyspace = '_system' | 'default';

export interface CallOptions {
  /** Sends the call through this member only. By default any member is used. */
  readonly endpoint?: string;
  readonly timeoutMs: Millis;
}

export interface KeyValue {
  readonly value: string;
  readonly modRevision: number;
  /** The revision changes when the key is deleted and written again. */
  readonly createRevision: number;
}

export interface KeyMark {
  readonly key: string;
  readonly modRevision: number;
}

/** The condition holds if every given revision is the key's. A revision of 0 means that there is no such key. */
export interface Condition {
  readonly key: string;
  readonly createRevision?: number;
  readonly modRevision?: number;
}

export type Write =
  | { readonly kind: 'put'; readonly key: string; readonly value: string; readonly lease?: LeaseId }
  | { readonly kind: 'delete'; readonly key: string };

/** All writes are applied if all conditions hold, and otherwise none. */
export interface Transaction {
  readonly when: readonly Condition[];
  readonly writes: readonly Write[];
}

export type Committed = { readonly committed: true; readonly revision: number } | { readonly committed: false };

/** Hex digits, as etcd prints them. */
export type LeaseId = string;

export interface GrantedLease {
  readonly id: LeaseId;
  /** The time to live that the store has granted, which may differ from the requested one. */
  readonly ttlMs: Millis;
}

export interface MemberStatus {
  readonly memberId: string;
  /** The id is '0' while there is no leader. */
  readonly leaderId: string;
  readonly raftAppliedIndex: number;
  readonly revision: number;
}

export interface StateHash {
  readonly hash: number;
  /** Hashes compare only at the same revision and the same compaction. */
  readonly compactRevision: number;
}

export type PutIf =
  { readonly written: true; readonly modRevision: number } | { readonly written: false; readonly current: KeyValue | undefined };

export type StoreErrorKind =
  /** The call certainly had no effect. */
  | 'unavailable'
  /** The call may have had its effect. */
  | 'unknown-outcome'
  /** The revision asked for is compacted or not there yet. */
  | 'out-of-range'
  | 'other';

export class StoreError extends Error {
  override readonly name: string = 'StoreError';
  readonly kind: StoreErrorKind;

  constructor(kind: StoreErrorKind, message: string, options?: ErrorOptions) {
    super(message, options);
    this.kind = kind;
  }
}

/** All rejections are StoreErrors. */
export interface StoreClient {
  /** The read is linearizable. */
  get(keyspace: Keyspace, key: string, options: CallOptions): Promise<KeyValue | undefined>;
  put(keyspace: Keyspace, key: string, value: string, options: CallOptions): Promise<void>;
  /** Writes only if the key has this modification revision. With 0 it writes only if there is no such key. */
  putIf(keyspace: Keyspace, key: string, value: string, modRevision: number, options: CallOptions): Promise<PutIf>;
  /** The read is linearizable, and the result is in the order of the keys. */
  listKeys(keyspace: Keyspace, prefix: string, options: CallOptions): Promise<readonly KeyMark[]>;
  transact(keyspace: Keyspace, transaction: Transaction, options: CallOptions): Promise<Committed>;
  grantLease(keyspace: Keyspace, ttlMs: Millis, options: CallOptions): Promise<GrantedLease>;
  /** Renews the lease. Returns its time to live from the store's receipt of this call, or undefined if it has expired. */
  keepLease(keyspace: Keyspace, id: LeaseId, options: CallOptions): Promise<Millis | undefined>;
  revokeLease(keyspace: Keyspace, id: LeaseId, options: CallOptions): Promise<void>;
  status(keyspace: Keyspace, endpoint: string, options: CallOptions): Promise<MemberStatus>;
  hashKV(keyspace: Keyspace, endpoint: string, revision: number, options: CallOptions): Promise<StateHash>;
  /** Returns the level of the formats in which agents may share records. Without this method it is the floor. */
  level?(options: CallOptions): Promise<number>;
}
