// The state that a Paxos replica adds to the shared one. It is proposer, acceptor and learner in one ("Paxos Made Simple", section
// 2.5): `round` is the ballot that it has promised, which is its own while it proposes.

import { type Core, createCore } from '../common/core.js';
import type { Owing } from '../common/follower-acks.js';
import type { Follower, Leading, PreCandidate } from '../common/roles.js';
import { Outbox } from '../outbox.js';
import type { ReplicaOptions } from '../replica.js';
import type { Entry, HardState, Index, NodeId, Round } from '../types.js';
import type { PaxosMessage, Prepare, PreVote } from './messages.js';
import type { SlotRange } from './ranges.js';
import { Slots } from './slots.js';

/** Phase 1 is under way. */
export interface Candidate {
  readonly kind: 'candidate';
  readonly cause: Prepare['cause'];
  /** There is one for every other voter. */
  readonly hearings: Map<NodeId, PromiseProgress>;
  /** For each reported, undecided slot, the value with the highest ballot. The leaders' limit on undecided bytes bounds its size. */
  readonly reported: Map<Index, Entry>;
}

/** How much of a voter's accepted slots the candidate has received. */
export interface PromiseProgress {
  /** The requested page begins above this index. */
  after: Index;
  /** It is undefined until the voter has promised. */
  decided: Index | undefined;
  /** The history that the voter's promise reported. */
  history: Round;
  /** Whether the voter has reported all its slots. */
  complete: boolean;
}

/** The role during phase 2. */
export interface Leader extends Leading {
  /** The last slot of phase 1: once all up to here are decided, this leader knows all that was ever decided. */
  readonly recovered: Index;
  /** Acceptors whose `history` is durably this ballot. */
  readonly followedBy: Set<NodeId>;
  /** Whether `followedBy` is a majority. Then no value of a lower ballot that this leader does not know can come back. */
  pastIsClosed: boolean;
  /** The slots that each acceptor holds beyond a hole, if it has any. */
  readonly beyond: Map<NodeId, readonly SlotRange[]>;
}

export type Role = Follower | PreCandidate | Candidate | Leader;

export interface PaxosState extends Core, Owing {
  readonly log: Slots;
  readonly outbox: Outbox<PaxosMessage>;
  readonly refused: Map<NodeId, PreVote>;
  role: Role;
  /**
   * The last ballot for which this replica holds everything that its phase 1 found. Any other value accepted at a lower ballot was
   * never decided and never will be.
   */
  history: Round;

  /** Every slot up to here is known to be decided, or was accepted at the present ballot. */
  held: Index;
  /** Further such slots beyond a hole. */
  beyond: readonly SlotRange[];
  /** The hole that the leader was last asked to fill, and the sequence that it was found by. */
  asked: { readonly after: Index; readonly sequence: number } | undefined;
}

export function createState(options: ReplicaOptions): PaxosState {
  const log = new Slots(options.log, options.hardState.commit, options.limits?.retainedBytesMax);
  const core = createCore(options, log);
  return {
    ...core,
    log,
    outbox: new Outbox(),
    refused: new Map(),
    history: options.hardState.history,
    held: heldAtBallot(log, core),
    beyond: [],
    asked: undefined,
    answeredSequence: 0,
    answerOwed: undefined,
  };
}

export const currentHardState = (state: PaxosState): HardState => ({
  round: state.round,
  vote: state.vote,
  history: state.history,
  commit: state.commit,
});

/** Slots that were accepted at the promised ballot before a restart still count. */
function heldAtBallot(log: Slots, { commit, round }: Pick<Core, 'commit' | 'round'>): Index {
  let held = commit;
  while (held < log.contiguous && log.ballotAt((held + 1) as Index) === round) held = (held + 1) as Index;
  return held;
}
