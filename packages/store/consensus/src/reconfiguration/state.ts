// A member's state of its group's epochs. It is one plain record that the other files of this folder read and change.
import { assert, type Millis } from '@reknit/base';
import { following, higher } from '../index-arithmetic.js';
import type { Outbound, Protocol, ReadOutcome, Replica, SnapshotOffer } from '../replica.js';
import { type Entry, type Epoch, type HardState, type Index, type NodeId, noIndex, noRound, type Round } from '../types.js';
import { UnreadableLogError } from '../unreadable-log-error.js';
import type { EpochEnd } from './configuration-epoch.js';
import { type ConfigurationEpoch, decodeConfigurationEpoch, isMemberOf } from './configuration-epoch.js';
import type { ControlMessage } from './messages.js';
import type { BeginEffect, EngineMessage, ReconfigurableReplicaOptions } from './types.js';

export type Phase =
  | { readonly kind: 'running'; readonly engine: Replica<EngineMessage>; readonly protocol: Protocol<EngineMessage> }
  /** All that the epoch decided is here, and `Started` of the next one is being written. */
  | { readonly kind: 'beginning'; readonly end: EpochEnd }
  /** All that the epoch decided is here, and this member is in no later one. */
  | { readonly kind: 'retired'; readonly end: EpochEnd };

export interface Fetching {
  readonly peer: NodeId;
  readonly epoch: Epoch;
  readonly from: Index;
  /** When these entries were first asked for. */
  readonly since: Millis;
  readonly repeatAt: Millis;
}

/** A peer has reported the end of the epoch, but its decisions are not all here. The replica keeps running until they are. */
export interface ReportedEnd {
  readonly end: EpochEnd;
  /** These entries are consecutive. */
  fetched: Entry[];
  bytes: number;
}

/** An epoch has ended, and the next one may not have decided anything yet. */
export interface EndAnnouncement {
  readonly end: EpochEnd;
  /** The other members of both epochs. */
  readonly peers: readonly NodeId[];
  /** Whether the next epoch has decided an entry, which proves that a majority of its voters has durably begun it. */
  decided: boolean;
}

export interface EarlyMessage {
  readonly from: NodeId;
  readonly bytes: Uint8Array;
}

export interface ReconfigurableState {
  readonly options: ReconfigurableReplicaOptions;
  readonly self: NodeId;
  stage: ConfigurationEpoch;
  start: Index;
  phase: Phase;
  /** The end of the epoch before the present one. */
  previous: EpochEnd | undefined;
  informed: ReportedEnd | undefined;
  announcement: EndAnnouncement | undefined;

  now: Millis | undefined;
  /** When the last message of the current epoch arrived. */
  heardAt: Millis;
  /** When messages that may have been lost are repeated. */
  repeatAt: Millis;
  /** These select the member to ask next. With one counter for both, each kind could always fall on the same member. */
  readonly turns: { rest: number; copy: number };
  /** The last fetch, unless its peer was lost since. */
  fetching: Fetching | undefined;
  /** The links that are known to be broken. The next epoch's replica is told of them. */
  readonly lost: Set<NodeId>;

  /** The last index that was handed to the state machine. */
  delivered: Index;
  /** The log is durable without a hole up to here. */
  durable: Index;
  /** The sequence over all epochs. Each replica counts its own from `storeOffset` on. */
  storeSequence: number;
  storeOffset: number;
  readonly underWay: { readonly sequence: number; readonly durableThrough: Index }[];
  /** The store effect for the entries that the last epoch decided without this member, and for its end. */
  ownStore: { readonly entries: readonly Entry[]; readonly hardState: HardState; readonly durableThrough: Index } | undefined;
  /** The same entries, for the state machine. */
  ownCommit: readonly Entry[];
  /** The damaged entry that delivery waits for, in any epoch. */
  unreadable: Index | undefined;
  /** The copies that others sent for damaged entries of an epoch that has ended. */
  mended: readonly Entry[];

  control: Outbound<ControlMessage>[];
  /** The members that were told in this turn that the epoch has ended. Once a turn is enough. */
  readonly told: Set<NodeId>;
  begin: BeginEffect | undefined;
  endToTell: EpochEnd | undefined;
  readOutcomes: ReadOutcome[];
  /** The snapshot that is being installed, at the request of the replica or of this layer. */
  installing: { readonly offer: SnapshotOffer; announced: boolean } | undefined;
  /** Messages of the next epoch that arrived before this member began it. */
  early: EarlyMessage[];

