// The files of a scheduled job on their way into a fleet and back, also after an earlier growth.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../tests/support/scratch.js';
import { carryJobsIn, carryRecordsBack, carryRunsBack } from '../src/grow/carried-jobs.js';
import { readOrigin } from '../src/grow/declaration.js';

const [RECORD, RUNS] = ['agent/schedules/report.json', 'agent/runs/report.json'];
const text = 'components: { report: { command: ./report, schedule: "@hourly" } }';
const runAt = (startedAt: number, fields: object = {}) => ({ startedAt, trigger: 'schedule', outcome: 'succeeded', ...fields });

function sides(files: Readonly<Record<'single' | 'fleet', Readonly<Record<string, object>>>>) {
  const root = scratchDirectory();
  const read = (file: string): string | undefined => (existsSync(file) ? readFileSync(file, 'utf8') : undefined);
  const write = (file: string, content: string): void => {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, content);
  };
  for (const [side, all] of Object.entries(files))
    for (const [name, value] of Object.entries(all)) write(join(root, side, name), JSON.stringify(value));
  const machine = {
    origin: readOrigin({ host: 'a', path: '/srv/reknit.yaml', user: 'shop', text }),
    dataDir: join(root, 'single'),
    read: async (file: string) => read(file),
    write: async (file: string, content: string) => write(file, content),
  };
  const filesOf = (side: string): unknown => [RECORD, RUNS].map((name) => JSON.parse(read(join(root, side, name)) ?? 'null'));
  return { machine, fleet: join(root, 'fleet'), filesOf };
}

test("a takeover replaces what an earlier one has left by the machine's files", async () => {
  const { machine, fleet, filesOf } = sides({
    single: { [RECORD]: { since: 2 } },
    fleet: { [RECORD]: { since: 1 }, [RUNS]: { runs: [runAt(1)] } },
  });
  await carryJobsIn(machine, fleet);
  expect(filesOf('fleet')).toEqual([{ since: 2 }, null]);
});

test("the machine gets the fleet's record and runs, and counts due times from the last one that had a run", async () => {
  const runs = [runAt(50, { trigger: 'manual' }), runAt(40, { outcome: 'missed' }), runAt(30), runAt(10)];
  const { machine, fleet, filesOf } = sides({
    single: { [RECORD]: { since: 1, record: 'old' }, [RUNS]: { runs: [runAt(10)] } },
    fleet: { [RECORD]: { since: 1, record: 'new' }, [RUNS]: { runs } },
  });
  await carryRecordsBack(machine, fleet);
  await carryRunsBack(machine, fleet, []);
  expect(filesOf('single')).toEqual([{ since: 30, record: 'new' }, { runs }]);
});

test('a takeover that has carried nothing leaves the machine its own files', async () => {
  const single = { [RECORD]: { since: 20 }, [RUNS]: { runs: [runAt(30)] } };
  const { machine, fleet, filesOf } = sides({ single, fleet: { [RUNS]: { runs: [runAt(10)] } } });
  await carryRecordsBack(machine, fleet);
  await carryRunsBack(machine, fleet, []);
  expect(filesOf('single')).toEqual(Object.values(single));
});

test('a job that other hosts may have run counts its due times from the way back', async () => {
  const { machine, fleet, filesOf } = sides({ single: { [RECORD]: { since: 1 } }, fleet: {} });
  const before = Date.now();
  await carryRunsBack(machine, fleet, ['report']);
  expect(filesOf('single')).toEqual([{ since: expect.toSatisfy((since) => since >= before) }, null]);
});
