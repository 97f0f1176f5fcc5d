// The flags take effect in a process that is already running, in both directions.
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

const PROGRAM = `
import { setTimeout as sleep } from 'node:timers/promises';
import { getHeapSpaceStatistics } from 'node:v8';
import { saveMemory } from '${new URL('../../../dist/node/save-memory.js', import.meta.url)}';
function work() {
  const kept = [];
  for (let at = 0; at < 500_000; at++) kept.push({ at });
  const { space_size } = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
  console.log(space_size > 4 * 1024 ** 2 ? 'LARGE' : 'SMALL');
}
saveMemory({ share: 0.3, overMs: 10 });
work();
await sleep(20);
work();`;

test.runIf(Number.parseInt(process.versions.node, 10) <= 26)(
  'a process has a small heap and no compiler until it is busy',
  () => {
    const flags = ['--trace-opt', '--no-concurrent-recompilation', '--input-type=module'];
    const { stdout, stderr } = spawnSync(process.execPath, [...flags, '--eval', PROGRAM], { encoding: 'utf8' });
    expect([stdout, stderr]).toEqual([expect.stringMatching(/^SMALL\n.*TURBOFAN.*LARGE/s), '']);
  },
);
