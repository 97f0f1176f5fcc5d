// A program is not restarted for the new code of its callee, and a service that it turns out not to need is not blamed.

import type { RootCause } from '@reknit/model';
import { describe, expect, it } from 'vitest';
import { failing } from '../support/components.js';
import { LEAK, SLOW, site } from '../support/examined-programs.js';

describe('a program whose callee passes its probe, but logs an error', () => {
  const BUG: RootCause = { ...LEAK, name: 'new-error', summary: 'a new error: TypeError', confidence: 'likely' };

  async function behindProxy(cause: RootCause, isDeployed = true) {
    const made = await site({ restartCures: false, callees: { n1: 'n2' } });
    await made.pass(30);
    const now = made.world.clock.wall();
    const changes = isDeployed ? [{ kind: 'deploy', what: ['cwd'], revision: 2, from: now - 1000, until: now }] : [];
    made.causes.set('n2', cause);
    made.more.set('n2', () => ({ outlook: { ...made.outlookOf('n2'), timeline: { now, changes } } }));
    made.fail('n1');
    return made;
  }

  it('is paged and left running for five minutes if the callee has just been deployed', async () => {
    const { pass, restarted, pages, agent } = await behindProxy(BUG);
    await pass(280);
    expect([restarted(), pages.length]).toEqual([[], 1]);
    expect(agent.engine.why('n1').now.join()).toContain('n2 has just been changed');
    await pass(40);
    expect(restarted()).toEqual(['n1']);
  });

  it('is restarted if it still fails once that error is gone', async () => {
    const { pass, restarted, causes } = await behindProxy(BUG);
    await pass(60);
    causes.clear();
    await pass(12);
    expect(restarted()).toEqual([]);
    await pass(20);
    expect(restarted()).toEqual(['n1']);
  });

  it('is restarted once its own settings have changed', async () => {
    const { pass, restarted, more } = await behindProxy(BUG);
    await pass(60);
    more.set('n1', () => ({ hasNewSettings: true }));
    await pass(12);
    expect(restarted()).toContain('n1');
  });

  it.each([
    ['was not changed', BUG, false],
    ['refuses it', { ...BUG, code: 'cause.refuses-callers' }, true],
    ['has reached a limit', { ...BUG, name: 'descriptors-exhausted' }, true],
  ] as const)('gets its trial if the callee %s', async (_, cause, isDeployed) => {
    const { pass, restarted } = await behindProxy(cause, isDeployed);
    await pass(15);
    expect(restarted()).toEqual(['n1']);
  });
});

it.each([true, false])('a cause in another service is withdrawn if it lasts beyond a restart that cures: %s', async (lasts) => {
  const { fail, pass, more, world } = await site({ examinationMs: 100 });
  const down: RootCause = { ...SLOW, name: 'dependency-down', blamed: { kind: 'address', name: '10.0.0.2:9091' } };
  more.set('n1', ({ isAfterRestart }) => (isAfterRestart ? { ...(lasts && { causeLasts: true }) } : { rootCause: down }));
  fail('n1');
  await pass(60);
  const [incident] = world.agent.engine.incidents().filter(({ subject }) => subject === 'n1');
  expect([incident.phase.kind, incident.rootCause]).toEqual(['resolved', lasts ? undefined : down]);
});

describe('a program that fails during the ordered start of its dependency', () => {
  async function behindStart() {
    const made = await site({ restartCures: false, policy: (subject) => ({ dependsOn: subject === 'n1' ? ['n2'] : [] }) });
    await made.pass(30);
    Object.assign(made.skills, { isReady: (subject: string) => subject !== 'n2' });
    void made.agent.engine.restart('n2', { by: 'Ada', force: false }).catch(() => {});
    const since = made.world.clock.wall();
    const signals = (subject: string) => (subject === 'n1' ? [{ ...failing(made.world.clock.wall()), since }] : []);
    Object.assign(made.skills, { signals });
    return made;
  }

  it('is paged after half a minute', async () => {
    const { pass, pages, conditionOf } = await behindStart();
    await pass(25);
    expect(pages).toEqual([]);
    await pass(12);
    expect(conditionOf('n2')).toMatchObject({ state: 'down', expected: true });
    expect(pages).toMatchObject([{ subject: 'component/n1', outage: true }]);
  });
});
