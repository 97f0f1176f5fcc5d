// The one interface of every protocol: inputs in, effects out. A replica never waits, never reads a clock and never
// touches a disk or a socket.
//
// The ordering contract between a replica and its host:
//  1. The host steps any number of inputs, then drains `effects()` once: one turn.
//  2. `store` effects are made durable in the order in which they were drained. Within one: truncation, entries, hard
//     state are one atomic unit. Several may be under way; each is answered by one 'stored' input, in order.
//  3. `store.unlocks` leave only after that store effect is durable. `send` may leave at once, in order: a message
//     that promises durability is never in it.
//  4. `commit` is handed to the state machine in index order; each index once per life of the replica. It may name entries
//     that this replica itself has not stored yet (a quorum elsewhere has).
//  5. `reads` are released once the state machine has applied at least `index`; the host waits for that.
//  6. After `install` the host fetches and loads the snapshot, then steps 'installed'. Until then the replica takes part
//     in elections but accepts no entries at or below the snapshot's index.
//  7. The replica reads entries that it handed out for storing from `LogReader` only after their 'stored' input.
//  8. `unreadable` names a decided entry that `LogReader` cannot give any more; nothing is handed over from there on. The host has
//     it from another member, by its index and round, and steps 'mended'; or loads a snapshot that reaches beyond it.
import type { ByteReader, ByteWriter, Millis } from '@reknit/base';
import type { Configuration, Entry, EntryKind, HardState, Index, NodeId, Round } from './types.js';

/** The durable log of one group as the replica reads it: synchronous, bounded, memory or page cache. */
export interface LogReader {
  /** Everything up to and including `base.index` is in the state machine's durable state and may be gone from the log. */
  readonly base: { readonly index: Index; readonly round: Round };
  /** The highest index that is present, even beyond holes. It is `base.index` if the log is empty. */
  readonly lastIndex: Index;
  /** Returns undefined below the base, above the last index and in a hole. */
  roundAt(index: Index): Round | undefined;
  /** Returns undefined unless a slot is at that index. */
  ballotAt(index: Index): Round | undefined;
  /** Returns the kind of a damaged entry, if the log still knows it. */
  kindAt?(index: Index): EntryKind | undefined;
  /**
   * Reads from `from` to `to` inclusive. It stops at the first hole or once `bytesMax` is exceeded, but returns at least one entry
   * if there is one at `from`.
   */
  read(from: Index, to: Index, bytesMax: number): readonly Entry[];
}

export interface ReplicaOptions {
  readonly self: NodeId;
  readonly configuration: Configuration;
  readonly log: LogReader;
  readonly hardState: HardState;
  /** Highest index that the state machine's durable state already contains: `commit` effects begin after it. */
  readonly applied: Index;
  /** A follower waits between one and two of these, drawn anew each time. The default is 1000 ms, as in etcd. */
  readonly electionTimeout: Millis;
  /** It must be well below the election timeout. The default is 100 ms. */
  readonly heartbeatInterval: Millis;
  /**
   * A leader whose followers have answered everything sends heartbeats only this often. It must be below half the election
   * timeout. By default an idle leader keeps `heartbeatInterval`.
   */
  readonly idleHeartbeatInterval?: Millis | undefined;
  /** Returns a uniform number in [0, 1). */
  readonly random: () => number;
  readonly limits?: Partial<ReplicaLimits>;
}

export interface ReplicaLimits {
  /** Bytes of entries in one message to a follower. Large enough to amortise a round trip, small enough not to delay a heartbeat. */
  readonly messageBytesMax: number;
  /** Entry messages to one follower that may be unanswered; more add memory, not speed. */
  readonly inFlightMax: number;
  /** Bytes proposed and not yet decided; above it proposals are refused as 'busy'. */
  readonly undecidedBytesMax: number;
  /** Bytes of durable entries that wait in memory for their decision; above it they are read from the log. Default 64 MiB. */
  readonly retainedBytesMax?: number;
}

