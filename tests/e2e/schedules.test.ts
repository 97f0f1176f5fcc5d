// Scheduled jobs on real processes. packages/simulator/test has the other faults, and what takes long.
import { existsSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { ChangingFleet, PATIENCE } from '../support/changing-fleet.js';
import { expectFailure, Workbench } from '../support/reknit-command.js';

const PAGES = [{ command: ['sh', '-c', 'cat >> pages; echo >> pages'] }];

const linesOf = (bench: Workbench, file: string): readonly string[] =>
  existsSync(bench.path(file)) ? bench.read(file).split('\n').filter(Boolean) : [];

const pagesOf = (bench: Workbench): readonly string[] =>
  linesOf(bench, 'pages').flatMap((line) => (JSON.parse(line).subject.startsWith('schedule/') ? JSON.parse(line).text : []));

test('the run of a lost host is paged, and the job goes on elsewhere without an overlap', { timeout: 300_000 }, async () => {
  // The first run that finds the file hangs.
  const command = ['sh', '-c', 'if rm hang 2>/dev/null; then echo hangs >> runs; exec sleep 600; fi; echo done >> runs'];
  const fleet = await ChangingFleet.open({ others: { report: { command, schedule: '*/3 * * * * *' } }, pages: PAGES });
  const runsSeenBy = async (host: string): Promise<readonly { host: string; outcome?: string; dueAt: number }[]> =>
    JSON.parse(await fleet.succeed(host, 'job runs report --json')).runs;
  await expect.poll(() => linesOf(fleet, 'runs'), PATIENCE).toContain('done');
  fleet.write('hang', '');
  await expect.poll(() => linesOf(fleet, 'runs').at(-1), PATIENCE).toBe('hangs');
  const { host: lost, dueAt } = (await runsSeenBy('a')).at(-1)!;
  const survivor = lost === 'b' ? 'c' : 'b';
  expectFailure(await fleet.on(survivor, 'job run report'), 1, new RegExp(`has been running on ${lost}`));
  fleet.environment = { ...fleet.environment, REKNIT_DATA: lost };
  expectFailure(await fleet.command('upgrade', '--check'), 1, /do not restart host \w yet; the job report is running there/);

  await fleet.lose(lost);
  await expect.poll(() => pagesOf(fleet), PATIENCE).toEqual([expect.stringContaining(`host ${lost} was lost during its run`)]);
  expect(linesOf(fleet, 'runs').at(-1)).toBe('hangs');
  await expect.poll(() => pagesOf(fleet).slice(1), PATIENCE).toEqual([expect.stringContaining('resolved: the job report')]);
  const runs = await runsSeenBy(survivor);
  const since = runs.filter((run) => run.dueAt >= dueAt);
  expect(since.slice(0, 2)).toMatchObject([{ host: lost, outcome: 'unknown' }, { outcome: 'succeeded' }]);
  expect(new Set(runs.map((run) => run.dueAt)).size).toBe(runs.length);
});

test('a single machine runs, pages, pauses and deploys its jobs without a store', { timeout: 200_000 }, async () => {
  const bench = new Workbench();
  onTestFinished(() => bench.close());
  const reknit = async (line: string, code = 0): Promise<string> => {
    const ended = await bench.command(...line.split(' '), '--data', 'data');
    expect(ended.code, ended.output + ended.errors).toBe(code);
    return ended.output + ended.errors;
  };
  const declare = (script: string): void =>
    bench.write('reknit.yaml', {
      components: {
        tick: { command: ['sh', '-c', 'echo tick >> ticks'], schedule: '* * * * * *' },
        report: { command: ['sh', '-c', script], schedule: { cron: '0 0 29 feb *', timeZone: 'Europe/Berlin', timeout: '2s' } },
      },
      pages: PAGES,
    });
  declare('echo v1 | tee -a reports');
  await reknit('up -d -f reknit.yaml');
  await expect.poll(() => linesOf(bench, 'ticks').length, PATIENCE).toBeGreaterThan(1);
  await reknit('pause tick --for 10m');
  expect(await reknit('status')).toMatch(/held\s+back[\s\S]*report +0 0 29 feb \* Europe\/Berlin +none yet/);
  const ticks = linesOf(bench, 'ticks').length;

  declare('echo "Error: connect ECONNREFUSED 127.0.0.1:1" >&2; exit 3');
  await reknit('apply -f reknit.yaml');
  expect(await reknit('job run report', 1)).toContain('ECONNREFUSED');
  await expect.poll(() => pagesOf(bench), PATIENCE).toEqual([expect.stringMatching(/^the job report has failed: .*code 3/)]);
  await reknit('status', 1);

  await reknit('rollback');
  expect(linesOf(bench, 'reports')).toEqual([]);
  expect(await reknit('restart report')).toMatch(/succeeded[\s\S]*v1/);
  await expect.poll(() => pagesOf(bench).at(-1), PATIENCE).toContain('resolved: the job report');

  declare('exec sleep 600');
  await reknit('apply -f reknit.yaml');
  expect(await reknit('job run report', 1)).toContain('time limit of 2s');
  expect(await reknit('job runs report')).toMatch(/failed[\s\S]*succeeded[\s\S]*timed out/);
  expect(await reknit('logs report')).toContain('v1');
  expect(await reknit('stop report', 2)).toContain('reknit job stop report');

  expect(linesOf(bench, 'ticks')).toHaveLength(ticks);
  await reknit('resume tick');
  await expect.poll(() => linesOf(bench, 'ticks').length, PATIENCE).toBeGreaterThan(ticks);
  await reknit('down');
});
