// The scheduler of one job, as a pure function from its record and one host's view to the record that this host tries to write.
//
// 1. A run starts only after its claim was written, and the same write marks its due times as served. So none starts twice.
// 2. A record has one claim. Another host ends it only when the claim's host must have killed the run. So runs do not overlap.
// 3. A due time leaves the window in which it is made up either served, or as a problem. A problem stays until it was paged.
import type { Millis } from '@reknit/base';
import { joined, type Said, say } from '@reknit/base/codes';
import { describeMoment, type EndedRun, type NextDue, RUN_LOST_MS, type Schedule, type ScheduledRun } from '@reknit/model';
import { type Claim, firstUnserved, joinSpans, type ScheduleRecord, spanAt } from './record.js';

/** Even without `catchUp` a run may be this late, because hosts take turns and the store may be electing a leader. */
const ON_TIME_MS: Millis = 30_000;
/** A run outlasts a loss of the quorum for this long at least. */
const HOLD_MS_MIN: Millis = 30_000;
/** The fencing watchdog has killed the run by then, even if the clocks run at slightly different rates. */
const takeOverAfter = ({ holdMs }: Claim): Millis => 1.01 * holdMs + 10_000;

export interface Job {
  readonly name: string;
  readonly schedule: Schedule;
  readonly nextDue: NextDue;
  /** When this host first saw this expression and zone. Earlier due times do not count, so a deploy starts no run. */
  readonly since: number;
  /** With `whenCutOff: run`, a host without a quorum keeps its run, and the others do not wait for it. */
  readonly mayOverlap: boolean;
}

export interface RunOrder {
  readonly by: string;
  /** The operator vouches that the lost host of a run is off, and that the clock is right. */
  readonly force: boolean;
}

export interface View {
  readonly wall: number;
  readonly host: string;
  readonly agent: string;
  /** The id of a run that begins now. */
  readonly newId: string;
  /** The latest run of this host, until the record has its end. */
  readonly own: { readonly run: ScheduledRun; readonly ended?: EndedRun | undefined } | undefined;
  readonly isRenewalDue: boolean;
  /** For how long the claim has stayed the same, and how much of that lies after the last failed read. */
  readonly unchangedMs: Millis;
  readonly silentMs: Millis;
  /** Why this host starts no run now. */
  readonly heldBy: Said | undefined;
  /** What has last kept a due run from starting. */
  readonly lastObstacle: Said | undefined;
  /** When this agent has started. It knows nothing of the obstacles before that. */
  readonly upSince: number;
  readonly hasWrongClock: boolean;
  /** For how long this host leaves a run to the others. */
  readonly turnMs: () => Millis;
  /** Whether a page about this job is open. */
  readonly isPaged: () => boolean;
  readonly order: RunOrder | undefined;
}

export interface Decision {
  /** This is absent if nothing is to be written. */
  readonly record?: ScheduleRecord | undefined;
  /** What this write ends without a process on this host: a miss, or the run of a lost host. */
  readonly settled: readonly EndedRun[];
}

export const windowOf = ({ catchUpMs }: Schedule): Millis => Math.max(catchUpMs, ON_TIME_MS);

export function decide(before: ScheduleRecord, job: Job, view: View): Decision {
  const settled: EndedRun[] = [];
  let record = followOwnRun(before, job, view);
  record = followOtherHost(record, job, view, settled);
  if (!view.hasWrongClock) record = noteMiss(record, job, view, settled);
  record = claimRun(record, job, view);
  if (record.problem?.isOver && view.isPaged()) record = { ...record, problem: undefined };
  if (record !== before) return { record: { ...record, sequence: before.sequence + 1 }, settled };
  const { claim } = record;
  // A claim whose write went unanswered is written again before its run starts, because it may be about to end.
  const renews = claim !== undefined && isOwn(claim, view) && (view.isRenewalDue || view.own?.run.id !== claim.run.id);
  return renews ? { record: { ...record, claim: { ...claim, renewals: claim.renewals + 1 } }, settled } : { settled };
}

const isOwn = ({ agent, run }: Claim, view: View): boolean => agent === view.agent || run.id === view.own?.run.id;

function followOwnRun(record: ScheduleRecord, job: Job, view: View): ScheduleRecord {
  const { claim } = record;
  const { run, ended } = view.own ?? {};
  if (ended !== undefined) return withEnd(record, job, ended);
  if (claim?.isLost && isOwn(claim, view))
    return { ...record, claim: { ...claim, renewals: claim.renewals + 1, isLost: undefined } };
  // The run has begun under another record, or was given up although it goes on.
  return run !== undefined && claim === undefined ? { ...record, claim: claimOf(run, job, view), repeats: undefined } : record;
}

/** Takes the outcome of the claimed run, or the true outcome of the last one if that had counted as unknown. */
export function withEnd(record: ScheduleRecord, { schedule }: Job, run: EndedRun): ScheduleRecord {
  const { claim, last, problem } = record;
  const isClaimed = claim?.run.id === run.id;
  if (!isClaimed && !(last?.id === run.id && last.outcome === 'unknown' && run.outcome !== 'unknown')) return record;
  const ended = { ...record, claim: isClaimed ? undefined : claim, last: run, repeats: undefined };
  if (run.outcome === 'succeeded')
    return { ...ended, succeededAt: run.endedAt, problem: problem && { ...problem, isOver: true } };
  if (run.problem === undefined) return ended;
  const wasCutOff = run.outcome === 'unknown' || run.outcome === 'stopped';
  const repeats = wasCutOff && isClaimed && schedule.safeToRepeat === true && run.trigger === 'schedule';
  return { ...ended, problem: { reason: run.problem }, repeats: repeats || undefined };
}