  preflight: { readonly stage: ConfigurationEpoch; readonly answers: Map<NodeId, PreflightAnswer> } | undefined;
  /** The stop-sign that this member proposed last, in the present epoch. */
  proposedStop: { readonly round: Round; readonly plan: string } | undefined;
  preparing: { readonly stage: ConfigurationEpoch; readonly askers: Set<NodeId>; announced: boolean } | undefined;
  /** The last plan that was durably noted. */
  prepared: { readonly plan: string; readonly refusal: string } | undefined;
}

export interface PreflightAnswer {
  /** How many of the decided entries the voter lacked when its answer arrived. */
  readonly lacks: number;
  readonly refusal: string;
  readonly at: Millis;
}

const BEGUN: HardState = { round: noRound, vote: undefined, history: noRound, commit: noIndex };

export function createState(options: ReconfigurableReplicaOptions): ReconfigurableState {
  const { stage, start, hardState } = options;
  const applied = higher(options.applied, options.log.base.index);
  const known = higher(applied, hardState.commit);
  // Nothing of the epochs before is known to a member that joined this one.
  const previous = start > 0 ? { epoch: (stage.epoch - 1) as Epoch, index: start, next: stage } : undefined;
  const state: ReconfigurableState = {
    options,
    self: options.self,
    stage,
    start,
    // This is a placeholder that is always replaced below.
    phase: { kind: 'retired', end: previous ?? { epoch: stage.epoch, index: start, next: stage } },
    previous,
    informed: undefined,
    announcement: previous !== undefined && known <= start ? newAnnouncement(options, previous) : undefined,
    now: undefined,
    heardAt: 0,
    repeatAt: 0,
    turns: { rest: 0, copy: 0 },
    fetching: undefined,
    lost: new Set(),
    delivered: options.applied,
    durable: higher(higher(known, start), options.log.heldThrough),
    storeSequence: 0,
    storeOffset: 0,
    underWay: [],
    ownStore: undefined,
    ownCommit: [],
    unreadable: undefined,
    mended: [],
    control: [],
    told: new Set(),
    begin: undefined,
    endToTell: undefined,
    readOutcomes: [],
    installing: undefined,
    early: [],
    preflight: undefined,
    proposedStop: undefined,
    preparing: undefined,
    prepared: preparedFor(options),
  };
  const end = options.stopped ?? knownEnd(options, known);
  if (end !== undefined) enterEnd(state, end);
  else runEpoch(state, hardState);
  return state;
}

/** A plan that was recorded before a restart counts as long as it is for the next epoch. */
const preparedFor = ({ prepared, stage }: ReconfigurableReplicaOptions): ReconfigurableState['prepared'] =>
  prepared?.epoch === stage.epoch + 1 ? { plan: prepared.plan, refusal: '' } : undefined;

/** Called when all that the epoch decided is here. This member sends nothing more in it. */
export function enterEnd(state: ReconfigurableState, end: EpochEnd): void {
  const { index } = end;
  const next = asSeenHere(state.options, end.next);
  const goesOn = isMemberOf(next, state.self);
  state.phase = { kind: goesOn ? 'beginning' : 'retired', end };
  state.begin = goesOn ? { index, stage: next } : undefined;
  state.informed = undefined;
  state.announcement = newAnnouncement(state, end);
  state.preflight = undefined;
  state.preparing = undefined;
}

/** A guest adds itself as a learner to epochs that do not name it. Others are told of the epoch as it was decided. */
function asSeenHere({ guest, self, addedIn }: ReconfigurableReplicaOptions, stage: ConfigurationEpoch): ConfigurationEpoch {
  if (addedIn !== undefined && stage.epoch < addedIn.epoch) return { ...stage, voters: addedIn.voters, learners: [self] };
  return guest !== true || isMemberOf(stage, self) ? stage : { ...stage, learners: [...stage.learners, self].sort() };
}

