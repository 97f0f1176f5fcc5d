// Whether a running agent was configured from the same declaration. Its configuration has the defaults filled in, and those of
// version 0.1 differ: a time-out of 500 ms, three failures in a row, and no limit for slow answers.
import { isDeepStrictEqual } from 'node:util';
import type { ProcessComponent } from '@reknit/kinds';

const TIMEOUT_MS = { old: 500, current: 5000 };

export function areSameComponents(configured: readonly ProcessComponent[], declared: readonly ProcessComponent[]): boolean {
  const mayBeOld = configured.every(({ detect }) => detect.every((spec) => !('slowMs' in spec)));
  // The target of a link counts only if both have recorded one.
  const hasRelease = (name: string): boolean =>
    [configured, declared].every((all) => all.some((each) => each.name === name && each.release !== undefined));
  const resolved = ({ release, ...each }: ProcessComponent): ProcessComponent =>
    release !== undefined && hasRelease(each.name) ? { ...each, cwd: release } : each;
  const comparable = (components: readonly ProcessComponent[]): unknown =>
    JSON.parse(JSON.stringify((mayBeOld ? components.map(withoutChangedDefaults) : components).map(withoutDerived)));
  return isDeepStrictEqual(comparable(byName(configured).map(resolved)), comparable(byName(declared).map(resolved)));
}

const byName = (components: readonly ProcessComponent[]): readonly ProcessComponent[] =>
  components.toSorted((a, b) => a.name.localeCompare(b.name));

/** These are derived from the other fields, and older versions did not write them. */
const withoutDerived = (component: Pick<ProcessComponent, 'policy'>): object => ({
  ...component,
  policy: { ...component.policy, digest: undefined, jobs: undefined, hasNoDependants: undefined },
});

const withoutChangedDefaults = (component: ProcessComponent): Pick<ProcessComponent, 'policy'> & Record<string, unknown> => ({
  ...component,
  detect: component.detect.map(asOldSpec),
  verify: { ...component.verify, probes: component.verify.probes.map(asOldSpec) },
});

const asOldSpec = (spec: object): object => ({
  ...spec,
  slowMs: undefined,
  window: undefined,
  ...('timeoutMs' in spec && spec.timeoutMs === TIMEOUT_MS.current ? { timeoutMs: TIMEOUT_MS.old } : {}),
});
