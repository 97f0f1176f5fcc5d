import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { findObstacle } from '../../src/agent/desired/obstacles.js';
import { parseReknitFile } from '../../src/components.js';

function declarationIn(cwd: string) {
  const text = JSON.stringify({ components: { web: { driver: 'process', command: 'server', cwd } } });
  return { components: parseReknitFile(text, '/').file.components, pages: [] };
}

test('a host without an instance refuses a release that it lacks, but not a change of something else', async () => {
  const machine = { present: declarationIn('/r1'), driver: { whyNotStartable: (_: string, { cwd }) => `${cwd} is missing` } };
  const preview = { changes: [{ kind: 'refreshed', component: 'web', subjects: [], causes: [] }], newPorts: [] };
  expect(await findObstacle(declarationIn('/r2'), preview, machine)).toBe('cannot run web: /r2 is missing');
  expect(await findObstacle(declarationIn('/r1'), preview, machine)).toBeUndefined();
});

test('a new port that is taken at any address is refused with the name of its holder', async () => {
  const server = createServer().listen(0, '127.0.0.2');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const machine = { present: { components: [], pages: [] }, driver: { whyNotStartable: () => undefined } };
  const preview = {
    changes: [{ kind: 'added', component: 'web' }],
    newPorts: [{ subject: 'web-1', port: server.address().port }],
  };
  expect(await findObstacle(declarationIn('/'), preview, machine)).toMatch(new RegExp(`in use by .* \\(pid ${process.pid}\\)`));
});

test("each host needs the key of a database's new backup", async () => {
  const present = declarationIn('/');
  const next = { ...present, components: [{ ...present.components[0], backup: { keyFile: '/no/key' } }] };
  expect(await findObstacle(next, { changes: [], newPorts: [] }, { present })).toBe('the backup needs /no/key; copy it there');
});
