// The first line of `reknit status` and of the dashboard. It claims no more than the conditions show.
import type { SubjectNotice } from '@reknit/model';
import { describeState, type Health, type HealthCondition, problemsAmong } from './condition.js';

const logsErrors = ({ code }: HealthCondition): boolean => code === 'component.logs-errors';

export function summarizeHealth(health: Health, conditions: readonly HealthCondition[]): string {
  const hasMembers = conditions.some(({ kind }) => kind === 'member');
  if (health === 'unreachable') return hasMembers ? 'neither a member nor an agent answers' : 'no agent answers';
  const [first] = problemsAmong(conditions);
  if (first !== undefined) return describeState(first);
  const logging = conditions.filter(logsErrors).map(({ name }) => name);
  if (logging.length > 0)
    return `everything runs, but ${logging.join(', ')} ${logging.length === 1 ? 'keeps' : 'keep'} logging new errors`;
  const counts = ['component.serving', 'component.unprobed'].flatMap((wanted) => {
    const alike = conditions.filter(({ code }) => code === wanted);
    return alike.length === 0 ? [] : `${alike.length} ${alike[0]?.reason}`;
  });
  if (counts.length > 0) return `no failure was found; ${counts.join('; ')}`;
  if (conditions.every(({ kind }) => kind === 'host')) return 'no program or service is known here yet';
  return hasMembers ? 'every member answers and follows one leader' : 'every instance is running, and every condition is ok';
}

/** Leaves out the weak notices, unless the judge has counted them, and a regression, which its condition tells. */
export const noticesToShow = (conditions: readonly HealthCondition[]): readonly SubjectNotice[] =>
  conditions.flatMap((condition) =>
    (condition.notices ?? []).filter(
      ({ kind, isWeak }) => kind !== 'regression' && (!isWeak || (kind === 'error-surge' && logsErrors(condition))),
    ),
  );
