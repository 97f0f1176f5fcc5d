// The options of a member. The defaults are etcd's where etcd has the same option.

import type { ClusterSecret, Millis } from '@reknit/base';
import type { ProtocolName } from '@reknit/consensus';
import type { Sha256 } from '@reknit/etcd-snapshot';
import type { PagesHome } from '@reknit/mvcc';
import type { LogEntry, WalGroupLog } from '@reknit/wal';
import type { PasswordHasher, TokenOptions } from './auth/adapters.js';
import type { InitialMember } from './cluster/identity.js';
import type { Placement } from './shards/table.js';
import type { StartError } from './start-error.js';

/** Keyspaces that every member hosts. Numbers are part of the log's format. */
export const KEYSPACES = [
  { name: '_system', group: 1 },
  { name: 'default', group: 2 },
] as const;
export type KeyspaceName = (typeof KEYSPACES)[number]['name'];
/** A group is one of those keyspaces, or a shard such as `orders/7`. */
export type GroupName = KeyspaceName | `${string}/${number}`;

/** Checkers and traces use an observer to see synchronously what a member's groups do. It must not call back into the member. */
export interface MemberObserver {
  /** The group has started, with its state applied up to this index. */
  started(keyspace: GroupName, applied: number): void;
  /** The group has installed a snapshot that ends at this index. Entries decided beyond it stay decided. */
  installed(keyspace: GroupName, applied: number): void;
  /** A peer's history differs from this entry on. */
  forked?(keyspace: GroupName, index: number): void;
  /** This member leads. */
  leads(keyspace: GroupName, round: number, log: WalGroupLog, epoch: number): void;
  /** This member leads and knows every decided entry, the last of which is `commit`. From now on it answers reads and writes. */
  serves(keyspace: GroupName, round: number, commit: number, epoch: number): void;
  /** Entries go into the log behind one of `previousRound`. */
  stores(keyspace: GroupName, entries: readonly LogEntry[], previousRound: number | undefined, epoch: number): void;
  /** The replica has handed out this entry as decided. Entries come in order. */
  decided(keyspace: GroupName, entry: LogEntry): void;
  applied(keyspace: GroupName, entry: LogEntry): void;
  /** This new leader has concluded that the lease was not renewed for so long. */
  leaseAge?(keyspace: GroupName, lease: { readonly id: bigint; readonly age: Millis }, round: number, epoch: number): void;
}

export interface MemberEvents {
  /** A leader of every keyspace is known and this member's attributes are published. A learner has caught up, an added voter has its vote. */
  ready(): void;
  /** The member cannot continue, but has lost nothing. The host should end the process with this error. */
  failed(error: StartError): void;
}

/** The meters receive durations in ms as they are measured. */
export interface MemberMeters {
  /** Reports how late a tick came: a hundred times a second while there is work, twenty times when idle. */
  loopDelay(late: Millis): void;
  /** Reports how long one batch of the log took to write and sync. */
  logSync(took: Millis): void;
  /** Reports how long one flush of the state took. */
  flush(took: Millis): void;
  /** Reports how long one turn took to apply the entries that were decided in it. */
  apply?(took: Millis): void;
  /** Reports how long it took to send the whole state to a peer. */
  snapshotSent?(took: Millis): void;
  /** Reports how long it took to fetch and install a peer's state. */
  snapshotInstalled?(took: Millis): void;
  /** Reports how long a defragmentation took. */
  defragmented?(took: Millis): void;
  /** Reports how long a pulse took to a peer and back. */
  peerRoundTrip?(peer: string, took: Millis): void;
}

export type AutoCompactionOptions =
  /** Keeps the history of this time. */
  | { readonly mode: 'periodic'; readonly retention: Millis }
  /** Keeps this many revisions. */
  | { readonly mode: 'revision'; readonly revisions: number };

/** Each check is off unless it is given; see housekeeping/corruption-checks.ts. */
export interface CorruptionCheckOptions {
  readonly atStart?: boolean;
  readonly interval?: Millis | undefined;
  readonly compactHashInterval?: Millis | undefined;
}

