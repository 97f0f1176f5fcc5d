// A service that a program turns out not to need is not blamed, and a program is paged for while its dependency starts.

import type { RootCause } from '@reknit/model';
import { describe, expect, it } from 'vitest';
import { failing } from '../support/components.js';
import { SLOW, site } from '../support/examined-programs.js';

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
