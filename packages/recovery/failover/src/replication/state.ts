// The state of one instance's role machine. None of it is durable except `memory`: the next agent begins with the record.

import type { Millis } from '@reknit/base';
import type { Said, Wording } from '@reknit/base/codes';
import type { Ask, Clearance, FileScan, Inspection, LeaseId, Observation, Position } from '@reknit/model';
import type { Command, CopyChoice, Failover, Lane, RoleMemory, Stored, SwitchoverRequest } from './contract.js';
import type { Fitness } from './promotions.js';
import type { Copy, Election, Reference, Restoring, RoleRecord, Watermark } from './record.js';

export const NEVER: Millis = Number.NEGATIVE_INFINITY;

/** Why and where a primary has ended its term. The next election begins with it. */
export type Resignation = Omit<Election, 'afterMs'>;

/** The time in which the record names this instance, and this agent holds its lease. */
export interface Term {
  readonly id: string;
  readonly since: Millis;
  /** The record as this term has last written it, and the revision that the next write expects. */
  record: RoleRecord;
  revision: number;
  /** It is absent while the store may hold something else than this term believes. Renewals then prove nothing. */
  lease: LeaseId | undefined;
  /** When the last answered renewal was sent. It is NEVER until a new agent has rewritten the record. */
  renewedAt: Millis;
  /** When the last renewal, or the last complete round of promises, was sent. */
  heldAt: Millis;
  /** The value of `heldAt` that the fencing watchdog knows. */
  armedAt: Millis | undefined;
  hasLostStore: boolean;
  ask: Ask | undefined;
  /** The instances that a write with an unknown outcome may have added. */
  readonly added: Set<string>;
  /** The one process that may take writes. It is absent until the first copy runs. */
  process: string | undefined;
  /** An earlier agent began it. */
  readonly isAdopted: boolean;
  isInitialized: boolean;
  /** Its process starts as a primary. */
  resumes: boolean;
  /** A promotion may have been asked for. Until then its process has taken no write. */
  mayBePromoted: boolean;
  /** Its position at the election, if that included every acknowledged write. */
  readonly electedAt?: Position | undefined;
  isPromoted: boolean;
  /** When a write last passed, and when its position last rose. */
  verifiedAt: Millis;
  advancedAt: Millis;
  verifyFailure: Said | undefined;
  /** The replicas as the driver has last set them. */
  configured: { readonly key: string; readonly at: Millis } | undefined;
  /** The replica that is to become synchronous, and the offset that it must reach. */
  joining: { readonly name: string; from?: Position | undefined } | undefined;
  /** When each replica last kept up. */
  readonly progress: Map<string, { readonly offset: number; readonly at: Millis }>;
  last: (Reference & { readonly at: Millis }) | undefined;
  faultSince: Millis | undefined;
  /** The request for a switchover that it has not answered yet, and when it first saw that. */
  requested: { readonly id: string; readonly at: Millis } | undefined;
  /** The last inspection of each replica that may be promoted. It is kept, because they may stop before the primary. */
  readonly inspections: Map<string, Inspection>;
  /** The failures after which it has last tried to hand over by itself. */
  departure: string | undefined;
  handOver:
    | {
        readonly resignation: Resignation;
        readonly id: string | undefined;
        readonly acceptsLoss: boolean;
        drained?: { readonly position: Position; readonly at: Millis };
      }
    | undefined;
  /** The directory that its stopped process has written, where a rollout has declared another. It has the final position. */
  left?: Observation | undefined;
  /** Its process is being ended. `unmanaged` means that this agent cannot do so. */
  ending: { readonly how: 'kill' | 'stop' | 'unmanaged'; readonly resignation: Resignation; readonly since: Millis } | undefined;
}

export interface RoleState {
  readonly startedAt: Millis;
  memory: RoleMemory;
  /** It changes too often to be saved in `memory` each time. */
  watermark: Watermark | undefined;
  watermarkSavedAt: Millis;
  /** The commands that are under way, and the time at which each lane last began one. */
  readonly busy: Map<Lane, { readonly command: Command; readonly sentAt: Millis }>;
  readonly begunAt: Map<Lane, Millis>;
  /** It looks and reports more often until then. */
  urgentUntil: Millis;

  /** The last answer of the store. A record that is older than one known before counts as absent. */
  known: (Stored & { readonly since: Millis }) | undefined;
  /** The last epoch that has taken the place of another while this agent ran. */
  witnessedEpoch: number | undefined;
  storeFailure: string | undefined;
  isReadDue: boolean;
  /** The highest revision that another instance has reported. */
  heardRevision: number;

