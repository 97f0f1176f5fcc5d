// The state of a Zab replica. It is a plain record that the other files read and change. State that belongs to a role is kept on
// the role and ends with it.
//
// The paper's variables under this package's names: acceptedEpoch (f.p) is `round`, currentEpoch (f.a) is `history`, and a zxid is
// (round, index) of an entry: its counter within the epoch is not packed beside the epoch, so that it cannot overflow.
import { unreachable } from '@reknit/base';
import { type Core, createCore } from '../common/core.js';
import type { Follower, Leading, PreCandidate } from '../common/roles.js';
import type { Verifying } from '../common/verified-log.js';
import { LogTail } from '../log-tail.js';
import { Outbox } from '../outbox.js';
import type { ReplicaOptions } from '../replica.js';
import type { HardState, Index, NodeId, Round } from '../types.js';
import type { AckEpoch, NewEpoch, PreVote, ZabMessage } from './messages.js';

/** Discovery: a prospective leader gathers promises. */
export interface Candidate {
  readonly kind: 'candidate';
  readonly request: NewEpoch;
  /** The candidate's own promise is added only once it is durable. */
  readonly granted: Set<NodeId>;
  readonly refused: Set<NodeId>;
  readonly promises: Map<NodeId, AckEpoch>;
}

export interface Leader extends Leading {
  /** It is 'synchronization' until a majority has acknowledged NEWLEADER. Nothing new is broadcast before that. */
  phase: 'synchronization' | 'broadcast';
  /** The history that it was elected with ends here. */
  readonly historyEnd: Index;
  /** A member's session is created at the first occasion to send to it. */
  readonly sessions: Map<NodeId, Session>;
  lastSession: number;
}

/** A leader's state of its FIFO channel to one follower. */
export interface Session {
  /** Every message of the session carries this id. A reconnect or a lost message starts a new session. */
  id: number;
  stage: FollowerPhase;
  /** Whether NEWLEADER is acknowledged, so that this epoch and its initial history are durable there. It outlives the session. */
  acknowledged: boolean;
}

export type FollowerPhase =
  /** LEADERINFO is to be sent, or sent, and not answered. */
  | { readonly kind: 'discovery'; due: boolean }
  /** NEWLEADER follows once everything up to `through` is sent. */
  | { readonly kind: 'synchronization'; readonly mode: 'diff' | 'trunc'; readonly through: Index }
  | { readonly kind: 'broadcast' };

/** A follower's state of its channel from the leader. */
export interface FollowerSession {
  readonly leader: NodeId;
  readonly id: number;
  /** 'discovery': acknowledged, and nothing has come yet. 'broken': something is missing, and another session was asked for. */
  stage: 'discovery' | 'synchronization' | 'broadcast' | 'broken';
}

export type Role = Follower | PreCandidate | Candidate | Leader;

export interface ZabState extends Core, Verifying {
  readonly log: LogTail;
  readonly outbox: Outbox<ZabMessage>;
  role: Role;
  readonly refused: Map<NodeId, PreVote>;

  /** currentEpoch: the last epoch whose leader's whole history this replica has taken over. */
  history: Round;
  /** The session in the current epoch. */
  session: FollowerSession | undefined;
}

export function createState(options: ReplicaOptions): ZabState {
  const log = new LogTail(options.log, options.limits?.retainedBytesMax);
  const core = createCore(options, log);
  return {
    ...core,
    log,
    outbox: new Outbox(),
    refused: new Map(),
    history: options.hardState.history,
    session: undefined,
    verified: core.commit,
    answeredSequence: 0,
    answerOwed: undefined,
  };
}

export const currentHardState = ({ round, vote, history, commit }: ZabState): HardState => ({ round, vote, history, commit });

/** Which of Zab's four phases this replica is in. */
export function phaseOf({ role, session }: ZabState): string {
  switch (role.kind) {
    case 'leader':
      return role.phase;
    case 'candidate':
      return 'discovery';
    case 'pre-candidate':
      return 'election';
    case 'follower':
    case 'learner':
      if (role.leader === undefined) return 'election';
      return session === undefined || session.stage === 'broken' ? 'discovery' : session.stage;
    default:
      return unreachable(role);
  }
}
