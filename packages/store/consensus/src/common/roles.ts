// The roles that all protocols share, each with its own state. A protocol adds fields to `Leading`, and uses 'candidate' for the
// step between pre-vote and leadership: Raft's vote, Paxos' phase 1, Zab's discovery.
import type { Millis } from '@reknit/base';
import type { Progress } from '../progress.js';
import type { Resignation } from '../replica.js';
import type { Index, NodeId } from '../types.js';

export interface Follower {
  readonly kind: 'follower' | 'learner';
  /** The leader that this replica believes to be alive. It is undefined before the first contact and after its link is lost. */
  leader: NodeId | undefined;
  /** It is set if this replica led the round and resigned, until it follows another leader. */
  readonly resigned?: Resignation;
}

export interface PreCandidate {
  readonly kind: 'pre-candidate';
  readonly attempt: number;
  readonly stoodAt: Millis;
  readonly granted: Set<NodeId>;
  /** A leader that is only suspected. Requests to it are not given up until another leader is elected. */
  doubted: NodeId | undefined;
  /** How often the probe is still repeated soon, since other voters may notice the loss of the leader a moment later. */
  retriesLeft: number;
  retryAt: Millis;
}

export interface Leading {
  readonly kind: 'leader';
  /** The progress of every other member, voters and learners alike. */
  readonly progress: Map<NodeId, Progress>;
  heartbeatAt: Millis;
  /** Every peer gets a message at the end of this turn, with a new sequence. */
  heartbeatDue: boolean;
  readonly undecided: UndecidedBytes;
  transfer: Transfer | undefined;
  /** Whether an entry that somebody needs is damaged in the local log. */
  unreadable: boolean;
  readonly reads: LeaderReads;
}

export interface Contending {
  readonly kind: 'candidate';
}

export type CommonRole = Follower | PreCandidate | Contending | Leading;

export interface Transfer {
  readonly to: NodeId;
  readonly giveUpAt: Millis;
}

export interface UndecidedBytes {
  readonly batches: { readonly last: Index; readonly bytes: number }[];
  total: number;
}

/** Reads that began while no barrier of theirs had been sent. */
export interface ReadBatch {
  readonly tokens: number[];
  readonly requests: { readonly from: NodeId; readonly id: number }[];
}

export interface Barrier extends ReadBatch {
  readonly sequence: number;
  readonly index: Index;
}

export interface LeaderReads {
  open: ReadBatch;
  /** The barriers that are sent and not yet confirmed, oldest first. */
  readonly barriers: Barrier[];
  /** The number of reads and requests in all batches and barriers. */
  count: number;
}

/** Reads that a replica forwarded to its leader. */
export interface ForwardedReads {
  /** These reads leave as one request at the end of this turn. */
  waiting: number[];
  readonly underWay: Map<number, { readonly tokens: readonly number[]; readonly giveUpAt: Millis }>;
  /** The number of reads that are waiting or sent. */
  count: number;
  /** It starts at a random value, so that an answer from before a restart matches nothing. */
  nextId: number;
}
