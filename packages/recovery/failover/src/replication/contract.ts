// The inputs, the view and the effects of the role machine, and the report that instances exchange. Its rules stand in machine.ts.

import type { Millis } from '@reknit/base';
import type { Coded, Said } from '@reknit/base/codes';
import type {
  Ask,
  Clearance,
  Dropouts,
  FileScan,
  Inspection,
  LeaseId,
  Name,
  Observation,
  Peer,
  Position,
  ReplicaSet,
  ReplicationMode,
  ReplicationSettings,
  Series,
  Volume,
} from '@reknit/model';
import type { InstanceBackupReport } from '../backup/report.js';
import type { Continuation } from './promotions.js';
import type { Election, Restoring, RoleRecord, Watermark } from './record.js';

/** `off` is the kill switch, `held` a pause or the mode observe, and `passive` needs an approval. */
export interface RoleRestraint extends Said {
  readonly kind: 'off' | 'held' | 'passive';

  /** The command that lifts it. */
  readonly next?: string | undefined;
  /** The time that is left, if it ends by itself. */
  readonly leftMs?: Millis | undefined;
}

export interface SwitchoverRequest {
  readonly id: Name;
  /** It is void once this epoch is over. */
  readonly epoch: number;
  readonly to?: string | undefined;
  readonly by: string;
  /** Without it the primary refuses to give up what does not replicate (unreplicated.ts). */
  readonly acceptsLoss?: boolean | undefined;
}

/** What an operator wants done with a kept copy. It is void once this epoch is over. */
export interface CopyChoice {
  readonly id: Name;
  readonly epoch: number;
  readonly name: Name;
  readonly action: 'promote' | 'discard';
  readonly by: string;
}

/** An instance waits for a person, with a copy that must not be overwritten or without its volume. */
export interface KeptReport {
  /** The last position that it shares with the primary. */
  readonly fork?: Position | undefined;
  readonly missingMount?: string | undefined;
}

/** What the agent of a primary adds to its report. */
export interface TermReport {
  /** It is promoted, and within its deadline. */
  readonly serves: boolean;
  /** A client's write has passed within the last seconds. */
  readonly isVerified: boolean;
  /** When that was, on the clock of its agent. Others can tell only that it changes. */
  readonly verifiedAt?: Millis | undefined;
  /** The last write has failed, or is overdue. */
  readonly refusesWrites?: boolean | undefined;
  readonly mode: ReplicationMode;
  readonly synchronous: readonly Name[];
  readonly whyNoFailover?: string | undefined;
  readonly coded?: { readonly whyNoFailover?: Coded | undefined } | undefined;
  /** It waits for a replica to reach a position, so the replicas report theirs more often. */
  readonly awaitsPosition?: boolean | undefined;
  readonly ask?: Ask | undefined;
}

/** The unplanned outages of the database, while they are a series. */
export interface OutagesReport extends Series {
  /** The instances that were the primary, and the cause of the last outage. */
  readonly names: readonly Name[];
  readonly last: string;
}

/** It travels between hosts as a part of the health report. */
export interface RoleReport {
  readonly component: Name;
  readonly name: Name;
  readonly subject: Name;
  readonly address: Name;
  readonly port: number;
  /** The subjects of all declared instances. */
  readonly declared: readonly Name[];
  /** The highest epoch and version of the record that it has ever heard of. */
  readonly epoch: number;
  readonly version: number;
  /** The revision of the record as it has last read it. */
  readonly revision: number;
  readonly observation?: Observation | undefined;
  readonly observedAgoMs: Millis;
  readonly inspection?: Inspection | undefined;
  /** It is absent unless the disk has just been checked. */
  readonly disk?: 'working' | 'stalled' | undefined;
  readonly term?: TermReport | undefined;
  readonly watermark?: Watermark | undefined;
  readonly outages?: OutagesReport | undefined;
  /** It has data, and is about to tell how far they reach. */
  readonly isLoading: boolean;
  /** Its process has neither streamed nor led yet, so it has only what its disk has kept. */
  readonly hasRestarted: boolean;
  /** It does not reach the store, could not be fenced, or its last promotion has failed. */
  readonly cannotTakeOver?: boolean | undefined;
  readonly kept?: KeptReport | undefined;
  readonly choice?: CopyChoice | undefined;
  /** An operator has given its copy up during an election. It is no candidate, and is replaced once there is a primary. */
  readonly isDiscarded?: boolean | undefined;
  /** What keeps it from its role. */
  readonly problem?: string | undefined;
  /** The long work that it does, such as copying the data. */
  readonly activity?: string | undefined;
  /** Why it is not promoted while there is no primary. */
  readonly whyNotPromoted?: string | undefined;
  readonly coded?: { readonly whyNotPromoted?: Coded | undefined; readonly problem?: Coded | undefined } | undefined;
  readonly restraint?: RoleRestraint | undefined;
  readonly rejectedEpoch?: number | undefined;
  readonly promised?: Ask | undefined;
  readonly request?: SwitchoverRequest | undefined;
  readonly refusal?: { readonly id: Name; readonly text: string } | undefined;
  /** The role machine neither writes nor reads these two. */
  readonly backup?: InstanceBackupReport | undefined;
  /** What an operator can do about its lost data, and the command of the first choice if that has one. */
  readonly advice?: { readonly text: string; readonly next?: string | undefined } | undefined;
}

