// The state that the replicas of all protocols share, in one plain record. Each protocol extends it with its own fields. The
// functions of this folder take only the part that they need, so they serve all protocols and depend on none.
import { assert, type Millis } from '@reknit/base';
import { HardStateLedger } from '../hard-state-ledger.js';
import { higher } from '../index-arithmetic.js';
import type { Unstored } from '../log-tail.js';
import { majorityOf } from '../quorum.js';
import type { LogReader, ReadOutcome, ReplicaLimits, ReplicaOptions, Resignation, SnapshotOffer } from '../replica.js';
import type { Entry, Index, NodeId, Round } from '../types.js';
import { UnreadableLogError } from '../unreadable-log-error.js';
import type { Probe, SharedMessage } from './messages.js';
import type { CommonRole, Follower, ForwardedReads } from './roles.js';

/** The whole log, durable or not. LogTail implements it; Paxos has its own implementation with holes. */
export interface ReplicaLog {
  readonly base: LogReader['base'];
  /** The highest index that is present. */
  readonly last: Index;
  /** Everything up to here is present: `last`, or the end before the first hole. */
  readonly contiguous: Index;
  /** Everything up to here is durable in its present form. */
  readonly stored: Index;
  readonly hasUnstored: boolean;
  roundAt(index: Index): Round | undefined;
  read(from: Index, to: Index, bytesMax: number): readonly Entry[];
  handOut(sequence: number): Unstored;
  acknowledge(sequence: number): void;
  /** Frees durable entries up to `decided`, which have been handed to the state machine. */
  release(decided: Index): void;
}

export interface Sending {
  send(to: NodeId, message: SharedMessage): void;
}

export interface Core {
  readonly self: NodeId;
  /** The voters, sorted by id. */
  readonly voters: readonly NodeId[];
  learners: readonly NodeId[];
  readonly isVoter: boolean;
  readonly majority: number;
  readonly electionTimeout: Millis;
  readonly heartbeatInterval: Millis;
  readonly idleHeartbeatInterval: Millis | undefined;
  readonly random: () => number;
  readonly limits: ReplicaLimits;
  readonly log: ReplicaLog;
  readonly promises: HardStateLedger;
  readonly outbox: Sending;

  round: Round;
  /** The candidate that this replica has promised to support in this round. */
  vote: NodeId | undefined;
  commit: Index;
  role: CommonRole;
  /** The one leader of this round that was ever seen. */
  leaderSeen: NodeId | undefined;
  /** The first stop-sign in the log. */
  stopSign: Index | undefined;

  /** It is undefined until the first tick. */
  now: Millis | undefined;
  /** When this replica stands for election, unless it hears from a leader. */
  electionAt: Millis;
  /** Until this time the leader is assumed to be alive, and no other candidate is supported. */
  leaderAliveUntil: Millis;
  /**
   * This replica led and could not read an entry that a peer needs. It does not campaign until this time, or until another one
   * leads.
   */
  asideUntil: Millis;
  /** The leader whose link broke or that fell silent, as long as no leader has been heard since. */
  suspected: NodeId | undefined;
  /** The peers whose connection is currently lost. */
  readonly lostLinks: Set<NodeId>;
  attempts: number;
  /** Probes that were refused because the leader seemed alive. They are granted if it turns out to be dead. */
  readonly refused: Map<NodeId, Probe>;

  /** Counts the heartbeats and read barriers sent since the start. All rounds share it, so that it never repeats. */
  sequence: number;
  readonly forwarded: ForwardedReads;
  readonly readOutcomes: ReadOutcome[];

  /** The last index that was handed to the state machine. */
  delivered: Index;
  /** The next entry to deliver, if it is decided but damaged in the local log. */
  unreadable: Index | undefined;
  /** The copies that other members sent for the damaged entries. */
  mended: readonly Entry[];
  installing: { readonly offer: SnapshotOffer; announced: boolean } | undefined;
  storeSequence: number;
  storedSequence: number;
  /** When the disk last answered, or was last asked while it had nothing to do. */
  diskAnsweredAt: Millis;
}

/** 1 MiB a message keeps a heartbeat's delay behind it below some 10 ms on a gigabit link; 64 of them fill any pipe. */
const DEFAULT_LIMITS: ReplicaLimits = { messageBytesMax: 1 << 20, inFlightMax: 64, undecidedBytesMax: 64 << 20 };

/** The fields that each protocol creates with its own types. */
type Own = 'log' | 'outbox' | 'role' | 'refused';

