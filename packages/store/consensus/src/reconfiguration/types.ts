// `ReconfigurableReplica` looks like a replica to its host. It runs the replica of the current configuration epoch, and moves to
// the next epoch when a stop-sign is decided.
//
// Its host obeys the ordering contract of a replica (replica.ts), and these rules:
// 1. `store`, `begin` and `prepare` are made durable in the order in which they were drained; within one turn `store` precedes
//    `begin`. Each is written with the turn's epoch (`Effects.epoch`).
// 2. `begin` is the durable `Started(epoch, index)`. The log drops what lies after `index`, forgets the hard state, and from then
//    on takes only records of the new epoch. The host answers with 'begun', after all earlier effects are durable.
// 3. `store.unlocks` leave only if a replica of the effect's epoch still runs once the effect is durable (`protocolOf(epoch)`). A
//    member that knows that its epoch has ended confirms nothing more in it.
// 4. `commit` names the entries of all epochs in index order, each once per run. The stop-sign is among them: the state machine
//    keeps the epoch that it names, and gives it back at the next start and with each snapshot.
// 5. Messages of a replica travel with the epoch of their turn. `protocolOf(epoch)` says how to decode an incoming message; if it
//    returns undefined, the bytes are handed in as 'foreign'.
// 6. `install` works as for a replica, but the snapshot may be of any later epoch, which 'installed' names. Before that input the
//    log must have that epoch's identity, and the snapshot's epoch start and base. A snapshot that ends before the offer's index,
//    or behind what the state machine has applied by then, is not put in place and is reported as 'install-failed'.
import type { Millis } from '@reknit/base';
import type {
  Input,
  LogReader,
  Outbound,
  Proposed,
  Protocol,
  ProtocolName,
  ReadOutcome,
  ReplicaLimits,
  ReplicaStatus,
  SnapshotOffer,
  StoreEffect,
} from '../replica.js';
import type { Entry, Epoch, HardState, Index, NodeId, Round } from '../types.js';
import type { ConfigurationEpoch, EpochEnd } from './configuration-epoch.js';
import type { ControlMessage } from './messages.js';

/** A message of any protocol. Only that protocol's replica and codec look into it. */
export type EngineMessage = unknown;

/** The log of the group with the entries of all its epochs, as far as they lie above the base. */
export interface MultiEpochLog extends LogReader {
  /** The log has no hole up to here. */
  readonly heldThrough: Index;
  /** Returns the epoch in which the entry was decided, or undefined if there is no entry. */
  epochAt(index: Index): Epoch | undefined;
  /** Returns the entries of the current epoch only. Its base is (start, round 0) until the group's own base lies beyond that. */
  view(): LogReader;
}

export interface ReconfigurableReplicaOptions {
  readonly self: NodeId;
  readonly log: MultiEpochLog;
  /** The epoch of the log's identity, with the `learners` that the state machine last knew. */
  readonly stage: ConfigurationEpoch;
  /** The index of the previous epoch's stop-sign, or 0 in the first epoch. */
  readonly start: Index;
  /** The hard state of this epoch. It is all zeros if the epoch has just begun. */
  readonly hardState: HardState;
  /** Highest index that the state machine's durable state contains. */
  readonly applied: Index;
  /** The end of the current epoch, if the state machine's durable state already contains its stop-sign. */
  readonly stopped: EpochEnd | undefined;
  readonly protocols: Readonly<Partial<Record<ProtocolName, Protocol<EngineMessage>>>>;
  /**
   * Whether this member joined the group after its creation. On its way to the current epoch it acts as a learner in the epochs
   * that do not name it yet, and never takes one of them for its removal.
   */
  readonly guest?: boolean;
  /**
   * The epoch in which a guest with an empty log was added, and that epoch's voters. Earlier epochs may name its member as a voter,
   * for a log that is gone. So it ignores their protocols, and only fetches what they decided from these voters.
   */
  readonly addedIn?: Pick<ConfigurationEpoch, 'epoch' | 'voters'> | undefined;
  /** The last `prepare` effect that was made durable before a restart. */
  readonly prepared?: Pick<ConfigurationEpoch, 'epoch' | 'plan'> | undefined;
  readonly electionTimeout: Millis;
  readonly heartbeatInterval: Millis;
  readonly idleHeartbeatInterval?: Millis | undefined;
  readonly random: () => number;
  readonly limits?: Partial<ReplicaLimits>;
}

type Shared = Exclude<Input<EngineMessage>, { readonly kind: 'message' | 'installed' | 'stop' | 'campaign' | 'mended' }>;

