import { expect, test } from 'vitest';
import type { Component, ComponentRules, InstanceDrift } from '../src/components.js';
import type { RolloutView } from '../src/contract.js';
import { componentsInEffect } from '../src/in-effect.js';
import { isMigration } from '../src/jobs/migrations.js';
import { admitRestart } from '../src/plan.js';
import { newlyUndrained, type Rollout, type RolloutRecord } from '../src/record.js';

const rules: ComponentRules = { changedFields: () => [], subjectsOf: ({ name }) => [`${name}-1`], isProgramField: () => true };

const component = (name: string, policy: object = {}): Component =>
  ({ name, instances: 1, cwd: '/current', release: '/releases/1', policy: { dependsOn: [], ...policy } }) as unknown as Component;

const recordOf = (...components: Component[]): RolloutRecord => ({ declaration: { components, pages: [] }, revision: 0 });

test.each([
  ['nothing depends on it', {}, [], false],
  ['a component depends on it', {}, ['job'], true],
  ['it runs once for the fleet', { oncePerFleet: true }, [], true],
  ['its fleet has not marked it', { digest: 'd' }, [], true],
  ['its fleet has marked it', { digest: 'd', hasNoDependants: true }, [], false],
])('whether a job is a migration if %s', (_, policy, dependsOn, expected) => {
  const job = component('job', { oneShot: true, ...policy });
  expect(isMigration(job, [job, component('web', { dependsOn })])).toBe(expected);
});

test('only a plain or a scheduled job starts in its release and not behind its link', () => {
  const jobs = ['nightly', 'migrate'].map((name) => component(name, { oneShot: true }));
  const record = recordOf({ ...component('hourly'), schedule: {} }, ...jobs, component('web', { dependsOn: ['migrate'] }));
  expect(componentsInEffect(rules, record).map(({ cwd }) => cwd)).toEqual(['/releases/1', '/releases/1', '/current', '/current']);
});

test('the restart of a service that would read an edited file is no order, but the run of a job is', () => {
  const record = recordOf(component('web'), component('nightly', { oneShot: true }));
  const orderFor = (name: string, outdatedEnvFiles: readonly string[]): unknown => {
    const drift = { subject: `${name}-1`, component: name, outdatedFiles: [], outdatedEnvFiles } as unknown as InstanceDrift;
    const status = () => ({ subjects: [], pauses: [], modes: [] });
    const view = { rules, status, instances: () => ({ drift: () => [drift] }) } as unknown as RolloutView;
    const answer = admitRestart(view, { record, hasEnded: false, isBusy: false }, { component: name, by: 'ada', isOrder: true });
    return 'refusal' in answer ? answer : answer.rollout?.restartOf;
  };
  expect([orderFor('web', []), orderFor('web', ['/env']), orderFor('nightly', ['/env'])]).toEqual(['web', undefined, 'nightly']);
});

test('a finished restart undrains its instance once, and a failed one does not', () => {
  const at = (...outcomes: readonly ('done' | 'failed' | undefined)[]): Rollout => ({
    ...{ revision: 1, by: 'ada', phase: 'applying', onFailure: 'stop', changes: [] },
    steps: outcomes.map((outcome, n) => ({ action: 'restart', subject: `web-${n + 1}`, ...(outcome && { outcome }) })),
  });
  expect(newlyUndrained(at(undefined, undefined), at('done', undefined))).toEqual(['web-1']);
  expect(newlyUndrained(at('done', undefined), at('done', 'failed'))).toEqual([]);
});
