// `reknit restart` keeps a member running whose next process could not use its certificate file.
import { join } from 'node:path';
import type { AgentStatus } from '@reknit/host/agent';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { soundAndServerOnly } from '../../../../tests/support/server-only-certificate.js';
import { LAYOUT_DEFAULTS, planLayout } from '../../../operations/src/cluster/layout/layout.js';
import { healedIncident } from '../../../operations/test/support.js';
import { order } from '../../src/commands/order.js';
import { scriptedAgent } from '../scripted-agent.js';

let home: string;
beforeEach(() => {
  home = scratchDirectory();
  vi.spyOn(process.stdout, 'write').mockReturnValue(true);
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

type Certificate = 'sound' | 'serverOnly';
type State = AgentStatus['subjects'][number]['state'];

/** @returns the orders that reach the agent */
async function memberWith(certificate: Certificate, state: State): Promise<readonly string[]> {
  const tls = (await soundAndServerOnly(home))[certificate];
  const orders: string[] = [];
  await scriptedAgent(join(home, 'run'), {
    layout: planLayout({ ...LAYOUT_DEFAULTS, nodes: 1 }, 'cluster'),
    settings: { tls },
    status: { subjects: [{ subject: 'n1', endpoint: '', state, restarts: 0 }] },
    execute: async ({ kind }) => {
      orders.push(kind);
      return { incident: healedIncident() };
    },
  });
  return orders;
}

test('a running member is not restarted while its certificate lacks clientAuth', async () => {
  const orders = await memberWith('serverOnly', 'living');
  const message = expect.stringMatching(/^n1 is left running, because .* lacks the extended key usage clientAuth.*--force$/);
  await expect(order('restart', 'n1', { wait: false })).rejects.toMatchObject({ code: 'failed', message });
  expect(orders).toEqual([]);
});

test.each<[string, Certificate, State, boolean]>([
  ['a sound certificate', 'sound', 'living', false],
  ['--force', 'serverOnly', 'living', true],
  ['a member that is down anyway', 'serverOnly', 'halted', false],
])('the restart is ordered with %s', async (_, certificate, state, force) => {
  const orders = await memberWith(certificate, state);
  expect(await order('restart', 'n1', { wait: false, force })).toBe(0);
  expect(orders).toEqual(['restart']);
});
