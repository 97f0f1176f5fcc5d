// A new version may pass its own probes and still be much worse, or break the programs that call it. The rollout succeeds then, with a warning.
import { means } from '@reknit/base/codes';
import { calleesOf, type HealthCondition } from '@reknit/health';
import type { Rollout } from '@reknit/host/agent';
import { filesChangedBy } from '@reknit/rollout';

type Conditions = readonly HealthCondition[];

/** A caller that has failed only during the restart is degraded until its recovery is verified, but no instance of it is down. */
function fails({ outage, expected, reason, code, values, notices = [] }: HealthCondition): boolean {
  if (notices.some(({ kind, isWeak }) => kind === 'error-surge' && !isWeak)) return true;
  return !expected && (outage === true || means({ text: reason, code, values }, 'instance.down'));
}

/** A rollback restores no file, runs no earlier job, and finds nothing to undo in a restart. */
function wayBack({ changes, steps = [], isOfFleet }: Rollout, callee: string, conditions: Conditions): string {
  const flag = isOfFleet ? ' --fleet' : '';
  const own = changes.filter(({ component }) => component === callee);
  const files = filesChangedBy(own);
  const isJob = conditions.some(
    ({ name, reason, code, values }) => name === callee && means({ text: reason, code, values }, 'component.finished'),
  );
  const hasOnlyFiles = own.every(({ causes }) => causes.length > 0 && causes.every((cause) => files.includes(cause)));
  const isUndone = !isJob && !hasOnlyFiles && steps.every(({ replaces }) => replaces === undefined);
  if (files.length > 0) return ` , or restore ${files.join(', ')} and run  reknit ${isUndone ? 'rollback' : 'apply'}${flag}`;
  return isUndone ? ` , or undo the change with  reknit rollback${flag}` : '';
}

/** One warning for each component that is worse than before the change, although it passes its probes. */
export const warningsOfRegressions = ({ revision }: Rollout, after: Conditions): readonly string[] =>
  after.flatMap(({ name, notices = [] }) => {
    const notice = notices.find(({ change }) => change?.revision === revision);
    return notice === undefined ? [] : `warning: ${name}: ${notice.summary}; see  reknit why ${name}`;
  });

export function warningsOfCallers(
  rollout: Rollout,
  { before, after }: { readonly before: Conditions; readonly after: Conditions },
): readonly string[] {
  const changed = rollout.changes.flatMap(({ kind, component }) => (kind === 'refreshed' ? [] : (component ?? [])));
  return after
    .filter((now) => now.kind === 'component' && fails(now) && before.some((then) => then.id === now.id && !fails(then)))
    .filter((now) => warningsOfRegressions(rollout, [now]).length === 0)
    .flatMap(({ name }) => {
      const callee = calleesOf(name, [...before, ...after]).find((each) => changed.includes(each));
      if (callee === undefined) return [];
      return `warning: ${name} depends on ${callee}, and has begun to fail during this rollout; see  reknit why ${name}${wayBack(rollout, callee, after)}`;
    });
}