/** Creates the shared state of a replica that starts or restarts. */
export function createCore(options: ReplicaOptions, log: ReplicaLog): Omit<Core, Own> & { role: Follower } {
  const { configuration, hardState, self } = options;
  const voters = [...configuration.voters].sort();
  const commit = higher(higher(hardState.commit, options.applied), log.base.index);
  assert(voters.length > 0, 'a configuration has voters');
  assert(
    new Set([...voters, ...configuration.learners]).size === voters.length + configuration.learners.length,
    'members differ',
  );
  assert(options.applied >= log.base.index, 'the state machine holds what the log no longer has', () => options.applied);
  assert(commit <= log.contiguous, 'nothing was decided or applied beyond the end of the log', () => ({
    commit,
    last: log.last,
  }));
  const isVoter = voters.includes(self);
  return {
    self,
    voters,
    learners: configuration.learners,
    isVoter,
    majority: majorityOf(voters.length),
    electionTimeout: options.electionTimeout,
    heartbeatInterval: options.heartbeatInterval,
    idleHeartbeatInterval: options.idleHeartbeatInterval,
    random: options.random,
    limits: { ...DEFAULT_LIMITS, ...options.limits },
    promises: new HardStateLedger(hardState),
    round: hardState.round,
    vote: hardState.vote,
    commit,
    role: { kind: isVoter ? 'follower' : 'learner', leader: undefined },
    leaderSeen: undefined,
    stopSign: findStopSign(log, options),
    now: undefined,
    electionAt: Number.POSITIVE_INFINITY,
    leaderAliveUntil: Number.NEGATIVE_INFINITY,
    asideUntil: Number.NEGATIVE_INFINITY,
    suspected: undefined,
    lostLinks: new Set(),
    attempts: 0,
    sequence: 0,
    forwarded: { waiting: [], underWay: new Map(), count: 0, nextId: firstRequestId(options.random) },
    readOutcomes: [],
    delivered: options.applied,
    unreadable: undefined,
    mended: [],
    installing: undefined,
    storeSequence: 0,
    storedSequence: 0,
    diskAnsweredAt: 0,
  };
}

/** Returns the leader that a replica follows in this round, if it does not lead itself. */
export function followed({ role }: Pick<Core, 'role'>): NodeId | undefined {
  switch (role.kind) {
    case 'follower':
    case 'learner':
      return role.leader;
    case 'pre-candidate':
      return role.doubted;
    default:
      return undefined;
  }
}

/** The reason is kept until the replica hears of another leader. */
export const resignationOf = ({ role }: Pick<Core, 'role'>): Resignation | undefined =>
  role.kind === 'follower' && role.leader === undefined ? role.resigned : undefined;

export const clock = (state: Pick<Core, 'now'>): Millis => state.now ?? 0;

export const isMember = (state: Pick<Core, 'voters' | 'learners'>, id: NodeId): boolean =>
  state.voters.includes(id) || state.learners.includes(id);

/** A promise may only rest on a round that a crash cannot take back. */
export const roundIsDurable = (state: Pick<Core, 'promises' | 'round'>): boolean => state.promises.durable.round === state.round;

/** A disk may be slow for a moment; one that is silent for two election time-outs keeps a leader from doing its work. */
const DISK_STALL_TIMEOUTS = 2;

type Disk = Pick<Core, 'storedSequence' | 'storeSequence' | 'now' | 'diskAnsweredAt' | 'electionTimeout'>;

export const diskIsStalled = (state: Disk): boolean => clock(state) >= diskStallsAt(state);

/** Returns the time at which the disk counts as stalled unless it answers earlier. */
export const diskStallsAt = ({ storedSequence, storeSequence, diskAnsweredAt, electionTimeout }: Disk): Millis =>
  storedSequence < storeSequence ? diskAnsweredAt + DISK_STALL_TIMEOUTS * electionTimeout : Number.POSITIVE_INFINITY;

export function advanceCommit(state: Pick<Core, 'commit' | 'log'>, to: Index): void {
  if (to <= state.commit) return;
  assert(to <= state.log.contiguous, 'only what is in the log is decided', () => ({ to, last: state.log.last }));
  state.commit = to;
}

/** The first id is drawn from 2^32 values, so that the ids of two runs of a replica are unlikely to overlap. */
const firstRequestId = (random: () => number): number => Math.floor(random() * 0x1_0000_0000) * 0x10_0000;

const SCAN_BYTES = 1 << 20;

/** Searches up to the first hole. An unreadable entry is fetched from peers later, but it must be known not to be a stop-sign. */
function findStopSign(log: ReplicaLog, { applied, log: stored, configuration }: ReplicaOptions): Index | undefined {
  let from = applied + 1;
  while (from <= log.contiguous) {
    const entries = log.read(from as Index, log.contiguous, SCAN_BYTES);
    if (entries.length === 0) {
      if (configuration.voters.length === 1 || !isKnown(stored, from as Index)) throw new UnreadableLogError(from as Index);
      if (stored.kindAt?.(from as Index) === 'stop-sign') return from as Index;
      from++;
    }
    for (const entry of entries) if (entry.kind === 'stop-sign') return entry.index;
    from += entries.length;
  }
  return undefined;
}

const isKnown = (log: LogReader, index: Index): boolean => log.kindAt?.(index) !== undefined;