  process: string | undefined;
  processChangedAt: Millis;
  /** Its present process has answered with its data, and has served or streamed. */
  hasLoaded: boolean;
  hasJoined: boolean;
  /** The number of processes in a row that exited before they had loaded the data. */
  failedLoads: number;
  /** Its files were read since its last process has exited. */
  isScanned: boolean;
  scan: (FileScan & { readonly at: Millis }) | undefined;
  /** The last observation that succeeded. It is current until a call or another process may have changed something. */
  observed:
    | { readonly observation: Observation; readonly at: Millis; readonly process: string | undefined; isCurrent: boolean }
    | undefined;
  /** When the last observation of the present process ended, well or not. */
  lookedAt: Millis;
  observeFailure: Wording | undefined;
  failure: (Said & { readonly count: number; readonly retryAt: Millis }) | undefined;
  inspected:
    | { readonly target: string; readonly at: Millis; readonly inspection: Inspection | undefined; readonly failure?: string }
    | undefined;
  /** When a planned change last asked for a fresh inspection, and when the last one that succeeded was begun. */
  inspectionAskedAt: Millis;
  freshlyInspectedAt: Millis;
  /** When the last check of the disk that succeeded was begun. */
  diskWorkedAt: Millis;
  /** It has had a fault since its files were last repaired. */
  hadFault: boolean;
  progress: string | undefined;
  /** How far the instance that installs restored data has come, and since when. */
  installing: { readonly text: string; readonly at: Millis } | undefined;
  hold: string | undefined;
  /** The process that was told to end, and how. */
  evicted: string | undefined;
  /** A process that is stuck in the kernel with a kill pending, and so never runs again. */
  killed: string | undefined;

  /** The write that begins a term is under way. */
  taking: ({ readonly failover: Failover | undefined } & Pick<Term, 'process' | 'resumes' | 'electedAt'>) | undefined;
  term: Term | undefined;
  /** A process that may take writes although there is no term. */
  unfenced: string | undefined;
  isArmed: boolean;
  /** How the last term ended. */
  ended: { readonly epoch: number; readonly resignation: Resignation; readonly at: Millis } | undefined;
  /** The number of terms in a row that never served. */
  failedTerms: number;
  lastCrashAt: Millis;
  /** The best candidate, and since when it could have taken the role with this fitness. */
  firstTurn: { readonly name: string; readonly fitness: Fitness; readonly since: Millis } | undefined;
  /** When its own turn came, and it left the role to a copy that is ahead. */
  yieldingSince: Millis;
  failover: Failover | undefined;
  whyNotPromoted: Wording | undefined;

  promised: Ask | undefined;
  promisedAt: Millis;
  /** The position of the recorded primary, as it was last heard. */
  heard: (Reference & Copy & { readonly at: Millis }) | undefined;
  following: { readonly key: string; readonly epoch: number | undefined; readonly at: Millis } | undefined;
  /** What it has applied, and since when it has had more to apply. */
  replay: { readonly key: string; readonly applied: number; readonly since: Millis } | undefined;
  resync: 'rewind' | 'clone' | undefined;
  /** A stopped copy tells no position, so its resync rests on the clearance that it got while it ran. */
  clearance: Clearance | undefined;
  /** Its data come from a resync, and have not been loaded since. */
  isNewCopy: boolean;
  /** That of those data, once they have been seen. */
  newIncarnation: string | undefined;
  kept: { readonly epoch: number; readonly since: Millis; readonly fork: Position | undefined } | undefined;
  isDiscarded: boolean;
  isAborting: boolean;
  /** It has not streamed since. */
  wasRewound: boolean;
  mayHaveOldData: boolean;

  /** The restore that it has been asked for, until that is recorded. */
  restore: Restoring | undefined;
  request: SwitchoverRequest | undefined;
  choice: CopyChoice | undefined;
  readonly answered: Set<string>;
  refusal: { readonly id: string; readonly text: string } | undefined;
}

export const initialState = (now: Millis, process: string | undefined, memory: RoleMemory): RoleState => ({
  startedAt: now,
  memory,
  watermark: memory.watermark,
  watermarkSavedAt: NEVER,
  busy: new Map(),
  begunAt: new Map(),
  urgentUntil: NEVER,
  known: undefined,
  witnessedEpoch: undefined,
  storeFailure: undefined,
  isReadDue: true,
  heardRevision: 0,
  process,
  processChangedAt: now,
  hasLoaded: false,
  hasJoined: false,
  failedLoads: 0,
  isScanned: false,
  scan: undefined,
  observed: undefined,
  lookedAt: NEVER,
  observeFailure: undefined,
  failure: undefined,
  inspected: undefined,
  inspectionAskedAt: NEVER,
  freshlyInspectedAt: NEVER,
  diskWorkedAt: NEVER,
  hadFault: false,
  progress: undefined,
  installing: undefined,
  hold: undefined,
  evicted: undefined,
  killed: undefined,
  taking: undefined,
  term: undefined,
  unfenced: process,
  isArmed: true,
  ended: undefined,
  failedTerms: 0,
  lastCrashAt: NEVER,
  firstTurn: undefined,
  yieldingSince: NEVER,
  failover: undefined,
  whyNotPromoted: undefined,
  promised: undefined,
  // The last agent may have promised in its last moment.
  promisedAt: now,
  heard: undefined,
  following: undefined,
  replay: undefined,
  resync: undefined,
  clearance: undefined,
  isNewCopy: false,
  newIncarnation: undefined,
  kept: undefined,
  isDiscarded: false,
  isAborting: false,
  wasRewound: false,
  mayHaveOldData: true,
  restore: undefined,
  request: undefined,
  choice: undefined,
  answered: new Set(),
  refusal: undefined,
});
