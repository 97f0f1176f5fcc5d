import { parseReknitFile } from '@reknit/host/components';
import { createNodeRuntime } from '@reknit/runtime/node';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../tests/support/scratch.js';
import { prepareComponents } from '../src/cluster/start/prepare-components.js';

test('a start tells of a scheduled job whose program is missing, also if it leaves other failures to its summary', async () => {
  const dataDir = scratchDirectory();
  const text = 'components: { report: { command: ./report, schedule: "@daily" }, web: { command: ./serve } }';
  const { components } = parseReknitFile(text, dataDir).file;
  const told: string[] = [];
  await prepareComponents({
    dataDir,
    runtime: createNodeRuntime({ log: console }),
    components,
    runsMore: true,
    tell: (line) => told.push(line),
    tellObstacle() {},
  });
  expect(told).toEqual([expect.stringMatching(/^cannot run report: there is no program .* its runs will fail\.$/)]);
});
