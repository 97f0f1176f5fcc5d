// The drills of databases, with one round of each fault. Most of their time passes until a hang is detected.
import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { jsonLines } from '../support/json-shapes.js';
import { expectFailure, useBench, Workbench } from '../support/reknit-command.js';

test.concurrent.for(['postgres', 'redis'])('the drill of %s passes, and leaves nothing behind', async (kind, context) => {
  const bench = new Workbench();
  context.onTestFinished(() => bench.close());
  const { code, output, errors } = await bench.command('drill', kind, '--seed', '1', '--json');
  expect(code, output + errors).toBe(0);
  const lines = jsonLines('drill', output);
  const rounds = lines.filter((line) => line.kind === 'failover');
  expect(rounds.map(({ recordedAs }) => recordedAs.join()).sort()).toEqual(['crash,failover', 'hang,failover', 'switchover']);
  for (const { acknowledged } of rounds) expect(acknowledged).toBeGreaterThan(1);
  expect(lines.at(-1)).toMatchObject({ kind: 'failover-report', passed: true, ...(kind === 'postgres' && { lost: 0 }) });
  expect(existsSync(lines[0].dataDir)).toBe(false);
});

test.concurrent('the drill of a dropped table restores some of its rows', async (context) => {
  const bench = new Workbench();
  context.onTestFinished(() => bench.close());
  const { code, output, errors } = await bench.command('drill', 'dropped-table', '--json');
  expect(code, output + errors).toBe(0);
  const { restored, acknowledged } = jsonLines('drill', output).find((line) => line.kind === 'table-restored');
  expect([restored > 0, restored < acknowledged]).toEqual([true, true]);
});

test('a drill says what to install, and is not joined with other faults', () => {
  const bench = useBench();
  expectFailure(bench.run('drill', 'crash,redis'), 2, 'run it alone');
  bench.environment = { PATH: bench.directory };
  expectFailure(bench.run('drill', 'redis'), 2, 'apt install redis-server');
  expectFailure(bench.run('drill', 'dropped-table'), 2, 'apt install pgbackrest');
});
