// Advances the goal of an order that an incident carries out. A resolved incident only says that the subject is well, which it also is
// when the order failed and the engine, or somebody else, brought it back in another way.
import type { Millis } from '@reknit/base';
import { type MessageCode, means } from '@reknit/base/codes';
import { ownStateOf } from '@reknit/health';
import { componentOf, formatSeconds, type Incident, isClosed } from '@reknit/model';
import { type Goal, type GoalFacts, newGoal, type OrderAction, type OrderAim, type Verdict } from './goal.js';
import { awaitingApproval, limitOf } from './subject-goal.js';

/** The engine's own limits for a stop, a start and a verification end an order first. This is for whatever they do not cover. */
const SPARE_MS: Millis = 10 * 60_000;
/** Such a repair may need a whole copy of the data. */
const COPY_WITHIN_MS: Millis = 6 * 3_600_000;
/** This covers the longest back-off between two starts. */
const REJOIN_PATIENCE_MS: Millis = 70_000;

const ACTIONS: Readonly<Record<Exclude<OrderAction, 'approve'>, readonly string[]>> = {
  restart: ['restart'],
  reload: ['reload'],
  repair: ['rebuild'],
  replace: ['replace', 'relocate'],
};

const phaseOf = ({ id, attempt, phase }: Incident): string =>
  [id, attempt, phase.kind, 'fingerprint' in phase ? phase.fingerprint : ''].join(' ');

const hasExpiredAs = ({ phase }: Incident, code: MessageCode): boolean =>
  phase.kind === 'expired' && means({ text: phase.reason, ...phase }, code);

/** @param begun the incident as the agent accepted the order */
export const orderGoal = (action: OrderAction, begun: Incident): Goal =>
  newGoal({ kind: 'order', action, before: begun.patient.process, found: phaseOf(begun) }, begun);

export function advanceOrder(goal: Goal, given: OrderAim, facts: GoalFacts, passedMs: Millis): Goal {
  const incident = latestOf(goal.incident!, facts);
  const { id, subject } = incident;
  // A database's role may stop the process that the order has started, to rewind its data. That ends the incident, but not the work.
  if (hasExpiredAs(incident, 'incident.stopped-for-role') && given.action !== 'reload')
    return newGoal({ kind: 'rejoin', subjects: [subject], patienceMs: REJOIN_PATIENCE_MS }, incident);
  const aim = phaseOf(incident) === given.found ? given : { ...given, found: undefined };
  const spentMs = goal.spentMs + passedMs;
  const leftMs = limitFor(aim.action, subject, facts) - spentMs;
  const verdict = judgeIncident(aim, incident, facts);
  const now = { ...goal, aim, incident, spentMs, leftMs, next: `reknit incident ${id}`, reason: undefined };
  if (verdict.state !== 'pending') return { ...now, leftMs: 0, ...verdict };
  if (facts.isAbandoned(id)) return { ...now, state: 'failed', reason: 'no host reports on it', next: `reknit why ${subject}` };
  const overdue = { state: 'failed', reason: `it is still under way after ${formatSeconds(spentMs)}` } as const;
  return { ...now, ...(leftMs < 0 ? overdue : verdict) };
}

function latestOf(last: Incident, facts: GoalFacts): Incident {
  const known = facts.incident(last.id) ?? last;
  return hasExpiredAs(known, 'incident.superseded') ? (facts.latestIncidentOf(known.subject) ?? known) : known;
}

function limitFor(action: OrderAction, subject: string, { status, components }: GoalFacts): Millis {
  const own = status.subjects.find((each) => each.subject === subject);
  if (own === undefined || (action !== 'restart' && action !== 'reload')) return COPY_WITHIN_MS;
  const component = components.find(({ name }) => name === componentOf(subject));
  return limitOf({ own, aim: { kind: 'up' }, component }) + (component?.stop?.graceMs ?? 0) + SPARE_MS;
}

function judgeIncident(aim: OrderAim, incident: Incident, { status }: GoalFacts): Verdict {
  const { phase, subject } = incident;
  const own = status.subjects.find((each) => each.subject === subject);
  if (phase.kind === 'resolved') {
    const reason = whyUnfulfilled(aim, incident, own !== undefined && ownStateOf(own) === 'finished');
    return { state: reason === undefined ? 'reached' : 'failed', reason };
  }
  const isUntouched = aim.found !== undefined;
  if (phase.kind === 'awaiting-approval' && !isUntouched) return awaitingApproval(incident);
  // The restart of a subject that was given up continues its escalated incident, once it has a process that is ready.
  const isContinued =
    isUntouched && aim.action === 'restart' && own !== undefined && !['halted', 'held', 'parked'].includes(own.state);
  if (!isClosed(incident) || isContinued || hasExpiredAs(incident, 'incident.superseded'))
    return { state: 'pending', reason: own?.reason };
  return { state: 'failed', reason: 'reason' in phase ? phase.reason : phase.kind };
}

/** Returns why the order has not had its effect although its incident is resolved. */
export function whyUnfulfilled(
  { action, before }: OrderAim,
  { phase, runs }: Incident,
  hasFinished: boolean,
): string | undefined {
  if (phase.kind !== 'resolved' || action === 'approve') return undefined;
  const isSameProcess = before?.pid === phase.boot.process.pid && before.startTime === phase.boot.process.startTime;
  const own = runs.filter((run) => ACTIONS[action].includes(run.action));
  const wasDone = own.some(({ outcome }) => outcome !== 'failed');
  if (action === 'restart') return wasDone || !isSameProcess ? undefined : 'it was not restarted: the same process still runs';
  if (action === 'reload' && (!isSameProcess || hasFinished))
    return `the reload ended the program${isSameProcess ? '' : ', and it was started again'}; declare under  reload:  a signal or a command that the process itself handles`;
  if (wasDone) return undefined;
  const detail = own.at(-1)?.detail;
  return `it is healthy, but the ${action} was not carried out${detail === undefined ? '' : ` (${detail})`}`;
}
