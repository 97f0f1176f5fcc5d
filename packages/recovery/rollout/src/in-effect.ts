// Computes the components that the driver is told while a rollout is under way. The engine starts whatever the driver knows, so
// the dependants of a job keep their previous declaration until the job's step has an outcome.
import type { Component, ComponentRules, Declaration } from './components.js';
import { isPlainJob } from './jobs/migrations.js';
import { awaitedSteps, type RolloutRecord } from './record.js';
import { pinnedComponent } from './releases.js';

/** A plain or scheduled job starts in its release, and not in whatever its link points to by then. */
export function componentsInEffect<Declared extends Declaration>(
  rules: ComponentRules,
  record: RolloutRecord<Declared>,
): readonly Declared['components'][number][] {
  const components = withHeldDependants(rules, record);
  const followsLink = (each: Component): boolean =>
    each.release !== undefined && (each.schedule !== undefined || isPlainJob(each, record.declaration.components));
  return components.some(followsLink)
    ? components.map((each) => (followsLink(each) ? pinnedComponent(each, undefined) : each))
    : components;
}

function withHeldDependants<Declared extends Declaration>(
  rules: ComponentRules,
  { declaration: { components }, previous, rollout, fleet }: RolloutRecord<Declared>,
): readonly Declared['components'][number][] {
  // `reknit up` runs the file that it is given, so it never runs a part of another.
  if (rollout?.phase !== 'applying' || rollout.onFailure !== 'restore' || previous === undefined) return components;
  const open = awaitedSteps(rollout).map(({ subject }) => subject);
  const whole = rollout.isOfFleet === true ? fleet : undefined;
  const all = whole?.declaration.components ?? components;
  // The engine waits for a new dependency only if that is on its own host.
  const isNew = ({ name }: Component): boolean => whole?.previous?.components.every((old) => old.name !== name) === true;
  const isAwaited = (each: Component): boolean =>
    (each.policy.oneShot === true || isNew(each)) && rules.subjectsOf(each).some((subject) => open.includes(subject));
  // Iterating over a set also visits what is added meanwhile, which finds the indirect dependants.
  const awaited = new Set(all.filter(isAwaited).map(({ name }) => name));
  const held = new Set<string>();
  for (const need of awaited)
    for (const { name } of all.filter(({ policy }) => policy.dependsOn.includes(need))) {
      awaited.add(name);
      held.add(name);
    }
  return components.flatMap((next) => {
    if (!held.has(next.name)) return [next];
    const old = previous.components.find(({ name }) => name === next.name);
    // An instance that was removed to make room must not come back.
    return old === undefined ? [] : [{ ...pinnedComponent(old, next), instances: Math.min(old.instances, next.instances) }];
  });
}

/** `reknit up` puts its whole file in effect before the rollout is planned. Returns the instances that it gives another program. */
export function changedByStart(rules: ComponentRules, { declaration, previous, rollout }: RolloutRecord): readonly string[] {
  if (rollout?.phase !== 'applying' || rollout.steps !== undefined) return [];
  const isChanged = (next: Component): boolean =>
    previous?.components.some(
      (old) => old.name === next.name && rules.changedFields(old, next).some(({ cost }) => cost === 'restart'),
    ) === true;
  return declaration.components.filter(isChanged).flatMap((each) => rules.subjectsOf(each));
}
