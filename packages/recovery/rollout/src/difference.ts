// Computes, without side effects, the changes that lead from what runs to a declaration. `ComponentRules` says which field
// costs a restart.
//
// Restarts follow from what each instance really runs, not from the last declaration. So the same file can be
// applied again to finish a change that was left half done.
import type { Component, ComponentRules, Declaration, InstanceDrift } from './components.js';
import type { Change } from './record.js';

/** @param drift how each instance differs from `after` */
export function difference(
  rules: ComponentRules,
  before: Declaration,
  after: Declaration,
  drift: readonly InstanceDrift[],
): readonly Change[] {
  const withoutInstances = before.components.filter(({ instances }) => instances === 0).map(({ name }) => name);
  const names = new Set([
    ...after.components.map(({ name }) => name),
    ...drift.map(({ component }) => component),
    ...withoutInstances,
  ]);
  const changes = [...names].flatMap((name) => {
    const [old, next] = [before, after].map(({ components }) => components.find((each) => each.name === name));
    const instances = drift.filter(({ component }) => component === name);
    return changesOf(rules, old, next, instances).map((change) => ({ ...change, component: name }));
  });
  const samePages = JSON.stringify(before.pages) === JSON.stringify(after.pages);
  const ofPages: readonly Change[] = samePages ? [] : [{ kind: 'refreshed', subjects: [], causes: ['pages'] }];
  return [...changes, ...ofPages, ...changeOf('backup', before, after), ...changeOf('watch', before, after)];
}

export const isSame = (rules: ComponentRules, one: Declaration, other: Declaration): boolean =>
  one.shares?.length === other.shares?.length &&
  (one.shares ?? []).every((share) => other.shares?.some((each) => each.host === share.host && isSame(rules, share, each))) &&
  JSON.stringify([one.pages, one.backup, one.watch]) === JSON.stringify([other.pages, other.backup, other.watch]) &&
  one.components.length === other.components.length &&
  one.components.every((component) =>
    other.components.some(
      (each) =>
        each.name === component.name &&
        each.instances === component.instances &&
        rules.changedFields(each, component).length === 0,
    ),
  );

function changeOf(section: 'backup' | 'watch', before: Declaration, after: Declaration): readonly Change[] {
  const [old, next] = [before[section], after[section]];
  if (JSON.stringify(old) === JSON.stringify(next)) return [];
  return [{ kind: old === undefined ? 'added' : next === undefined ? 'removed' : 'refreshed', subjects: [], causes: [section] }];
}

function changesOf(
  rules: ComponentRules,
  old: Component | undefined,
  next: Component | undefined,
  instances: readonly InstanceDrift[],
): readonly Change[] {
  if (next === undefined) return [{ kind: 'removed', subjects: instances.map(({ subject }) => subject), causes: [] }];
  if (old === undefined && next.schedule !== undefined) return [{ kind: 'added', subjects: [], causes: [] }];
  const kept = instances.filter(({ presence }) => presence === 'kept');
  const isFromOrToZero = old?.instances === 0 || next.instances === 0;
  if (instances.every(({ presence }) => presence === 'added') && !isFromOrToZero) return change('added', instances, []);
  const hasNewFiles = ({ outdatedFiles }: InstanceDrift): boolean => outdatedFiles.length > 0;
  const hasNewFields = ({ outdatedFields }: InstanceDrift): boolean => outdatedFields.length > 0;
  const restarted = kept.filter(
    (each) =>
      (hasNewFields(each) && each.update !== 'reload') ||
      each.outdatedEnvFiles.length > 0 ||
      (hasNewFiles(each) && next.reload === undefined),
  );
  const reloaded = kept.filter((each) => (hasNewFields(each) || hasNewFiles(each)) && !restarted.includes(each));
  const from = instances.filter(({ presence }) => presence !== 'added').length;
  const scaled = instances.filter(({ presence }) => presence !== 'kept');
  const restartCauses = causesOf(restarted);
  const updateCauses = [...restartCauses, ...reloaded.flatMap(({ outdatedFields }) => outdatedFields)];
  const refreshCauses = refreshedFields(rules, old, next, { updateCauses, isScaled: scaled.length > 0 });
  const inPlace = kept.filter((each) => !restarted.includes(each)).map(({ subject }) => subject);
  return [
    ...change('scaled', scaled, []).map((each) => ({ ...each, instances: { from, to: next.instances } })),
    ...change('restarted', restarted, restartCauses),
    ...change('reloaded', reloaded, causesOf(reloaded)),
    ...(refreshCauses.length === 0 ? [] : [{ kind: 'refreshed', subjects: inPlace, causes: refreshCauses } as const]),
  ];
}

/**
 * Lists the changed fields that are not reported as a restart, a reload or a scaling. If there is none, every change must show
 * here or it is lost.
 */
function refreshedFields(
  rules: ComponentRules,
  old: Component | undefined,
  next: Component,
  reported: Reported,
): readonly string[] {
  const { updateCauses, isScaled } = reported;
  const fields = (old === undefined ? [] : rules.changedFields(old, next))
    .filter(({ cost }) => cost === 'refresh' || updateCauses.length === 0)
    .map(({ name }) => name)
    // More instances come with more ports, and a port that changes is named with its restart.
    .filter((name) => name !== 'ports' || !(isScaled || updateCauses.includes(name)));
  if (fields.length > 0 || isScaled || updateCauses.length > 0) return fields;
  if (old?.instances !== next.instances) return ['instances'];
  // Another spelling of the same value has another digest, and the other hosts of a fleet compare that.
  return old.policy.digest === next.policy.digest ? [] : ['digest'];
}

interface Reported {
  readonly updateCauses: readonly string[];
  readonly isScaled: boolean;
}

const change = (kind: Change['kind'], instances: readonly InstanceDrift[], causes: readonly string[]): readonly Change[] =>
  instances.length === 0 ? [] : [{ kind, subjects: instances.map(({ subject }) => subject), causes }];

const causesOf = (instances: readonly InstanceDrift[]): readonly string[] => [
  ...new Set(instances.flatMap((each) => [...each.outdatedFields, ...each.outdatedEnvFiles, ...each.outdatedFiles])),
];