export interface HeardReport {
  readonly report: RoleReport;
  /** The time since it was sent, at the most. */
  readonly ageMs: Millis;
}

/** The world at the moment of one input. */
export interface RoleView {
  readonly now: Millis;
  readonly wall: number;
  readonly component: string;
  readonly self: Peer;
  readonly settings: ReplicationSettings;
  /** Names its present process. It changes only once all of the previous one has ended. */
  readonly process: string | undefined;
  /** That process was asked to exit. */
  readonly isStopping: boolean;
  /** Its supervisor deals with a failure of it, so a stop is no operator's wish. */
  readonly isRepairing?: boolean | undefined;
  /** Its agent is no host of a fleet. */
  readonly isSingleMachine?: boolean | undefined;
  /** Its supervisor is about to start a process, and waits for `prepareStart`. */
  readonly isLaunching: boolean;
  /** An operator has stopped it, and may be at work on its files. */
  readonly isParked: boolean;
  /** The last report of each other instance. */
  readonly reports: readonly HeardReport[];
  /** The peers whose agents are heard, and do not declare the component. */
  readonly undeclared: readonly string[];
  /** The hosts that the agents of the other hosts have lost contact with lately. */
  readonly dropouts?: readonly Dropouts[] | undefined;
  readonly restraint: RoleRestraint | undefined;
  /** Its fencing watchdog is not proven to work, so it begins no term. */
  readonly whyUnfenceable?: string | undefined;
  /** The grounds of the plan that an operator has approved. */
  readonly approvedGrounds: string | undefined;
  /** The epoch that the last plan which an operator has rejected would have begun. */
  readonly rejectedEpoch: number | undefined;
}

/** What an agent keeps on its own disk, so that it notices a record or data that are lost or older than they should be. */
export interface RoleMemory {
  readonly epoch: number;
  readonly version: number;
  readonly dataset?: string | undefined;
  readonly watermark?: Watermark | undefined;
  /** Where its data lay when they last served or streamed. */
  readonly volume?: Volume | undefined;
  /** The last epoch with whose primary its copy was compared. */
  readonly clearedIn?: number | undefined;
  /** The last promotion that had continued a history by then. */
  readonly continuation?: Continuation | undefined;
  /** The epoch of the last promotion that needed a witness, and had all that this agent knew as acknowledged. */
  readonly witnessed?: number | undefined;
  /** The epoch since which its copy is kept for a person. */
  readonly keptIn?: number | undefined;
  /** The dataset that a fleet has served in its directory. `reknit grow --undo` writes it, and it holds until the next term. */
  readonly givenBack?: string | undefined;
}

type Overwriting =
  | { readonly kind: 'initialize' | 'set-aside' | 'discard-old-data' }
  | { readonly kind: 'install-restored'; readonly dataset: string }
  | { readonly kind: 'follow'; readonly primary: Peer; readonly dataset: string }
  | { readonly kind: 'resync'; readonly from: Peer; readonly dataset: string; readonly how: 'rewind' | 'clone' };

export type DriverCommand =
  | { readonly kind: 'observe'; readonly process: string | undefined; readonly wantsLeft?: boolean }
  | { readonly kind: 'scan' | 'detach' | 'promote' | 'drain' | 'repair-files' }
  | { readonly kind: 'set-replicas'; readonly replicas: ReplicaSet }
  | (Overwriting & { readonly clearance: Clearance });

