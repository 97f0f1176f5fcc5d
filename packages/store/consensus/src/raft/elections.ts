// Raft's elections (section 3.4). A replica votes once a round, for a candidate whose log is at least as up to date as its own.
// Election timing and pre-vote are the same in every protocol; the differences are in `raftElections`.
import { assert } from '@reknit/base';
import { clock } from '../common/core.js';
import { backOffAfterSplit, type ElectionRules, stand } from '../common/pre-vote.js';
import { beginRound, drawTimeout, leaderSeemsAlive } from '../common/trust.js';
import { nothingVerifiedBeyondCommit } from '../common/verified-log.js';
import { nextRound } from '../index-arithmetic.js';
import type { NodeId, Round } from '../types.js';
import { lead } from './leadership.js';
import type { PreVote, Vote, VoteAnswer } from './messages.js';
import type { Candidate, RaftState } from './state.js';

export const raftElections: ElectionRules<RaftState, PreVote> = {
  nextRound: ({ round }) => nextRound(round),
  probe: ({ round, log }, attempt) => ({
    kind: 'pre-vote',
    round: nextRound(round),
    lastIndex: log.last,
    lastRound: log.lastRound,
    attempt,
  }),
  compare: compareLogs,
  campaign,
  askAgain: ({ role, outbox }, peer) => {
    if (role.kind === 'candidate') outbox.send(peer, role.request);
  },
};

/** Handles a vote request of the current round. */
export function onVote(state: RaftState, from: NodeId, message: Vote): void {
  if (!state.isVoter || !state.voters.includes(from)) return;
  const { round, lastIndex, lastRound } = message;
  const free = state.vote === from || (state.vote === undefined && state.leaderSeen === undefined);
  if (free && compareLogs(state, message) !== 'behind') {
    state.vote = from;
    state.electionAt = clock(state) + drawTimeout(state);
    state.outbox.sendOnceStored(from, { kind: 'vote-answer', round, granted: true, lastIndex, lastRound });
    return;
  }
  state.outbox.send(from, { kind: 'vote-answer', round, granted: false, lastIndex, lastRound });
  if (free && state.role.kind === 'follower' && !leaderSeemsAlive(state)) stand(state, raftElections);
}

/** Handles an answer of the current round. */
export function onVoteAnswer(state: RaftState, from: NodeId, message: VoteAnswer): void {
  const { role } = state;
  if (role.kind !== 'candidate' || !state.voters.includes(from)) return;
  // A grant for another log was asked for before a crash that shortened ours.
  if (message.lastIndex !== role.request.lastIndex || message.lastRound !== role.request.lastRound) return;
  (message.granted ? role.granted : role.refused).add(from);
  count(state, role);
}

/** Called when the replica's own vote has become durable. */
export function onHardStateStored(state: RaftState): void {
  const { role, promises } = state;
  if (role.kind !== 'candidate' || promises.durable.round !== state.round) return;
  assert(promises.durable.vote === state.self, 'a candidate votes for itself', () => promises.durable);
  role.granted.add(state.self);
  count(state, role);
}

/** Called for a message of a later round, or for the replica's own campaign. */
export function enterRound(state: RaftState, round: Round): void {
  beginRound(state, round);
  nothingVerifiedBeyondCommit(state);
}

/**
 * The requests leave before the own vote is durable, in parallel with its write. That is safe: without the own vote nobody
 * is elected, and the answers are bound to the log that they were asked for.
 */
function campaign(state: RaftState, cause: Vote['cause']): void {
  enterRound(state, nextRound(state.round));
  const { log, round } = state;
  state.vote = state.self;
  const request: Vote = { kind: 'vote', round, lastIndex: log.last, lastRound: log.lastRound, cause };
  state.role = { kind: 'candidate', request, granted: new Set(), refused: new Set() };
  state.electionAt = clock(state) + drawTimeout(state);
  for (const voter of state.voters) if (voter !== state.self) state.outbox.send(voter, request);
}

function count(state: RaftState, candidate: Candidate): void {
  if (candidate.granted.has(state.self) && candidate.granted.size >= state.majority) return lead(state);
  backOffAfterSplit(state, candidate);
}

/** A log is ahead if its last entry is of a later round, or of the same round and at a higher index (section 3.6.1). */
function compareLogs({ log }: RaftState, { lastIndex, lastRound }: PreVote | Vote): 'ahead' | 'equal' | 'behind' {
  const byRound = lastRound - log.lastRound;
  const difference = byRound === 0 ? lastIndex - log.last : byRound;
  if (difference === 0) return 'equal';
  return difference > 0 ? 'ahead' : 'behind';
}
