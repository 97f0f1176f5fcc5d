import { expect, test } from 'vitest';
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
