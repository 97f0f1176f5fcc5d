import { createServer } from 'node:http';
import { createNodePlatform } from '@reknit/members';
import { expect, test } from 'vitest';
import { listenOnLoopback } from '../../../../tests/support/listen.js';
import { createWitnessProbe } from '../../src/agent/gossip/witness-probe.js';

test('a witness keeps its connection to a member, and still notices that nobody listens', async () => {
  let connections = 0;
  const server = createServer((_, response) => response.end('{}')).on('connection', () => connections++);
  const url = `http://127.0.0.1:${await listenOnLoopback(server)}/reknit/vitals`;
  const ask = createWitnessProbe(createNodePlatform());
  const probe = { kind: 'http', name: '', url, method: 'GET', headers: {}, expectStatus: [] } as const;
  for (const _ of [1, 2, 3]) expect(await ask(probe, 60_000)).toMatchObject({ outcome: 'good' });
  expect(connections).toBe(1);
  server.close().closeAllConnections();
  expect(await ask(probe, 60_000)).toMatchObject({ outcome: 'refused' });
});