export type ReconfigurableInput =
  /** These inputs are the same as a replica's. */
  | Shared
  | { readonly kind: 'message'; readonly from: NodeId; readonly epoch: Epoch; readonly message: EngineMessage }
  /** A replica's message of an epoch that `protocolOf` does not know. The bytes are kept, so the host must pass a copy. */
  | { readonly kind: 'foreign'; readonly from: NodeId; readonly epoch: Epoch; readonly bytes: Uint8Array }
  | { readonly kind: 'control'; readonly from: NodeId; readonly message: ControlMessage }
  /** The `begin` effect of this epoch is durable. */
  | { readonly kind: 'begun'; readonly epoch: Epoch }
  /** The `prepare` effect of this plan is durable and this member can run the epoch, or `refusal` says why it cannot. */
  | { readonly kind: 'prepared'; readonly plan: string; readonly refusal: string | undefined }
  /**
   * The snapshot is loaded and durable, and the log's base is at it.
   * @property stage the epoch in force after `index`
   * @property start where that epoch began. It equals `index` if the snapshot ends with the stop-sign; the view then shows round 0
   * there.
   * @property heard the round of the member that sent the snapshot, in the epoch of the entry at `index`, or 0 if that member has
   * left the epoch. It may be later than the entry's round, since a leader decides what earlier ones have left behind.
   */
  | {
      readonly kind: 'installed';
      readonly index: Index;
      readonly round: Round;
      readonly stage: ConfigurationEpoch;
      readonly start: Index;
      readonly heard: Round;
    };

export interface ReconfigurableEffects {
  /** The epoch of `send` and `store`. */
  readonly epoch: Epoch;
  readonly send: readonly Outbound<EngineMessage>[];
  readonly control: readonly Outbound<ControlMessage>[];
  readonly store: StoreEffect<EngineMessage> | undefined;
  /** Make `Started` durable, after `store`. */
  readonly begin: BeginEffect | undefined;
  /** Note durably that this plan may come, if this member can run the epoch. */
  readonly prepare: ConfigurationEpoch | undefined;
  readonly commit: readonly Entry[];
  /**
   * The epoch has ended and `commit` has reached its stop-sign. Proposals of that epoch that have not been handed out are void and
   * will never be applied, so they may be proposed again. This is not reported if a snapshot skips the stop-sign, because the
   * outcome of the proposals is then unknown.
   */
  readonly ended: EpochEnd | undefined;
  readonly reads: readonly ReadOutcome[];
  readonly install: SnapshotOffer | undefined;
  /** The damaged entry that delivery waits for. It is only informative, since the other members are already being asked for it. */
  readonly unreadable: Index | undefined;
}

export interface BeginEffect {
  /** The index of the stop-sign, from which on the new epoch owns the log. */
  readonly index: Index;
  readonly stage: ConfigurationEpoch;
}

export interface ReconfigurableStatus extends ReplicaStatus {
  readonly epoch: Epoch;
  readonly protocol: ProtocolName;
  readonly stage: ConfigurationEpoch;
  readonly start: Index;
  readonly handOver: HandOver;
  /** It is set on a leader that prepares an epoch. */
  readonly preflight: Preflight | undefined;
}

export type HandOver =
  /** The epoch runs; its predecessor, if any, may still be needed. */
  | { readonly kind: 'running' }
  /** A stop-sign is in the leader's log: no way back, unless another leader displaces it. */
  | { readonly kind: 'stopping'; readonly index: Index }
  /** Others say that the epoch has ended; what it decided is being fetched, and until it is here the replica goes on. */
  | { readonly kind: 'catching-up'; readonly end: EpochEnd }
  /** The stop-sign is decided, all entries are here, and `Started` is being written. */
  | { readonly kind: 'ended'; readonly end: EpochEnd }
  /** This member is in no later epoch. Until `mayLeave` is true it keeps what the others may need. */
  | { readonly kind: 'retired'; readonly end: EpochEnd; readonly mayLeave: boolean };

export interface Preflight {
  readonly stage: ConfigurationEpoch;
  readonly ready: boolean;
  /** Each voter of the epoch that does not count yet, and why. */
  readonly missing: readonly { readonly id: NodeId; readonly why: string }[];
}

export type StopOutcome =
  | Proposed
  /** That plan's stop-sign is in the log already. */
  | { readonly accepted: true; readonly index: Index }
  | {
      readonly accepted: false;
      readonly reason: 'other-epoch' | 'not-prepared' | 'other-plan';
      readonly leader: NodeId | undefined;
    };
