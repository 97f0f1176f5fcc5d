// Ballots, and the acceptor's side of phase 1 ("Paxos Made Simple", section 2.2).
//
// A ballot belongs to one proposer for ever, so no vote is needed: the highest ballot gets the promise. Any voter may lead,
// however little it has accepted, because phase 1 tells it the rest. Election timing and pre-vote are the same in every protocol;
// the differences are in `paxosElections`.
import { assert } from '@reknit/base';
import { clock } from '../common/core.js';
import type { ElectionRules } from '../common/pre-vote.js';
import { drawTimeout, PATIENCE_MS } from '../common/trust.js';
import { higher } from '../index-arithmetic.js';
import type { NodeId, Round } from '../types.js';
import type { Prepare, PreVote } from './messages.js';
import { askForPage, campaign } from './phase-one.js';
import type { PaxosState } from './state.js';

type Ranked = Pick<PaxosState, 'voters' | 'self' | 'round'>;

export const paxosElections: ElectionRules<PaxosState, PreVote> = {
  nextRound: nextBallot,
  probe: (state, attempt) => ({ kind: 'pre-vote', round: nextBallot(state), attempt, decided: state.commit }),
  compare: compareKnowledge,
  campaign: (state, cause) => campaign(state, nextBallot(state), cause),
  askAgain: askForPage,
};

/** With n voters, the first in their order owns the ballots 1, n + 1, 2n + 1 and so on, the second 2, n + 2, and so on. */
export const proposerOf = ({ voters }: Pick<Ranked, 'voters'>, ballot: Round): NodeId => voters[(ballot - 1) % voters.length]!;

/** Returns this replica's lowest ballot above all that it has seen. */
export function nextBallot({ voters, self, round }: Ranked): Round {
  const own = voters.indexOf(self) + 1;
  return (own + voters.length * Math.max(0, Math.floor((round - own) / voters.length) + 1)) as Round;
}

/** Handles a prepare of the current ballot, which its sender owns. */
export function onPrepare(state: PaxosState, from: NodeId, { after }: Prepare): void {
  if (!state.isVoter || !state.voters.includes(from)) return;
  const { round, history, log, commit: decided, limits } = state;
  assert(proposerOf(state, round) === from, 'a ballot is its proposer’s alone', () => ({ from, round }));
  state.vote = from;
  state.electionAt = clock(state) + drawTimeout(state);
  const { index: base, round: baseRound } = log.base;
  const { slots: entries, more, unreadable } = log.readAbove(higher(after, base), limits.messageBytesMax);
  // An unreadable slot must not be reported as empty. The candidate has to hear of it from others.
  if (unreadable !== undefined && entries.length === 0) return;
  state.outbox.sendOnceStored(from, { kind: 'promise', round, after, history, decided, base, baseRound, more, entries });
}

/** A candidate that lacks this many decided slots still learns them within a page or two of phase 1. */
const LAG_SLOTS_MAX = 1024;

/**
 * Any voter may lead, but one that needs no snapshot and has little to learn is ready sooner. A lagging asker is therefore refused
 * until this replica has tried and failed itself.
 */
function compareKnowledge(state: PaxosState, { decided }: PreVote): 'ahead' | 'equal' | 'behind' {
  const { role, log, commit } = state;
  if (decided > commit + LAG_SLOTS_MAX) return 'ahead';
  const triedInVain = role.kind === 'pre-candidate' && clock(state) >= role.stoodAt + PATIENCE_MS;
  const soonReady = decided >= log.base.index && decided >= commit - LAG_SLOTS_MAX;
  return soonReady || triedInVain ? 'equal' : 'behind';
}
