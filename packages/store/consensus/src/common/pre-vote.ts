// Pre-vote (Raft's section 9.6) is a probe before an election that changes nobody's round, so a replica that merely lost touch
// with a live leader cannot depose it. A voter grants a probe only if it has not heard from a leader for an election time-out, its
// link to the leader is broken, or its failure detector suspects the leader. A probe that was refused for that reason is granted
// later, unasked, once this voter loses the leader too.
import type { NodeId, Round } from '../types.js';
import { type Core, clock } from './core.js';
import type { PreVoteAnswer, Probe } from './messages.js';
import { failForwarded } from './reads.js';
import type { PreCandidate } from './roles.js';
import { drawTimeout, leaderSeemsAlive, PATIENCE_MS, retire, type Trusting } from './trust.js';

/** Another voter may notice the loss a moment later, so it is asked again at this interval. After that the time-out applies. */
const RETRY_MS = 15;
const RETRIES_MAX = 10;
/** The pause after a split vote is long enough to separate the candidates. */
const SPLIT_MIN_MS = 10;
const SPLIT_SPREAD_MS = 50;

/** The election rules of a protocol. */
export interface ElectionRules<State, Asked extends Probe> {
  /** Returns the round in which this replica would campaign. */
  nextRound(state: State): Round;
  probe(state: State, attempt: number): Asked;
  /** Compares the asker's log with this replica's. An asker that is 'behind' must not lead. */
  compare(state: State, probe: Asked): 'ahead' | 'equal' | 'behind';
  /** Called when a majority would support this replica, or the leader asked it to campaign. */
  campaign(state: State, cause: 'time-out' | 'transfer'): void;
  /** Repeats the request that was lost when a candidate's link to `peer` broke. */
  askAgain(state: State, peer: NodeId): void;
}

export type Electing<Asked extends Probe> = Trusting &
  Pick<Core, 'self' | 'attempts'> & {
    readonly refused: Map<NodeId, Asked>;
    readonly outbox: { send(to: NodeId, message: Asked): void };
  };

export function stand<Asked extends Probe, State extends Electing<Asked>>(
  state: State,
  rules: ElectionRules<State, Asked>,
): void {
  const now = clock(state);
  if (now < state.asideUntil) {
    state.electionAt = state.asideUntil;
    return;
  }
  const doubted = doubtedLeader(state);
  if (doubted === undefined) failForwarded(state);
  state.attempts++;
  const retriesLeft = state.suspected === undefined ? 0 : RETRIES_MAX;
  const granted = new Set([state.self]);
  const { attempts: attempt } = state;
  const retryAt = now + RETRY_MS;
  const role: PreCandidate = { kind: 'pre-candidate', attempt, stoodAt: now, granted, doubted, retriesLeft, retryAt };
  state.role = role;
  state.electionAt = now + drawTimeout(state);
  if (state.majority === 1) return rules.campaign(state, 'time-out');
  askForSupport(state, role, rules);
}

/**
 * Returns a leader that is silent but still connected. A follower that campaigns for that reason awaits its answers, but only
 * once.
 */
const doubtedLeader = ({ role, suspected }: Trusting): NodeId | undefined =>
  role.kind === 'follower' && role.leader === suspected ? suspected : undefined;

/** Probes are repeated only while the leader is disconnected or silent and other voters may be about to notice. */
export function retryPreVotes<Asked extends Probe, State extends Electing<Asked>>(
  state: State,
  candidate: PreCandidate,
  rules: ElectionRules<State, Asked>,
): void {
  const now = clock(state);
  if (candidate.retriesLeft === 0 || now < candidate.retryAt) return;
  candidate.retriesLeft--;
  candidate.retryAt = now + RETRY_MS;
  askForSupport(state, candidate, rules);
}

/** Repeats the request that was lost with a broken link. */
export function askAgain<Asked extends Probe, State extends Electing<Asked>>(
  state: State,
  peer: NodeId,
  rules: ElectionRules<State, Asked>,
): void {
  const { role } = state;
  if (!state.voters.includes(peer)) return;
  if (role.kind === 'pre-candidate') state.outbox.send(peer, rules.probe(state, role.attempt));
  else if (role.kind === 'candidate') rules.askAgain(state, peer);
}

