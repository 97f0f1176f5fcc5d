// A new version may pass its own probes and still break the programs that call it. The rollout succeeds then, with a warning.
import { means } from '@reknit/base/codes';
import type { Rollout } from '@reknit/host/agent';
import type { HealthCondition } from '@reknit/recovery';

type Conditions = readonly HealthCondition[];

/** A caller that has failed only during the restart is degraded until its recovery is verified, but no instance of it is down. */
function fails({ outage, expected, reason, code, values, notices = [] }: HealthCondition): boolean {
  if (notices.some(({ kind, isWeak }) => kind === 'error-surge' && !isWeak)) return true;
  return !expected && (outage === true || means({ text: reason, code, values }, 'instance.down'));
}

/** Returns all that a component calls, directly or not, the nearest first. */
function calleesOf(caller: string, conditions: Conditions): readonly string[] {
  const names = new Set([caller]);
  for (const name of names)
    for (const callee of conditions.flatMap((each) => (each.name === name && each.calls) || [])) names.add(callee);
  return [...names].slice(1);
}

export function warningsOfCallers(
  { changes, steps = [], isOfFleet }: Rollout,
  { before, after }: { readonly before: Conditions; readonly after: Conditions },
): readonly string[] {
  const changed = changes.flatMap(({ kind, component }) => (kind === 'refreshed' ? [] : (component ?? [])));
  const isRestart = steps.some(({ replaces }) => replaces !== undefined);
  const undo = isRestart ? '' : ` , or undo the change with  reknit rollback${isOfFleet ? ' --fleet' : ''}`;
  return after
    .filter((now) => now.kind === 'component' && fails(now) && before.some((then) => then.id === now.id && !fails(then)))
    .flatMap(({ name }) => {
      const callee = calleesOf(name, [...before, ...after]).find((each) => changed.includes(each));
      if (callee === undefined) return [];
      return `warning: ${name} depends on ${callee}, and has begun to fail during this rollout; see  reknit why ${name}${undo}`;
    });
}
