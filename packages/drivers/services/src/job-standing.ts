// Shows a timer's job to the engine. Its runs are no starts that could be slow, and their ends are no exits that need a restart. So the
// engine sees only its last failed run, until a later one has succeeded.
import { shellWord } from '@reknit/base';
import { type Message, say } from '@reknit/base/codes';
import { describeAge, type OwnerReport } from '@reknit/model';
import { type JobTrouble, type ServiceState, type TimedJob, troubleOf } from '@reknit/owners';

export type Standing = Pick<OwnerReport, 'state' | 'reason' | 'next' | 'failure' | 'isBackground'>;

/** @param before what this has returned for the state before */
export function asLastRun(state: ServiceState, before: ServiceState | undefined): ServiceState {
  const { name, timed, since } = state;
  if (timed === undefined) return state;
  const { failure: told, ...rest } = timed;
  // A failure that was dismissed stays so during the next run. Without the journal, only the end of that run tells more.
  const isUntold = told === undefined ? timed.underWay?.pastMs.length === 0 : told.isOfJournal === true;
  const failure = isUntold && before !== undefined ? before.timed?.failure : told;
  if (failure === undefined) return { name, phase: 'finished', restarts: 0, timed: rest, ...(since !== undefined && { since }) };
  const { end, invocation, at } = failure;
  return { name, phase: 'down', restarts: 0, timed: { ...rest, failure }, end, invocation, since: at };
}

function sayTrouble(trouble: JobTrouble): Message {
  if (trouble.kind === 'queued') return say('job.queued', { age: describeAge(trouble.forMs) });
  if (trouble.kind !== 'hangs') return say(`job.${trouble.kind}`, { timer: trouble.timer });
  const age = describeAge(trouble.forMs);
  if (trouble.longestMs === undefined) return say('job.hangs-without-past', { age });
  return say('job.hangs', { age, longest: describeAge(Math.max(1000, trouble.longestMs)) });
}

function commandFor(name: string, trouble: JobTrouble): string {
  if (trouble.kind === 'queued') return 'systemctl list-jobs';
  if (trouble.kind === 'hangs') return `systemctl status ${shellWord(name)}`;
  const verb = { 'timer-inactive': 'start', 'timer-failed': 'status', 'timer-elapsed': 'edit', 'stays-active': 'edit' }[
    trouble.kind
  ];
  return `systemctl ${verb} ${shellWord(trouble.kind === 'stays-active' ? name : trouble.timer)}`;
}

/** @param exit how its last run has failed, if it has */
export function standingOfJob(name: string, timed: TimedJob, nowMs: number, exit: Message | string | undefined): Standing {
  const next = `journalctl -e -u ${shellWord(name)}`;
  if (exit !== undefined) return { state: 'failed', reason: say('job.failed', { exit }), next, isBackground: true };
  const trouble = troubleOf(timed, nowMs);
  const reason = say(timed.underWay === undefined ? 'job.waits' : 'job.runs');
  const ofTrouble = trouble && { failure: sayTrouble(trouble), next: commandFor(name, trouble) };
  return { state: 'finished', reason, next, isBackground: true, ...ofTrouble };
}