export interface MemberOptions {
  readonly name: string;
  readonly dataDirectory: string;
  readonly initialCluster: readonly InitialMember[];
  readonly token: string;
  /** `existing`: a member with an empty directory joins a cluster that has announced it (`joinCluster`). Default `new`. */
  readonly initialClusterState?: 'new' | 'existing';
  /** With `existing`, the member needs no announcement, and replaces an unreachable member of its name. */
  readonly joinsByName?: boolean;
  /** The host calls `prepareDirectory` before each start, and starts the member again after a failure for which `mayHeal` holds. */
  readonly selfHeals?: boolean;
  /** Only `prepareDirectory` sets it, for a quarantined member without which a keyspace has no majority. */
  readonly leavesQuarantine?: boolean;
  /** All members and agents of the cluster share this secret. */
  readonly secret: ClusterSecret;
  /** The addresses to listen on for peers, each as `host:port`. */
  readonly listenPeers: readonly string[];
  /** Clients see these URLs in the member list. */
  readonly advertiseClientUrls: readonly string[];
  /** All members of a new cluster must name the same protocol (default Raft). Later it must match the cluster's, or be absent. */
  readonly protocol?: ProtocolName;
  readonly electionTimeout: Millis;
  readonly heartbeatInterval: Millis;
  readonly snapshotCount: number;
  readonly catchupEntries: number;
  readonly requestBytesMax: number;
  readonly transactionOperationsMax: number;
  /** How often an idle watcher gets a progress notification, if it asked for them; etcd's --watch-progress-notify-interval. */
  readonly watchProgressInterval: Millis;
  /** Buffers and caches have this share of their usual sizes. The default is 1. */
  readonly memoryShare?: number;
  readonly segmentBytes?: number;
  /** The limit on learners; etcd's --max-learners. The default is 1. */
  readonly learnersMax?: number | undefined;
  /** Whether MemberAdd is refused where etcd would call the cluster unhealthy; etcd's --strict-reconfig-check. The default is true. */
  readonly strictReconfigCheck?: boolean;
  /** A leader raises the alarm NOSPACE before client data exceeds this size; etcd's --quota-backend-bytes. There is no default limit. */
  readonly quotaBytes?: number;
  /** Without it the history grows until a client compacts. */
  readonly autoCompaction?: AutoCompactionOptions | undefined;
  readonly corruptionChecks?: CorruptionCheckOptions;
  /** gRPC's health service says NOT_SERVING during a defragmentation; etcd's gate StopGRPCServiceOnDefrag. */
  readonly notServingWhileDefragmenting?: boolean;
  /** How often all that is stored is read and checked, slowly. Default: ten minutes after the start, then every twelve hours. */
  readonly scrubEvery?: Millis;
  /**
   * Something starts this member again when it ends. A single member then ends itself to rebuild a damaged state from its log.
   * Nobody is expected to disarm the alarm NOSPACE either, so that ends once there is room.
   */
  readonly supervised?: boolean;
  /** Every call and route but the health checks needs the proof of the secret, whether or not users are on. */
  readonly isPrivate?: boolean;
  /** Makes the member speak the level of an older version, to test an upgrade; see configuration/upgrade.ts. */
  readonly level?: number;
  /** Without a hasher, nobody can set a password or log in at this member. */
  readonly passwords?: PasswordHasher;
  /** The default is simple tokens that end after five minutes without use. All members need the same kind. */
  readonly tokens?: TokenOptions;
  /** Whether the common name of a verified client certificate names a user; etcd's --client-cert-auth. */
  readonly usersByCertificate?: boolean;
  readonly observer?: MemberObserver;
  readonly meters?: MemberMeters;
  /** Returns the CPU time of all threads so far. It distinguishes a blocked event loop from one that waits for a CPU. */
  readonly processorTime?: () => Millis;
  /** Hashes a snapshot of about this size. The default is written in JavaScript, and several times slower than the platform's. */
  readonly createSha256?: (bytes: number) => Sha256;
  /** Writes the snapshot that precedes the rise of a level below the floor. It must not block the member. Without it none is saved. */
  readonly saveSnapshot?: (path: string, chunks: Iterable<Uint8Array>, done: (error: unknown) => void) => void;
  /** The URLs of the listeners that serve one keyspace each, by keyspace. */
  readonly advertiseKeyspaceUrls?: Readonly<Record<string, readonly string[]>> | undefined;
  /** The replicas of a member that has been unreachable for this long are rebuilt on others. The default is five minutes. */
  readonly rebuildReplicasAfter?: Millis | undefined;
  /** The weight is a whole number from 1 to 100, and the domain has no space. By default: 1, and a domain of its own. */
  readonly placement?: Placement | undefined;
  /** The limit for the snapshots that this member sends to new replicas of shards. */
  readonly copyBytesPerSecond?: number | undefined;
  /**
   * Returns the storage for one group's durable tables; `directory` lies within the data directory.
   * @param name `default`, `_system`, or for a shard's replica a name such as `replica-17`, which is never used again
   * @param salt what the checksums of the stored records cover beside them; the default is ''
   */
  pagesHome(name: string, directory: string, salt?: string): PagesHome;
  /** A replica and its directory were deleted. Storage that lies elsewhere may be freed now. */
  forgetPages?(name: string): void;
}

export const DEFAULT_SCRUB_EVERY: Millis = 12 * 3600 * 1000;

export const DEFAULT_SEGMENT_BYTES: number = 64 * 1024 * 1024;

export const DEFAULT_COPY_BYTES_PER_SECOND: number = 64 * 1024 * 1024;

export const MEMBER_DEFAULTS = {
  token: 'etcd-cluster',
  electionTimeout: 1000,
  heartbeatInterval: 100,
  snapshotCount: 10_000,
  catchupEntries: 5_000,
  /** 1.5 MiB, as etcd's --max-request-bytes. */
  requestBytesMax: 1_572_864,
  transactionOperationsMax: 128,
  watchProgressInterval: 600_000,
} as const;

/** Reknit's own records, such as incidents, may be larger than the request limit that an operator sets for clients. */
export const systemRequestBytesMax = ({ requestBytesMax }: Pick<MemberOptions, 'requestBytesMax'>): number =>
  Math.max(requestBytesMax, MEMBER_DEFAULTS.requestBytesMax);