export type Input<Message> =
  /**
   * Time passes. `now` is monotonic and the same clock for all inputs. Tick at `nextDeadline()`, and at least every heartbeat
   * interval.
   */
  | { readonly kind: 'tick'; readonly now: Millis }
  | { readonly kind: 'message'; readonly from: NodeId; readonly message: Message }
  /** The store effect with this sequence, and all before it, are durable. */
  | { readonly kind: 'stored'; readonly sequence: number }
  /** The disk has made part of the pending writes durable, so it is not stalled even if a store effect takes long. */
  | { readonly kind: 'disk-answers' }
  /** The state machine has applied up to here. */
  | { readonly kind: 'applied'; readonly index: Index }
  /** The connection to a peer ended. Evidence that it may be gone: a hint, never proof. */
  | { readonly kind: 'peer-lost'; readonly peer: NodeId }
  /** A session to a peer began: whatever was in flight to it is lost. */
  | { readonly kind: 'peer-connected'; readonly peer: NodeId }
  /**
   * The peer has been silent for unusually long, although its connection is open. This is weaker than a loss: messages to it may
   * still arrive.
   */
  | { readonly kind: 'peer-suspected'; readonly peer: NodeId }
  /** A suspected peer gave a sign of life. The host steps this before the peer's message. */
  | { readonly kind: 'peer-trusted'; readonly peer: NodeId }
  /**
   * The peer's disk has lost what it had acknowledged: nothing that it said counts any more. The host steps no message of it from
   * here on.
   */
  | { readonly kind: 'peer-distrusted'; readonly peer: NodeId }
  /** A linearizable read is wanted; `token` comes back in `reads`. */
  | { readonly kind: 'read'; readonly token: number }
  /** Asks a leader to hand leadership to this voter. */
  | { readonly kind: 'transfer'; readonly to: NodeId }
  /** The complete list of learners from now on, as a decided entry named it. */
  | { readonly kind: 'learners'; readonly learners: readonly NodeId[] }
  /** This voter is to lead the new configuration and campaigns at once. It applies only in round 0. */
  | { readonly kind: 'campaign' }
  /**
   * An installed snapshot shows that others have been in this round. A replica that did not know this would follow a leader of an
   * earlier round, and confirm more of that leader's log than the leader has. A host may also leave a round in this way, which is always safe.
   */
  | { readonly kind: 'heard-of'; readonly round: Round }
  /** The configuration has ended. Waiting requests fail, and the replica is drained once more and then dropped. */
  | { readonly kind: 'stop' }
  /** The snapshot asked for by `install` is loaded and durable, and the log's base stands at it. */
  | { readonly kind: 'installed'; readonly index: Index; readonly round: Round }
  /** The snapshot could not be fetched. The replica asks again at the next offer. */
  | { readonly kind: 'install-failed'; readonly index: Index }
  /** Consecutive copies from the `unreadable` entry on. Each has the round that `LogReader` shows at its index. */
  | { readonly kind: 'mended'; readonly entries: readonly Entry[] };

export type Proposed =
  /** Entries [first, last] of `round`; decided exactly if `commit` hands out those indexes with that round. */
  | { readonly accepted: true; readonly first: Index; readonly last: Index; readonly round: Round }
  | { readonly accepted: false; readonly reason: 'not-leader' | 'busy' | 'stopped'; readonly leader: NodeId | undefined };

export interface Outbound<Message> {
  readonly to: NodeId;
  readonly message: Message;
}

export interface StoreEffect<Message> {
  /** Rises by one for each store effect. */
  readonly sequence: number;
  /** Remove everything from this index on, first. */
  readonly truncateFrom: Index | undefined;
  /** Each follows the one before it and the end of the log, or is a slot. */
  readonly entries: readonly Entry[];
  /** Once this effect is durable, every index up to here is durably in the log, without a hole. */
  readonly durableThrough: Index;
  readonly hardState: HardState | undefined;
  /** These messages leave once this effect is durable. */
  readonly unlocks: readonly Outbound<Message>[];
}

export type ReadOutcome =
  | { readonly token: number; readonly ok: true; readonly index: Index }
  /** No majority confirmed a leader. The caller may try again. */
  | { readonly token: number; readonly ok: false };

