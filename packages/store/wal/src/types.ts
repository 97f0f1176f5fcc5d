// The types of the log, which are the same for every group of a node. The log knows no protocol: rounds are numbers, and payloads
// are bytes.
import type { Brand } from '@reknit/base';
import type { DiskError } from '@reknit/runtime';

/** Number of a group on this node; never reused, so that old records cannot be taken for a new group's. */
export type GroupId = Brand<number, 'GroupId'>;

/** Structurally the consensus package's Entry, so that entries pass between the two without conversion. */
export interface LogEntry {
  readonly index: number;
  readonly round: number;
  /**
   * The ballot at which a slot was accepted, which is above 0. A slot replaces what stands at its index, may lie beyond the end
   * and leave a hole, and truncates nothing. What is written last counts; ballots are not compared here.
   */
  readonly ballot?: number;
  readonly kind: 'normal' | 'noop' | 'stop-sign';
  readonly payload: Uint8Array;
}

export interface LogHardState {
  readonly round: number;
  readonly vote: string | undefined;
  readonly history: number;
  readonly commit: number;
}

/** Every record carries this identity, which says whose history it belongs to. */
export interface LogIdentity {
  readonly group: GroupId;
  /** Random 64 bits as 16 hex digits; a new one after an unsafe recovery. */
  readonly branch: string;
  readonly epoch: number;
}

/** One atomic unit of one group, applied in this order: truncation, entries, hard state. */
export interface LogAppend extends LogIdentity {
  /** Remove everything from this index on, first. */
  readonly truncateFrom: number | undefined;
  /** Either all or none of them are slots. */
  readonly entries: readonly LogEntry[];
  readonly hardState: LogHardState | undefined;
}

/** Everything up to and including `index` stands durably in the group's state and is no longer needed from the log. */
export interface LogBase extends LogIdentity {
  readonly index: number;
  readonly round: number;
  /** The start of the epoch, below `index`. It is given if the identity is new, as after a snapshot that skips epochs. */
  readonly epochStart?: number;
}

/** The log as a replica reads it, synchronously. It has the structure of the consensus package's LogReader. */
export interface LogView {
  readonly base: { readonly index: number; readonly round: number };
  /** The highest index that is present, even beyond holes. */
  readonly lastIndex: number;
  /** Returns undefined in a hole. */
  roundAt(index: number): number | undefined;
  /** Returns undefined unless a slot is at that index. */
  ballotAt(index: number): number | undefined;
  /** Returns the kind of a damaged entry, if the log still knows it. */
  kindAt(index: number): LogEntry['kind'] | undefined;
  /** Ends before a hole, and before an entry that is damaged. */
  read(from: number, to: number, bytesMax: number): readonly LogEntry[];
}

/** The log of one group with the entries of all its epochs, as far as they lie above the base. */
export interface WalGroupLog extends LogView {
  readonly identity: LogIdentity;
  /** The last index of the epoch before: its stop-sign. 0 in the first. */
  readonly epochStart: number;
  /** The hard state of the current epoch. */
  readonly hardState: LogHardState | undefined;
  /** Entries that a read found to be other than what was written. `read` ends before the first of them; appending one again mends it. */
  readonly damaged: readonly number[];
  /** Every index up to here is present: `lastIndex`, unless slots have left a hole. */
  readonly heldThrough: number;
  /** Returns the epoch in which the entry was decided, or undefined below the base and above the last index. */
  epochAt(index: number): number | undefined;
  /**
   * The entries of the current epoch alone, for its replica: the base is (`epochStart`, round 0) until the group's own base lies
   * beyond. It keeps to this epoch when the next one begins.
   */
  view(): LogView;
}

/** Where and how the bytes on disk are not what was written. */
export type LogDamage = {
  readonly segment: string;
  readonly offset: number;
  readonly length: number;
  /**
   * The kind of damage:
   * - torn: above the last durable mark, with only zeroed or missing sectors. That is what a crash leaves, so it is cut off.
   * - rot: at or below the durable mark. It was acknowledged, so it is never cut off and must be fetched from a peer.
   * - suspect: above the mark, but unlike what a crash leaves. It is treated as rot.
   * - short: the file was truncated where nothing had been written.
   */
  readonly kind: 'torn' | 'rot' | 'suspect' | 'short';
  readonly detail: string;
};

