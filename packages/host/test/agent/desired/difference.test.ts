import type { ProcessComponent } from '@reknit/kinds';
import type { InstanceDrift } from '@reknit/rollout';
import { difference, findPortConflict, planSteps } from '@reknit/rollout';
import { describe, expect, it } from 'vitest';
import { defaultComponent } from '../../../../drivers/programs/test/support/driver-bench.js';
import { COMPONENT_RULES } from '../../../src/agent/desired/rollout.js';

const component = (
  name: string,
  changed: Partial<ProcessComponent> = {},
  dependsOn: readonly string[] = [],
): ProcessComponent => ({
  ...defaultComponent('/srv'),
  name,
  instances: 2,
  command: ['server'],
  policy: { mode: 'active', dependsOn, maxConcurrent: 1, group: name },
  ...changed,
});

const instance = (subject: string, changed: Partial<InstanceDrift> = {}): InstanceDrift => ({
  subject,
  component: subject.slice(0, -2),
  presence: 'kept',
  outdatedFields: [],
  outdatedFiles: [],
  outdatedEnvFiles: [],
  port: undefined,
  nextPort: undefined,
  isRolledBack: false,
  ...changed,
});

type Components = readonly ProcessComponent[];

const changesOf = (before: Components, after: Components, drift: readonly InstanceDrift[]) =>
  difference(COMPONENT_RULES, { components: before, pages: [] }, { components: after, pages: [] }, drift);

function plan(
  before: Components,
  after: Components,
  drift: readonly InstanceDrift[],
  unwell: readonly string[] = [],
): readonly string[] {
  const steps = planSteps(COMPONENT_RULES, {
    before,
    after,
    drift,
    changes: changesOf(before, after, drift),
    unwell: new Set(unwell),
  });
  return steps.map(({ action, subject }) => `${action} ${subject}`);
}

const web = component('web');
const both = [instance('web-1'), instance('web-2')];
const outdated = { outdatedFields: ['command'] };
const PROBE = {
  probe: { kind: 'tcp', name: 'port', address: '127.0.0.1:1' },
  everyMs: 1000,
  timeoutMs: 500,
  failures: 3,
} as const;

describe('the difference', () => {
  it('is empty for the same declaration, whatever the order of its keys', () => {
    expect(
      changesOf([component('web', { env: { A: '1', B: '2' } })], [component('web', { env: { B: '2', A: '1' } })], both),
    ).toEqual([]);
  });

  it('names added and removed components with their instances', () => {
    const drift = [instance('api-1', { presence: 'added' }), instance('web-1', { presence: 'surplus' })];
    expect(changesOf([web], [component('api')], drift)).toEqual([
      { kind: 'added', component: 'api', subjects: ['api-1'], causes: [] },
      { kind: 'removed', component: 'web', subjects: ['web-1'], causes: [] },
    ]);
  });

  it('does not report the ports that come with more instances', () => {
    const [before, after] = [component('web', { ports: [1, 2] }), component('web', { instances: 3, ports: [1, 2, 3] })];
    expect(changesOf([before], [after], [...both, instance('web-3', { presence: 'added' })])).toEqual([
      { kind: 'scaled', component: 'web', subjects: ['web-3'], causes: [], instances: { from: 2, to: 3 } },
    ]);
  });

  it('refreshes a policy in place', () => {
    expect(changesOf([web], [component('web', { policy: { ...web.policy, mode: 'passive' } })], both)).toEqual([
      { kind: 'refreshed', component: 'web', subjects: ['web-1', 'web-2'], causes: ['recover'] },
    ]);
  });

  it('restarts only the instances that are outdated, also when the declaration is the same', () => {
    expect(changesOf([web], [web], [instance('web-1'), instance('web-2', outdated)])).toEqual([
      { kind: 'restarted', component: 'web', subjects: ['web-2'], causes: ['command'] },
    ]);
  });

  it('reloads for changed files only where a reload is declared and nothing else needs a restart', () => {
    const files = { outdatedFiles: ['/srv/a.conf'] };
    const drift = [instance('web-1', files), instance('web-2', { ...files, ...outdated })];
    const reloadable = { ...web, reload: { signal: 'SIGHUP' } } as const;
    expect(plan([reloadable], [reloadable], drift)).toEqual(['restart web-2', 'reload web-1']);
    expect(plan([web], [web], drift)).toEqual(['restart web-1', 'restart web-2']);
    expect(plan([reloadable], [reloadable], [instance('web-1', { outdatedEnvFiles: ['/srv/env'] })])).toEqual(['restart web-1']);
  });

  it('takes up a declaration that the instances run already, as after a roll-back by the engine', () => {
    expect(changesOf([component('web', { command: ['broken'] })], [web], both)).toMatchObject([
      { kind: 'refreshed', causes: ['command'] },
    ]);
    expect(changesOf([component('web', { instances: 1 })], [web], both)).toMatchObject([
      { kind: 'refreshed', causes: ['instances'] },
    ]);
  });

  it('takes up a digest that has changed alone', () => {
    const [before, after] = ['a', 'b'].map((digest) => component('web', { policy: { ...web.policy, digest } }));
    expect(changesOf([before!], [after!], both)).toMatchObject([{ kind: 'refreshed', causes: ['digest'] }]);
  });

  it('says that pages have changed, and not where they go', () => {
    const changes = difference(
      COMPONENT_RULES,
      { components: [web], pages: [] },
      { components: [web], pages: [{ webhook: 'https://secret' }] },
      both,
    );
    expect(changes).toEqual([{ kind: 'refreshed', subjects: [], causes: ['pages'] }]);
  });
});

