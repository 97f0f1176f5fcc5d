// Finds a program that crashes again and again, although each start passes its soak. Every single incident is resolved, so only
// their series shows that a person is needed.

import type { Millis } from '@reknit/base';
import { say } from '@reknit/base/codes';
import type { Incident } from '@reknit/model';
import { describeAge, sayExit } from '@reknit/model';
import type { Problem, SubjectReport } from './evidence.js';

const CRASHES_MIN = 5;
const WITHIN_MS: Millis = 10 * 60_000;
/** The series is over once a process has run for three of its intervals, and at least this long. */
const STABLE_MS_MIN: Millis = 60_000;
const STABLE_INTERVALS = 3;

interface Crashes extends Pick<SubjectReport, 'rootCause' | 'facts' | 'keepsCrashing'> {
  readonly reason: Problem;
  readonly onset: number;
}

/** @param own the incidents of one subject, oldest first */
export function recurringCrashes(
  own: readonly Incident[],
  { now, readySince }: Readonly<Record<'now' | 'readySince', number>>,
): Crashes | undefined {
  if (now - readySince > WITHIN_MS) return undefined;
  const crashes = own.slice(own.findLastIndex(involvesPerson) + 1).filter((each) => weightOf(each) > 0);
  const last = crashes.at(-1);
  if (last === undefined) return undefined;
  const series = crashes.filter(({ moments }) => Math.abs(last.moments.onset - moments.onset) <= WITHIN_MS);
  if (series.reduce((sum, each) => sum + weightOf(each), 0) < CRASHES_MIN) return undefined;
  const spanMs = last.moments.onset - series[0]!.moments.onset;
  if (Math.abs(now - last.moments.onset) > Math.max(STABLE_MS_MIN, (STABLE_INTERVALS * spanMs) / (series.length - 1)))
    return undefined;
  const problem = say(last.hidesCrash ? 'instance.crashes-after-error' : 'instance.keeps-crashing', {
    count: series.length,
    span: describeAge(spanMs),
    exit: sayExit(last.patient.exit),
  });
  return {
    reason: { ...problem, next: `reknit incident ${last.id}` },
    onset: series[0]!.moments.onset,
    keepsCrashing: true,
    rootCause: series.findLast(({ rootCause }) => rootCause)?.rootCause,
    facts: series.findLast(({ facts }) => facts)?.facts,
  };
}

/** A deploy or a restart by hand may have removed the cause, and an escalation has had its page. The count begins anew. */
const involvesPerson = ({ request, history }: Incident): boolean =>
  request !== undefined || history.some(({ phase }) => phase === 'escalated');

/** A worker may exit with code 0 by design. A plain SIGKILL is often an operator's test, so it takes twice as many. */
export function weightOf({ patient: { exit }, hidesCrash }: Incident): number {
  if (exit === undefined || (exit.code === 0 && !hidesCrash)) return 0;
  return exit.signal === 'SIGKILL' && exit.oomKilled !== true ? 0.5 : 1;
}