export interface WalOptions {
  readonly directory: string;
  /** The data directory's random, durable id. Every segment's header holds it, and a segment with another id is refused. */
  readonly incarnation: string;
  /**
   * Preallocated size of a segment. Default 64 MiB: one unlink frees much, one rewrite costs little. A single append (one
   * `LogAppend`) must fit into it, with the headers of the batch before it: keep it above four times the largest one.
   */
  readonly segmentBytes?: number;
  /** Bytes of recent payloads kept in memory per node for followers that are a little behind, in about 4096 entries at most. Default 8 MiB. */
  readonly cacheBytes?: number;
  /** Returns the cluster's level, which decides the format of a new segment. The default is the floor. */
  readonly level?: () => number;
  /** Returns the free bytes that other writes under way count on. The next segment leaves them alone. */
  readonly claimedBytes?: () => number;
  /** One batch was written and synced; it took this many ms. */
  readonly onSynced?: (took: number) => void;
  /** Called once for a fault after which nothing may be acknowledged any more. The host ends the process. */
  readonly onFatal: (error: DiskError) => void;
}

export type WalOpened =
  | { readonly ok: true; readonly wal: Wal; readonly repaired: readonly LogDamage[] }
  /** Opening would lose what was acknowledged. Nothing was changed on disk. */
  | { readonly ok: false; readonly damage: readonly LogDamage[]; readonly hint: string };

export interface WalStatistics {
  readonly segments: number;
  readonly bytes: number;
  readonly syncs: number;
  readonly appends: number;
  /** Milliseconds since the oldest append that is not yet durable was handed in, or 0 if there is none. It reveals a stalled disk. */
  readonly pendingSince: number;
  /**
   * Bytes that can be appended for certain, even on a full disk: the rest of the current segment, and the next one if it
   * exists. Below a reserve of its own the host takes no more proposals, so that hard state and stop-signs still fit.
   */
  readonly room: number;
  /** Whether there is no space for the next segment. The log keeps retrying. */
  readonly diskFull: boolean;
}

export interface Wal {
  readonly groups: ReadonlyMap<GroupId, WalGroupLog>;
  /**
   * Creates a group that this log has never held. It becomes durable with its first append.
   * @param epochStart default 0
   */
  createGroup(identity: LogIdentity, base: { readonly index: number; readonly round: number }, epochStart?: number): WalGroupLog;
  /**
   * Group commit: batches that arrive while a sync is under way share the next one. The group's log reads as appended
   * at once; `durable` is called once it is on disk, in the order of the calls.
   */
  append(batch: readonly LogAppend[], durable: () => void): void;
  /**
   * Moves a group's base up (after a flush) or replaces its log altogether (after a snapshot install, when `index` lies
   * beyond the end, or the entry there is of another round than `round`: the log has diverged from the snapshot). Slots above
   * the base are kept in any case: each is a promise. A new epoch or branch, with its `epochStart`, keeps nothing.
   */
  setBase(base: LogBase, durable: () => void): void;
  /**
   * Switches to this identity, which has a higher epoch or another branch. `start` is the last valid index of the old log:
   * everything up to it is present, and everything after it is removed. The new epoch has no hard state yet. Once the record is
   * durable, it proves that this replica has begun the epoch.
   */
  beginEpoch(identity: LogIdentity, start: number, durable: () => void): void;
  /**
   * Removes a group with its entries and its hard state. It leaves `groups` at once, and after a crash it may be back until
   * `durable` has been called.
   */
  dropGroup(group: GroupId, durable: () => void): void;
  /**
   * Writes the group's entries that lie before the newest `segments` segments again, lowest index first, so that they no longer
   * hold those segments. The group's log reads the same before and after. The copies take room like any append.
   * @param bytesMax it stops after the entry that reaches this size
   * @returns the number of copied entries
   */
  relocate(group: GroupId, segments: number, bytesMax: number, durable: () => void): number;
  /** Returns the highest index, up to `limit`, through which the group's entries lie before the newest `segments` segments. */
  oldThrough(group: GroupId, segments: number, limit: number): number;
  statistics(): WalStatistics;
  /** Closes without waiting. Appends that are not durable may be lost, as in a crash. */
  close(): void;
}
