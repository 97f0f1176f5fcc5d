// Turns the notices of regressions into harm to clients. The changed component explains its callers, so that they share one page.
import { joined, type Said, say } from '@reknit/base/codes';
import type { BaseFact, SubjectNotice } from '@reknit/model';
import { conditionId, type HealthCondition } from './condition.js';

/** Returns all that a component calls, directly or not, the nearest first. */
export function calleesOf(caller: string, conditions: readonly HealthCondition[]): readonly string[] {
  const names = new Set([caller]);
  for (const name of names)
    for (const callee of conditions.flatMap((each) => (each.name === name && each.calls) || [])) names.add(callee);
  return [...names].slice(1);
}

/** Marks the changes among its facts, so that they agree with its own regression, or with that of a caller. */
export function withBlamedChanges(condition: HealthCondition, all: readonly HealthCondition[]): HealthCondition {
  if (condition.facts === undefined) return condition;
  const blamed = all.flatMap(({ name, notices = [] }) =>
    notices.flatMap(({ change }) => (change && [name, change.component].includes(condition.name) ? change : [])),
  );
  const isBlamed = ({ values }: BaseFact): boolean =>
    blamed.some(
      ({ revision, component }) =>
        values?.revision === revision && [values?.component, values?.components].flat().includes(component),
    );
  const marked = (fact: BaseFact): BaseFact => (fact.kind === 'change' ? { ...fact, isBlamed: isBlamed(fact) } : fact);
  return blamed.length === 0 ? condition : { ...condition, facts: condition.facts.map(marked) };
}

/** A program that calls a failing one is worse for that reason, whatever has changed. */
function regressionOf({ notices = [], calls = [] }: HealthCondition, all: readonly HealthCondition[]): SubjectNotice | undefined {
  const notice = notices.find(({ kind, isWeak }) => kind === 'regression' && !isWeak);
  const isFailing = (each: HealthCondition): boolean => calls.includes(each.name) && (each.outage ?? each.refusesWrites) === true;
  return notice === undefined || all.some(isFailing) ? undefined : notice;
}

const summaryOf = ({ summary, code, values }: SubjectNotice): Said => ({ text: summary, code, values });
const nextStepOf = ({ nextStep, coded }: SubjectNotice): Said => ({ text: nextStep, ...coded?.nextStep });

export function ofChange(
  condition: HealthCondition,
  all: readonly HealthCondition[],
): (Pick<HealthCondition, 'next' | 'nextOn' | 'causedBy'> & { readonly reason: Said }) | undefined {
  const { name } = condition;
  const own = regressionOf(condition, all);
  if (own !== undefined) {
    const cause = causeOf(name, own, all);
    const causedBy = cause === undefined ? {} : { causedBy: conditionId('component', cause) };
    return { reason: joined([summaryOf(own), nextStepOf(own)]), next: `reknit why ${name}`, ...causedBy };
  }
  const caller = all.find((each) => each.notices !== undefined && regressionOf(each, all)?.change?.component === name);
  const notice = caller && regressionOf(caller, all);
  if (caller === undefined || notice === undefined) return undefined;
  const reason = say('component.worse-caller', { caller: caller.name, finding: summaryOf(notice) });
  return { reason: joined([reason, nextStepOf(notice)]), next: `reknit why ${caller.name}` };
}

/** One revision may have changed a program together with what it calls. Of two that call each other, neither explains the other. */
function causeOf(name: string, { change }: SubjectNotice, all: readonly HealthCondition[]): string | undefined {
  if (change?.component !== name) return change?.component;
  return calleesOf(name, all).find((callee) => {
    const condition = all.find((each) => each.name === callee);
    const blamed = condition && regressionOf(condition, all)?.change;
    return blamed?.revision === change.revision && !calleesOf(callee, all).includes(name);
  });
}