export interface SnapshotOffer {
  readonly from: NodeId;
  readonly index: Index;
  readonly round: Round;
}

/** The fields are in the order in which the host must handle them. Empty parts are empty arrays or undefined. */
export interface Effects<Message> {
  readonly send: readonly Outbound<Message>[];
  readonly store: StoreEffect<Message> | undefined;
  readonly commit: readonly Entry[];
  readonly reads: readonly ReadOutcome[];
  readonly install: SnapshotOffer | undefined;
  /** The next decided entry, if it cannot be read. It is reported in every turn until it is repaired or a snapshot covers it. */
  readonly unreadable: Index | undefined;
}

export type RoleName = 'follower' | 'pre-candidate' | 'candidate' | 'leader' | 'learner';

/** Why a leader resigned although nobody had replaced it. The text is meant for people. */
export type Resignation = 'no majority answers' | 'its disk does not answer' | 'its log cannot be read';

export interface PeerProgress {
  readonly id: NodeId;
  /** Highest index known to be durable there. */
  readonly match: Index;
  readonly state: 'probe' | 'replicate' | 'snapshot';
  readonly inFlight: number;
}

export interface ReplicaStatus {
  readonly role: RoleName;
  readonly round: Round;
  readonly leader: NodeId | undefined;
  readonly commit: Index;
  readonly last: Index;
  /** A leader may serve once it knows all that was ever decided. */
  readonly ready: boolean;
  /** The protocol's name for the current step, such as Paxos' 'phase 1' or Zab's 'synchronization'. The text is meant for people. */
  readonly phase: string | undefined;
  /** The first stop-sign in this replica's log, decided or not. */
  readonly stopSign: Index | undefined;
  /** It stays set until the replica follows, campaigns or leads again. */
  readonly resigned: Resignation | undefined;
  /** It is empty unless this replica leads. */
  readonly progress: readonly PeerProgress[];
}

/** Tells a host when it has to take a turn. */
export interface Schedulable {
  /**
   * Returns false if a turn would find nothing to do: everything is decided, delivered and durable, nobody waits, and no message
   * is due. It is also true while waiting for a peer or the disk, so a host sets its timer by `nextDeadline` alone.
   */
  hasWork(): boolean;
  /** Returns the time before which a tick changes nothing unless an input arrives, or -Infinity if a turn is due without one. */
  nextDeadline(): Millis;
}

export interface Replica<Message> extends Schedulable {
  step(input: Input<Message>): void;
  /**
   * Appends a batch if leader. The payloads are owned by the replica from now on.
   * @param kind 'stop-sign' ends the configuration: every later proposal is refused as 'stopped'. Default 'normal'
   */
  propose(payloads: readonly Uint8Array[], kind?: 'normal' | 'stop-sign'): Proposed;
  /** Drains the effects. A second call without a step in between returns nothing. */
  effects(): Effects<Message>;
  status(): ReplicaStatus;
  /** Sets the clock for the following inputs. Work that has become due is left to the next tick. */
  advance(now: Millis): void;
  /** Tells whether this is a leader or a follower that has no work, and needs ticks only for heartbeats. The default is false. */
  isQuiet?(): boolean;
  /**
   * Tells a quiet replica that its leader, or each of its followers, was quiet at that time, with the same round and commit index.
   * A host that knows this need not tick it, but must call this before it advances the clock again.
   */
  vouch?(at: Millis): void;
}

export type ProtocolName = 'raft' | 'paxos' | 'zab';

/** One protocol as the host sees it: how to make a replica, and how its messages travel. */
export interface Protocol<Message> {
  readonly name: ProtocolName;
  /** The name of a round in the protocol's own literature. */
  readonly roundName: 'term' | 'ballot' | 'epoch';
  create(options: ReplicaOptions): Replica<Message>;
  encode(message: Message, writer: ByteWriter): void;
  /** Entry payloads are views of the reader's bytes. Throws MalformedBytesError. */
  decode(reader: ByteReader): Message;
}
