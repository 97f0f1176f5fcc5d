// What `reknit why` answers if the agent is slow.
import { expect, test, vi } from 'vitest';
import { scratchDirectory } from '../../../tests/support/scratch.js';
import { queryAgent } from '../src/cluster/agent/query-agent.js';
import { explain } from '../src/cluster/status/explain.js';
import { readIncidents } from '../src/cluster/status/incident-source.js';

vi.mock('../src/cluster/agent/query-agent.js', { spy: true });
vi.mock('../src/cluster/status/incident-source.js', { spy: true });

function explainWith(second: object) {
  vi.mocked(queryAgent).mockResolvedValueOnce({ silentPid: 7 }).mockResolvedValueOnce(second);
  vi.mocked(readIncidents).mockResolvedValueOnce({ source: 'agent', total: 0, incidents: [] });
  return explain({ dataDir: scratchDirectory(), endpoints: [] }, undefined);
}

test('an agent that answers late is asked again', async () => {
  expect(await explainWith({ answer: { now: ['all quiet'] } })).toMatchObject({ source: 'agent', now: ['all quiet'] });
});

test('an agent that stays silent is neither called absent nor the source of the answer', async () => {
  const now = [expect.stringContaining('The agent (pid 7) does not answer')];
  expect(await explainWith({ silentPid: 7 })).toMatchObject({ source: 'journal', now });
});