function followOtherHost(record: ScheduleRecord, job: Job, view: View, settled: EndedRun[]): ScheduleRecord {
  const { claim } = record;
  if (claim === undefined || isOwn(claim, view) || view.silentMs < RUN_LOST_MS) return record;
  const isOver = job.mayOverlap || view.unchangedMs >= takeOverAfter(claim) || view.order?.force === true;
  if (!isOver) return claim.isLost ? record : { ...record, claim: { ...claim, isLost: true } };
  const problem = joined([say('schedule.host-lost', { host: claim.run.host }), say('fix.schedule.unknown', { job: job.name })]);
  const ended: EndedRun = { ...claim.run, endedAt: view.wall, outcome: 'unknown', problem };
  settled.push(ended);
  return withEnd(record, job, ended);
}

/** Returns the first due time that is too old to be made up, and is not settled yet. */
export function firstMissed(record: ScheduleRecord, job: Job, wall: number): number | undefined {
  const due = firstUnserved(record, job.nextDue, Math.max(record.settledUntil, job.since));
  return due <= wall - windowOf(job.schedule) ? due : undefined;
}

export const sayMissed = (job: Job, dueAt: number, obstacle: Said | undefined): Said =>
  joined([
    say('schedule.missed', { due: describeMoment(dueAt), reason: obstacle ?? say('schedule.no-agent') }),
    say('fix.schedule.missed', { job: job.name }),
  ]);

function noteMiss(record: ScheduleRecord, job: Job, view: View, settled: EndedRun[]): ScheduleRecord {
  const { wall, host, newId } = view;
  const dueAt = firstMissed(record, job, wall);
  if (dueAt === undefined) return record;
  const settledUntil = wall - windowOf(job.schedule);
  // The first of a series tells when it has begun, and a failed or lost run says more than the misses that follow it.
  if (record.problem !== undefined && !record.problem.isOver && (record.problem.isMiss || record.claim?.isLost))
    return { ...record, settledUntil };
  const reason = sayMissed(job, dueAt, dueAt + windowOf(job.schedule) > view.upSince ? view.lastObstacle : undefined);
  const run = { id: `${newId}m`, host, trigger: 'schedule', dueAt, startedAt: wall } as const;
  const last: EndedRun = { ...run, endedAt: wall, outcome: 'missed', problem: reason };
  settled.push(last);
  return { ...record, settledUntil, last, repeats: undefined, problem: { reason, isMiss: true } };
}

/** Returns the first due time that may still get a run. It lies in the past if that run is late. */
export const nextToRun = (record: ScheduleRecord, job: Job, wall: number): number =>
  firstUnserved(record, job.nextDue, Math.max(wall - windowOf(job.schedule), job.since));

function claimRun(record: ScheduleRecord, job: Job, view: View): ScheduleRecord {
  const { wall, host, newId: id, order, own } = view;
  if (record.claim !== undefined || (own !== undefined && own.ended === undefined)) return record;
  if (order !== undefined) {
    const claim = claimOf({ id, host, trigger: 'manual', by: order.by, startedAt: wall }, job, view);
    return { ...(order.force ? withoutFuture(record, wall) : record), claim, repeats: undefined };
  }
  if (view.heldBy !== undefined || view.hasWrongClock) return record;
  const dueAt = nextToRun(record, job, wall);
  const isTurn = (since: number): boolean => since <= wall && since + view.turnMs() <= wall;
  if (isTurn(dueAt)) {
    const earlier = record.served.findLast(({ until }) => until < dueAt);
    const from = earlier !== undefined && job.nextDue(earlier.until) >= dueAt ? earlier.until : dueAt - 1;
    const claim = claimOf({ id, host, trigger: 'schedule', dueAt, startedAt: wall }, job, view);
    const served = joinSpans([...record.served, { from, until: wall }]);
    return { ...record, claim, served, settledUntil: wall, repeats: undefined };
  }
  const { last } = record;
  if (!record.repeats || last === undefined || dueAt <= wall) return record;
  if (!job.schedule.safeToRepeat || Math.abs(wall - last.endedAt) > windowOf(job.schedule))
    return { ...record, repeats: undefined };
  const claim = claimOf({ id, host, trigger: 'repeat', dueAt: last.dueAt, startedAt: wall }, job, view);
  return isTurn(Math.min(last.endedAt, wall)) ? { ...record, claim, repeats: undefined } : record;
}

/** A cut-off host may go on until the next run would be due, so a nightly job outlasts an outage of the store. */
function claimOf(run: ScheduledRun, { nextDue, schedule }: Job, { agent, wall }: View): Claim {
  return { run, agent, renewals: 0, holdMs: Math.max(HOLD_MS_MIN, Math.min(schedule.timeoutMs, nextDue(wall) - wall)) };
}

const withoutFuture = (record: ScheduleRecord, wall: number): ScheduleRecord => ({
  ...record,
  served: record.served.filter(({ from }) => from < wall).map(({ from, until }) => ({ from, until: Math.min(until, wall) })),
  settledUntil: Math.min(record.settledUntil, wall),
});

/** A clock that was set back repeats no run. That must not keep the job from running for long without anybody knowing. */
export function whyStalled(record: ScheduleRecord, job: Job, wall: number): Said | undefined {
  const span = spanAt(record, job.nextDue(wall));
  if (span === undefined || span.until - wall <= windowOf(job.schedule)) return undefined;
  return joined([
    say('schedule.clock-behind', { until: describeMoment(span.until) }),
    say('fix.schedule.clock', { job: job.name }),
  ]);
}