export function onPreVote<Asked extends Probe, State extends Electing<Asked>>(
  state: State,
  from: NodeId,
  probe: Asked,
  rules: ElectionRules<State, Asked>,
): void {
  if (!state.isVoter || !state.voters.includes(from)) return;
  if (probe.round <= state.round) {
    answer(state, from, probe, 'refused');
    // The sender no longer trusts any leader. It may have ignored this candidate while it still did.
    if (state.role.kind === 'candidate') rules.askAgain(state, from);
    return;
  }
  // A leader that asks for support has resigned. Its last heartbeats may have come just before, held up by a cut.
  if (from === state.leaderSeen) state.leaderAliveUntil = Number.NEGATIVE_INFINITY;
  if (leaderSeemsAlive(state)) {
    state.refused.set(from, probe);
    return answer(state, from, probe, 'refused');
  }
  const claim = rules.compare(state, probe);
  if (claim !== 'behind') return favours(state, from, claim) ? support(state, from, probe) : insist(state, from, probe);
  answer(state, from, probe, 'refused');
  // The leader is gone and the asker must not succeed it. This replica has the longer log, so it campaigns.
  if (state.role.kind === 'follower') stand(state, rules);
}

export function onPreVoteGranted<Asked extends Probe, State extends Electing<Asked>>(
  state: State,
  from: NodeId,
  { round, attempt }: PreVoteAnswer,
  rules: ElectionRules<State, Asked>,
): void {
  const { role } = state;
  if (role.kind !== 'pre-candidate' || role.attempt !== attempt || round !== rules.nextRound(state)) return;
  if (!state.voters.includes(from)) return;
  role.granted.add(from);
  if (role.granted.size >= state.majority) rules.campaign(state, 'time-out');
}

/** Grants the probes of replicas that noticed the loss of the leader earlier. */
export function grantRefused<Asked extends Probe, State extends Electing<Asked>>(
  state: State,
  rules: ElectionRules<State, Asked>,
): 'some' | 'none' {
  let granted: 'some' | 'none' = 'none';
  for (const [from, probe] of state.refused) {
    if (probe.round <= state.round || rules.compare(state, probe) === 'behind') continue;
    grant(state, from, probe);
    granted = 'some';
  }
  state.refused.clear();
  return granted;
}

/** Candidates that split the vote campaign again soon, at different times. `granted` and `refused` are this candidate's answers. */
export function backOffAfterSplit(
  state: Trusting,
  { granted, refused }: { readonly granted: ReadonlySet<NodeId>; readonly refused: ReadonlySet<NodeId> },
): void {
  const lost = state.voters.filter((id) => refused.has(id) || (state.lostLinks.has(id) && !granted.has(id)));
  if (lost.length <= state.voters.length - state.majority) return;
  state.electionAt = Math.min(state.electionAt, clock(state) + SPLIT_MIN_MS + state.random() * SPLIT_SPREAD_MS);
}

/**
 * Two pre-candidates must not grant each other, or both would campaign in one round and split its votes. The one with the longer
 * log goes first, or with equal logs the one that is listed first, and the other steps back.
 */
function favours({ role, voters, self }: Trusting & Pick<Core, 'self'>, from: NodeId, claim: 'ahead' | 'equal'): boolean {
  if (role.kind !== 'pre-candidate') return true;
  return claim === 'ahead' || voters.indexOf(from) < voters.indexOf(self);
}

function support(state: Trusting, from: NodeId, probe: Probe): void {
  if (state.role.kind === 'pre-candidate') {
    retire(state);
    state.electionAt = clock(state) + PATIENCE_MS;
  }
  grant(state, from, probe);
}

/** This replica insists only briefly, because the asker may reach voters that it cannot reach. */
function insist(state: Trusting, from: NodeId, probe: Probe): void {
  const { role } = state;
  const early = role.kind === 'pre-candidate' && clock(state) < role.stoodAt + PATIENCE_MS;
  if (early) answer(state, from, probe, 'refused');
  else grant(state, from, probe);
}

function askForSupport<Asked extends Probe, State extends Electing<Asked>>(
  state: State,
  { attempt, granted }: PreCandidate,
  rules: ElectionRules<State, Asked>,
): void {
  const probe = rules.probe(state, attempt);
  for (const voter of state.voters) if (!granted.has(voter)) state.outbox.send(voter, probe);
}

function grant(state: Trusting, from: NodeId, probe: Probe): void {
  answer(state, from, probe, 'granted');
  state.electionAt = Math.max(state.electionAt, clock(state) + PATIENCE_MS);
}

function answer(state: Trusting, to: NodeId, { round, attempt }: Probe, outcome: 'granted' | 'refused'): void {
  const granted = outcome === 'granted';
  state.outbox.send(to, { kind: 'pre-vote-answer', round: granted ? round : state.round, granted, attempt });
}
