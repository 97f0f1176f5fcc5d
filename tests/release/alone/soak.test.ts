// Short soaks: the long ones are `npm run soak -- members` and `npm run soak -- stalls`.
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { useBenchForEach } from '../../support/reknit-command.js';

const bench = useBenchForEach();

const RUNNER = fileURLToPath(new URL('../../../scripts/runner.mjs', import.meta.url));

test('a node killed, one stalled, one cut off, one stopped, then all killed, under checked load: all healed, nothing lost, stale or applied twice', async () => {
  const ended = await bench.startScript(RUNNER, 'soak', 'members', '--rounds', '5').ended();
  expect(ended, ended.output + ended.errors).toMatchObject({ code: 0 });
  expect(ended.output).toMatch(/5\/5 {2}kill -9 n1, n2, n3/);
});

test('writes to a busy member that stands still for 4 s are applied once, though their client repeats what it takes for undone', async () => {
  const ended = await bench.startScript(RUNNER, 'soak', 'stalls', '--rounds', '1').ended();
  expect(ended, ended.output + ended.errors).toMatchObject({ code: 0 });
});
