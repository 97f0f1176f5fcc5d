// The warning of a rollout about its callers, from the conditions of an engine in virtual time.
import { expect, test } from 'vitest';
import { observedSite } from '../../recovery/engine/test/support/examined-programs.js';
import { warningsOfCallers } from '../src/cluster/deploy/failing-callers.js';

test('only a caller that was well before, and still fails, is warned of', async () => {
  const { agent, fail, ill, pass } = await observedSite({ callees: { n1: 'n2', n2: 'n3' } });
  const conditionsAfter = (seconds: number) => pass(seconds).then(() => agent.engine.conditions());
  const well = await conditionsAfter(10);
  fail('n1');
  const failing = await conditionsAfter(5);
  ill.clear();
  const recovering = await conditionsAfter(0.1);
  const warnings = (component: string, before: typeof well, after: typeof well, causes = ['cwd']) =>
    warningsOfCallers({ changes: [{ kind: 'restarted', component, causes }] } as never, { before, after });
  expect(warnings('n3', well, failing)).toEqual([expect.stringMatching(/n1 depends on n3.*reknit why n1.*reknit rollback$/)]);
  expect(warnings('n3', well, failing, ['/a.env'])[0]).toMatch(/restore \/a.env and run {2}reknit apply$/);
  expect(warnings('n3', well, failing, ['cwd', '/a.env'])[0]).toMatch(/restore \/a.env and run {2}reknit rollback$/);
  expect(warnings('n3', failing, failing)).toEqual([]);
  expect(warnings('n3', well, recovering)).toEqual([]);
  expect(warnings('unrelated', well, failing)).toEqual([]);
});
