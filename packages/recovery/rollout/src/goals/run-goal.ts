// Advances the goal that some subjects run, and that the store serves through those of them that are members.
import type { Millis } from '@reknit/base';
import { isGivenUp, isReady, ownStateOf, type SubjectStatus, stateOfPhase } from '@reknit/health';
import { componentOf, formatSeconds } from '@reknit/model';
import type { Goal, GoalFacts, Part, RunAim } from './goal.js';
import { limitOf, type SubjectVerdict, verdictOnSubject } from './subject-goal.js';

/** The engine looks at what it holds back every 2 s. A host of a fleet also waits for the others, which are started separately. */
export const PATIENCE_MS: Readonly<Record<'alone' | 'inFleet', Millis>> = { alone: 5000, inFleet: 10_000 };
const STORE_WITHIN_MS: Millis = 60_000;
const NO_LEADER = 'the store has no leader: it needs a majority of its members, and all of them at its first start';

interface Advanced extends Pick<SubjectVerdict, 'isIdle' | 'awaitsDependency'> {
  readonly part: Part;
  readonly leftMs: Millis;
  readonly hasIncident: boolean;
}

export function advanceRun(goal: Goal, aim: RunAim, facts: GoalFacts, passedMs: Millis): Goal {
  const { status, members, isInFleet } = facts;
  const earlier = new Map(goal.parts.map((part) => [part.subject, part]));
  const subjects = status.subjects.filter(({ subject }) => aim.subjects?.includes(subject) ?? true);
  const all = subjects.map((own) => advancePart(earlier.get(own.subject), own, aim, facts, passedMs));
  const open = all.filter(({ part }) => part.state === 'pending');
  const ownMembers = all.map(({ part }) => part).filter(({ subject }) => members.includes(subject));
  const hasReadyMember = subjects.some((own) => members.includes(own.subject) && isReady(own) && own.escalated === undefined);
  const awaitsStore = aim.kind === 'up' && hasReadyMember && !facts.isStoreServing;
  const spentMs = goal.spentMs + passedMs;
  const mayElect = !isInFleet && ownMembers.every(({ state }) => state !== 'failed') && spentMs < STORE_WITHIN_MS;
  const busy = open.filter(({ isIdle }) => isIdle !== true);
  const idleMs = busy.length > 0 || (awaitsStore && mayElect) ? 0 : goal.idleMs + passedMs;
  const patienceMs = aim.patienceMs ?? PATIENCE_MS[isInFleet ? 'inFleet' : 'alone'];
  const hasFailure = all.some(({ part }) => part.state === 'failed');
  const isInVain = hasFailure && !awaitsStore && open.every(({ awaitsDependency }) => awaitsDependency);
  const progress = { ...goal, spentMs, idleMs, awaitsStore };
  if ((open.length > 0 || awaitsStore) && idleMs <= patienceMs && !isInVain) {
    const workMs = Math.max(0, ...busy.map(({ leftMs }) => leftMs), awaitsStore && mayElect ? STORE_WITHIN_MS - spentMs : 0);
    const reason = describeWait(open.map(({ part }) => part));
    return { ...progress, state: 'pending', reason, leftMs: workMs + patienceMs - idleMs, parts: all.map(({ part }) => part) };
  }
  const parts = all.map((each) => conclude(each, aim, facts));
  const failure = parts.find(({ state }) => state === 'failed');
  const ended = { ...progress, parts, leftMs: 0 };
  if (failure !== undefined) return { ...ended, state: 'failed', reason: failure.reason, next: failure.next };
  if (awaitsStore && !isInFleet) return { ...ended, state: 'failed', reason: NO_LEADER, next: 'reknit why' };
  return { ...ended, state: 'reached', reason: awaitsStore ? NO_LEADER : undefined };
}

function advancePart(last: Part | undefined, own: SubjectStatus, aim: RunAim, facts: GoalFacts, passedMs: Millis): Advanced {
  const { subject, rootCause } = own;
  const component = facts.members.includes(subject)
    ? undefined
    : facts.components.find(({ name }) => name === componentOf(subject));
  const ready = readyAfter(last, own, passedMs);
  const oldEscalation = last === undefined ? own.escalated : last.oldEscalation;
  const isNewlyEscalated = own.escalated !== undefined && own.escalated !== oldEscalation;
  const { isIdle, awaitsDependency, ...verdict } = verdictOnSubject({
    own,
    aim,
    facts,
    component,
    readyForMs: ready?.forMs ?? 0,
    isNewlyEscalated,
  });
  const isAtWork = verdict.state === 'pending' && isIdle !== true;
  const spentMs = (last?.spentMs ?? 0) + (isAtWork && last !== undefined ? passedMs : 0);
  const limitMs = limitOf({ own, aim, component });
  const givenUp = whyGivenUp(own, verdict, component === undefined);
  const isBeingStarted = stateOfPhase(own.state) === 'starting' && own.isOverdue !== true;
  const now: Part = {
    standing: ownStateOf(own),
    isBeingStarted,
    ...verdict,
    subject,
    rootCause,
    givenUp,
    oldEscalation,
    spentMs,
    ready,
  };
  const advanced = { leftMs: limitMs - spentMs, hasIncident: (own.incident ?? own.escalated) !== undefined };
  // The retries of a failed start do not make it pending again.
  if (verdict.state === 'pending' && last?.state === 'failed')
    return { ...advanced, part: { ...last, rootCause: rootCause ?? last.rootCause, ready } };
  if (isAtWork && spentMs > limitMs) {
    const reason = `it is not ready after ${formatSeconds(spentMs)}${now.reason === undefined ? '' : `: ${now.reason}`}`;
    return { ...advanced, part: withAdvice({ ...now, state: 'failed', reason }) };
  }
  return { ...advanced, ...(isIdle && { isIdle }), ...(awaitsDependency && { awaitsDependency }), part: withAdvice(now) };
}

function readyAfter(last: Part | undefined, own: SubjectStatus, passedMs: Millis): Part['ready'] {
  const pid = isReady(own) ? own.process?.pid : undefined;
  return pid === undefined ? undefined : { pid, forMs: last?.ready?.pid === pid ? last.ready.forMs + passedMs : 0 };
}

/** A member that is down and has failed has refused its start, which only a person can cure. */
function whyGivenUp(own: SubjectStatus, { state }: SubjectVerdict, isMember: boolean): Part['givenUp'] {
  if (isGivenUp(own) && state === 'failed') return own.until === undefined ? 'for good' : 'until a retry';
  return isMember && state === 'failed' && own.isOverdue !== true ? 'for good' : undefined;
}

const withAdvice = (part: Part): Part =>
  part.state === 'failed' ? { ...part, next: part.next ?? `reknit why ${part.subject}` } : part;

/** What still waits is no failure of its own if a dependency or another host has to act first. */
function conclude({ part, awaitsDependency, hasIncident }: Advanced, aim: RunAim, { isInFleet, members }: GoalFacts): Part {
  if (part.state !== 'pending') return part;
  const isExcused =
    aim.kind === 'up' && (awaitsDependency === true || isInFleet) && (!hasIncident || members.includes(part.subject));
  return withAdvice({ ...part, state: isExcused ? 'reached' : 'failed' });
}

/** Completes the words "waiting for". */
export function describeWait(parts: readonly Part[]): string {
  const each = parts.map(
    ({ subject, standing, reason, rootCause }) =>
      `${subject} (${rootCause ? `${rootCause.summary}; ` : ''}${reason ?? standing})`,
  );
  return each.length === 0 ? 'every node to follow a leader' : each.join(', ');
}