/** Starts or restarts the replica of the current epoch. */
export function runEpoch(state: ReconfigurableState, hardState: HardState = BEGUN): void {
  const { options, start, self } = state;
  state.stage = asSeenHere(options, state.stage);
  const { stage } = state;
  const protocol = protocolNamed(options, stage);
  if (!isMemberOf(stage, self)) {
    const end: EpochEnd = { epoch: (stage.epoch - 1) as Epoch, index: start, next: stage };
    state.phase = { kind: 'retired', end };
    state.announcement = newAnnouncement(state, end);
    return;
  }
  state.storeOffset = state.storeSequence;
  state.proposedStop = undefined;
  const { epoch, voters, learners } = stage;
  const log = options.log.view();
  const engine = protocol.create({
    self,
    configuration: { epoch, voters, learners },
    log,
    hardState,
    applied: higher(state.delivered, start),
    electionTimeout: options.electionTimeout,
    heartbeatInterval: options.heartbeatInterval,
    idleHeartbeatInterval: options.idleHeartbeatInterval,
    random: options.random,
    ...(options.limits === undefined ? {} : { limits: options.limits }),
  });
  state.phase = { kind: 'running', engine, protocol };
  state.heardAt = clock(state);
  if (state.now !== undefined) engine.step({ kind: 'tick', now: state.now });
  // A member that installed a snapshot of this epoch may never have heard of the rounds that decided it.
  if (log.base.index > start) engine.step({ kind: 'heard-of', round: log.base.round });
  for (const peer of state.lost) engine.step({ kind: 'peer-lost', peer });
}

/** @param stage the epoch that ends, or the next one if the earlier one is no longer known */
function newAnnouncement({ self, stage }: Pick<ReconfigurableReplicaOptions, 'self' | 'stage'>, end: EpochEnd): EndAnnouncement {
  const all = new Set([...stage.voters, ...stage.learners, ...end.next.voters, ...end.next.learners]);
  all.delete(self);
  return { end, peers: [...all].sort(), decided: false };
}

/** How the present epoch ended, where that is known. */
export const endOf = ({ phase }: ReconfigurableState): EpochEnd | undefined => (phase.kind === 'running' ? undefined : phase.end);

/**
 * Returns the index up to which the log shows the decisions of ended epochs. Entries that are still being written do not count,
 * because until they are durable the log may show the ones that they replace.
 */
export const decidedInLog = ({ phase, start, underWay }: ReconfigurableState): Index =>
  phase.kind === 'running' || underWay.length > 0 ? start : phase.end.index;

export const clock = (state: ReconfigurableState): Millis => state.now ?? 0;

export function sendControl(state: ReconfigurableState, to: NodeId, message: ControlMessage): void {
  if (to !== state.self) state.control.push({ to, message });
}

export function endNamedBy(state: ReconfigurableState, { index, payload }: Entry): EpochEnd {
  const { epoch } = state.stage;
  const next = decodeConfigurationEpoch(payload);
  assert(next.epoch === epoch + 1, 'stages follow one another', () => ({ epoch, next }));
  return { epoch, index, next };
}

function protocolNamed({ protocols }: ReconfigurableReplicaOptions, { protocol }: ConfigurationEpoch): Protocol<EngineMessage> {
  const found = protocols[protocol];
  assert(found !== undefined, 'a stage begins only where its protocol can run', () => protocol);
  return found;
}

const SCAN_BYTES = 1 << 20;

/** After a restart, this looks for a stop-sign among the entries that are known to be decided. */
function knownEnd(options: ReconfigurableReplicaOptions, known: Index): EpochEnd | undefined {
  const view = options.log.view();
  const { epoch } = options.stage;
  let from = following(higher(view.base.index, options.applied));
  while (from <= known) {
    const entries = view.read(from, known, SCAN_BYTES);
    if (entries.length === 0) {
      const kind = view.kindAt?.(from);
      // The member must know where the epoch ended before it answers any message, and cannot learn it elsewhere by then.
      if (kind === undefined || kind === 'stop-sign') throw new UnreadableLogError(from);
      from = following(from);
      continue;
    }
    for (const { kind, index, payload } of entries) {
      if (kind === 'stop-sign') return { epoch, index, next: decodeConfigurationEpoch(payload) };
    }
    from = following(entries.at(-1)!.index);
  }
  return undefined;
}
