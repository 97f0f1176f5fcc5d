import { expect, test, vi } from 'vitest';
import { makeChange } from '../../src/cluster/deploy/apply.js';
import { restartOnAllHosts } from '../../src/dashboard/actions.js';

vi.mock('../../src/cluster/deploy/apply.js');

function restartThatEnds(outcome, behind = []) {
  const steps = [
    { action: 'restart', subject: 'web-1', replaces: '10.1', outcome: 'done' },
    { action: 'restart', subject: 'web-2', replaces: '11.1', outcome },
  ];
  vi.mocked(makeChange).mockResolvedValue({ rollout: { phase: 'applied', isOfFleet: true, steps }, behind });
  return restartOnAllHosts('web', { sources: { config: { dataDir: '/data' } }, by: 'operator' });
}

test("the dashboard calls a fleet's restart verified if it has reached every instance", async () => {
  expect(await restartThatEnds('done')).toEqual({ message: 'web is restarted and verified' });
});

test("the dashboard fails a fleet's restart that has skipped an instance, although every host is back", async () => {
  await expect(restartThatEnds('skipped')).rejects.toThrow('web-2 was not restarted');
});

test("the dashboard names the host that a fleet's restart has left out", async () => {
  await expect(restartThatEnds('skipped', [{ host: 'b', reason: 'it is down' }])).rejects.toThrow(
    'host b is left out: it is down',
  );
});