describe('the steps', () => {
  it('take dependencies first, new instances before restarts, and removals last with dependants first', () => {
    const before = [component('cache'), component('old', {}, ['cache']), web];
    const after = [component('web', { instances: 2 }, ['db']), component('db')];
    const drift = [
      instance('web-1', outdated),
      instance('web-2', { presence: 'added' }),
      instance('db-1', { presence: 'added' }),
      instance('cache-1', { presence: 'surplus' }),
      instance('old-1', { presence: 'surplus' }),
    ];
    expect(plan(before, after, drift)).toEqual(['start db-1', 'start web-2', 'restart web-1', 'remove old-1', 'remove cache-1']);
  });

  it('restart an instance that does not serve before one that does', () => {
    const drift = [instance('web-1', outdated), instance('web-2', outdated)];
    expect(plan([web], [web], drift, ['web-2'])).toEqual(['restart web-2', 'restart web-1']);
  });

  it('try new probes on the instances that were well', () => {
    expect(plan([web], [component('web', { detect: [{ kind: 'probe', ...PROBE }] })], both, ['web-1'])).toEqual(['probe web-2']);
  });

  it('remove first what holds a port that is needed', () => {
    const drift = [instance('www-1', { presence: 'added', nextPort: 80 }), instance('web-1', { presence: 'surplus', port: 80 })];
    expect(plan([web], [component('www')], drift)).toEqual(['make-room web-1', 'start www-1']);
    expect(findPortConflict(drift)).toBeUndefined();
  });

  it('cannot pass a port between instances that stay', () => {
    const drift = [instance('web-1', { port: 1, nextPort: 2 }), instance('web-2', { port: 2, nextPort: 3 })];
    expect(findPortConflict(drift)).toBe('port 2 would pass from web-2 to web-1');
  });
});

it('restarts the primary of a database last', () => {
  const drift = [instance('web-1', outdated), instance('web-2', outdated)];
  const situation = { before: [web], after: [web], drift, changes: changesOf([web], [web], drift), unwell: new Set<string>() };
  const steps = planSteps(COMPONENT_RULES, { ...situation, primaries: new Set(['web-1']) });
  expect(steps.map(({ subject }) => subject)).toEqual(['web-2', 'web-1']);
});