export type Command =
  | DriverCommand
  /** `highest` is what was known before the read. */
  | { readonly kind: 'read'; readonly highest: RoleMemory }
  /**
   * Writes the record if it still has this revision. `take` also puts the leased key under a new lease, `drop` deletes that key, and
   * `expired` requires it to be absent.
   */
  | {
      readonly kind: 'write';
      readonly record: RoleRecord;
      readonly revision: number;
      readonly lease: 'take' | 'keep' | 'drop' | 'expired';
    }
  | { readonly kind: 'renew'; readonly lease: LeaseId; readonly timeoutMs: Millis }
  /** The fencing watchdog kills the instance at `until`. */
  | { readonly kind: 'arm'; readonly heldAt: Millis; readonly until: Millis }
  | {
      readonly kind: 'verify-write';
      readonly epoch: number;
      readonly through: Pick<Peer, 'address' | 'port'>;
      /** `promotion` finds out whether a call that failed has had its effect. */
      readonly proves: 'service' | 'promotion';
    }
  | { readonly kind: 'inspect'; readonly target: string; readonly isFresh?: true }
  | { readonly kind: 'check-disk' }
  | { readonly kind: 'confirm-kill'; readonly process: string };

export interface Stored {
  readonly record: RoleRecord | undefined;
  /** It is 0 if there is no record. */
  readonly revision: number;
  readonly isLeased: boolean;
}

export interface Results {
  /** `left` is the directory of the last process, if that was asked for and the next process has another declaration. */
  readonly observe: Observation & { readonly left?: Observation | undefined };
  readonly scan: FileScan;
  readonly follow: 'ok' | 'diverged';
  readonly drain: Position | 'by-stopping';
  readonly resync: 'done' | 'needs-clone' | 'keep';
  readonly inspect: Inspection | undefined;
  readonly 'confirm-kill': boolean;
  readonly read: Stored;
  readonly write: { readonly revision: number; readonly lease: LeaseId | undefined } | 'conflict';
  readonly renew: 'renewed' | 'expired';
}

export type ResultOf<Kind> = Kind extends keyof Results ? Results[Kind] : unknown;

/** Each lane has one command under way at the most. */
export type Lane = 'driver' | 'store' | 'lease' | 'watchdog' | 'client' | 'inspection' | 'disk' | 'kernel';

/** A command that fails may still have had its effect. */
export type Outcome<Result = unknown> =
  { readonly result: Result } | { readonly error: string; readonly code?: string | undefined };

export type Input =
  /** Time has passed, or the view has changed. */
  | { readonly kind: 'wake' }
  | { readonly kind: 'answer'; readonly lane: Lane; readonly outcome: Outcome }
  | { readonly kind: 'progress'; readonly text: string }
  /** A planned stop depends on the next inspection. */
  | { readonly kind: 'inspect' }
  /** Without a request, the last one is withdrawn. */
  | { readonly kind: 'restore'; readonly request: Restoring | undefined }
  | { readonly kind: 'choice'; readonly request: CopyChoice | undefined }
  | { readonly kind: 'switchover'; readonly request: SwitchoverRequest | undefined };

export type Effect =
  | { readonly kind: 'command'; readonly lane: Lane; readonly command: Command }
  /** Asks the driver's call to end. It is still answered. */
  | { readonly kind: 'abort' }
  | { readonly kind: 'disarm' }
  /** No process is started while there is a reason. */
  | { readonly kind: 'hold'; readonly reason: string | undefined }
  | { readonly kind: 'end-process'; readonly how: 'in order' | 'now'; readonly reason: string }
  | { readonly kind: 'remember'; readonly memory: RoleMemory }
  | { readonly kind: 'tell'; readonly text: string };

/** A promotion of this instance after an election, for its incident. */
export interface Failover {
  readonly stage: 'awaiting-approval' | 'promoting' | 'verifying' | 'verified';
  /** The epoch that it begins. */
  readonly epoch: number;
  readonly election: Election;
  /** The last primary returns. */
  readonly isInPlace: boolean;
  /** Both times are monotonic. */
  readonly onset: Millis;
  readonly servedAt?: Millis | undefined;
  /** How each instance was judged. */
  readonly evidence: readonly string[];
  readonly loss: string;
  /** Names exactly the state that an approval is for. */
  readonly grounds: string;
  /** Why it needs an approval, or how its verification goes. */
  readonly detail: string;
}

export interface SwitchoverOrder {
  readonly component: string;
  /** A host or an instance. By default the primary chooses. */
  readonly to?: string | undefined;
  readonly by: string;
  /** The primary's host is about to stop, so it waits only briefly once it has released the role. */
  readonly isLeaving?: boolean;
  /** The caller only needs the role to move, so a successor may refuse writes as the last primary did. */
  readonly acceptsSharedRefusal?: boolean;
  /** What does not replicate is given up: an operator has confirmed that, or the change may not be refused. */
  readonly acceptsLoss?: boolean | undefined;
}
