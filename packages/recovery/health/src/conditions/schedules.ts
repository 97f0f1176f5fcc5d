// The condition of each job that runs on a schedule. It is `ok` until a run fails, is missed, or ends with an unknown outcome.
import { joined, type Said, say } from '@reknit/base/codes';
import { describeMoment, RUN_LOST_MS, type ScheduleReport } from '@reknit/model';
import { conditionId, conditionOf, type HealthCondition, type Judgement, type ScheduleFigures, STORE_ID } from './condition.js';
import { type HealthEvidence, type HostEvidence, isReporting } from './evidence.js';

interface Copy extends ScheduleReport {
  readonly host: HostEvidence;
}

/** @param known the conditions of the hosts and of the store */
export function scheduleConditions(evidence: HealthEvidence, known: readonly HealthCondition[]): readonly HealthCondition[] {
  const all = evidence.hosts.flatMap((host) => host.report?.schedules?.map((each): Copy => ({ ...each, host })) ?? []);
  return [...Map.groupBy(all, ({ component }) => component)].map(([name, copies]) => {
    const counted = countedAmong(copies);
    const [worst] = counted
      .map((copy) => ({ copy, judgement: judge(copy, evidence, known) }))
      .sort((left, right) => rankOf(left.judgement) - rankOf(right.judgement));
    const { copy, judgement } = worst!;
    const evidenceAt = evidence.now - (copy.host.ageMs ?? 0);
    return { ...conditionOf('schedule', name, { ...judgement, evidenceAt }), schedule: figuresOf(copy, counted) };
  });
}

/** Each record that a host keeps for itself counts, and of a shared one only the best copy. */
function countedAmong(copies: readonly Copy[]): readonly Copy[] {
  const own = copies.filter(({ isOwnRecord }) => isOwnRecord);
  const doubtOf = ({ host, isUnconfirmed, hasWrongClock }: Copy): number =>
    4 * Number(!isReporting(host)) + 2 * Number(isUnconfirmed === true) + Number(hasWrongClock === true);
  const isHeld = ({ heldBy }: Copy): number => Number(heldBy !== undefined);
  const [best] = copies
    .filter(({ isOwnRecord }) => !isOwnRecord)
    .sort((left, right) => doubtOf(left) - doubtOf(right) || right.sequence - left.sequence || isHeld(left) - isHeld(right));
  return best === undefined ? own : [best, ...own];
}

type Verdict = Omit<Judgement, 'evidenceAt'>;

const rankOf = ({ state, reason }: Verdict): number =>
  state === 'degraded' ? 0 : state === 'unknown' ? 1 : reason.code === 'schedule.idle' ? 3 : 2;

function judge(copy: Copy, { isStarting }: HealthEvidence, known: readonly HealthCondition[]): Verdict {
  const { component: job, host, running, problem } = copy;
  const next = `reknit job runs ${job}`;
  const failing = (id: string): HealthCondition | undefined => known.find((each) => each.id === id && each.state !== 'ok');
  if (!isReporting(host)) {
    if (running?.host === host.name && (host.ageMs ?? 0) >= RUN_LOST_MS) {
      const reason = joined([say('schedule.host-lost', { host: host.name }), say('fix.schedule.unknown', { job })]);
      return { state: 'degraded', reason, next };
    }
    const cause = failing(conditionId('host', host.name));
    const reason = say('schedule.unreported', { host: host.name });
    return { state: 'unknown', reason, causedBy: cause?.id, expected: cause?.expected };
  }
  // What this copy says may be over, and another host may have made the run that it misses.
  if (copy.isUnconfirmed) {
    const cause = failing(STORE_ID);
    const reason = joined([say('schedule.unconfirmed'), ...(problem === undefined ? [] : [problem])]);
    return {
      state: 'unknown',
      reason,
      next,
      causedBy: cause?.id,
      expected: cause?.expected ?? (cause === undefined && isStarting),
    };
  }
  return problem === undefined ? { state: 'ok', reason: sayWell(copy) } : { state: 'degraded', reason: problem, next };
}

function sayWell({ running, heldBy, nextAt }: Copy): Said {
  if (running !== undefined) return say('schedule.running', { host: running.host, since: describeMoment(running.startedAt) });
  if (heldBy !== undefined) return say('schedule.held', { reason: heldBy });
  return say('schedule.idle', { next: nextAt === undefined ? '-' : describeMoment(nextAt) });
}

/** With a run on every host, the last success is that of the host which has gone longest without one. */
function figuresOf({ cron, timeZone, nextAt, running, last, heldBy }: Copy, counted: readonly Copy[]): ScheduleFigures {
  const successes = counted.map(({ succeededAt }) => succeededAt ?? Number.NaN);
  return {
    ...{ cron, timeZone, nextAt: nextAt ?? null, running: running ?? null, last: last ?? null },
    succeededAt: Math.min(...successes) || null,
    heldBy: heldBy?.text ?? null,
  };
}
