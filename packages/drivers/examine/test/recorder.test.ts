// The history of a program without a probe, by a clock of the test's own.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { errorBlocksIn } from '@reknit/diagnosis/causes';
import { expect, onTestFinished, test } from 'vitest';
import { readMounts } from '../../linux/src/files/mounts.js';
import { LogWatch } from '../src/log-watch.js';
import { Recorder, suspectSince } from '../src/recorder.js';
import type { SubjectView } from '../src/subject-view.js';

const managed = { component: { detect: [], policy: {} }, instance: { detect: [], log: {} } };
const view = { managed, logFile: `${import.meta.dirname}/absent.log`, pids: () => [] } as unknown as SubjectView;

test('the error before each exit stays new, while one that the program survives is usual', () => {
  let now = 0;
  const recorder = new Recorder(view, {} as never, () => now);
  const [routine, fatal] = ['Error: no news', 'TypeError: amount is undefined'].map((line) => errorBlocksIn([line])[0]!);
  for (const _crash of [1, 2, 3, 4]) {
    for (const second of [1, 2, 3, 4, 5, 6, 7, 8]) {
      now += 1000;
      recorder.logs.errors.add(second === 6 ? [routine!, fatal!] : [routine!], now);
      recorder.checkProbes(view, true);
    }
    const since = suspectSince(recorder.run);
    recorder.noteStart(view);
    expect([routine, fatal].map((block) => recorder.logs.errors.isUsual(block!, since))).toEqual([true, false]);
  }
});

test('the last sample counts the errors that the examination has read', async () => {
  let now = 10_000;
  const recorder = new Recorder(view, {} as never, () => now);
  await recorder.sample(view);
  now += 3000;
  const history = recorder.historyUntilNow([], undefined);
  recorder.logs.errorCount += 30;
  expect(recorder.withErrorsRead(history).at(-1)?.errorsPerMinute).toBe(600);
});

test.each([
  ['good', 100_000],
  ['bad', 5000],
])('a program whose last probe before an orderly stop was %s counts as well until %i', (outcome, expected) => {
  let now = 0;
  const probed = { ...view, managed: { ...managed, instance: { detect: [{ kind: 'probe', probe: {} }], log: {} } } } as never;
  const recordOf = () => {
    const at = performance.now();
    return { askedAt: at, answer: { outcome }, good: { from: at - 9000, to: at - (outcome === 'good' ? 0 : 5000) } };
  };
  const recorder = new Recorder(probed, { recordOf } as never, () => now);
  now = 10_000;
  recorder.noteEnding(probed);
  now = 100_000;
  recorder.noteStart(probed);
  expect(recorder.wellUntil).toBeCloseTo(expected, -3);
});

test.each([
  ['after the start of its process', -60_000, ['Error: no key hunter2']],
  ['earlier', 60_000, []],
])('of a log that was created %s, the first reading has the lines of this run', async (_, startedInMs, lines) => {
  const directory = mkdtempSync(`${tmpdir()}/reknit-log-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(`${directory}/error.log`, 'Error: no key hunter2\n');
  const logs = new LogWatch();
  logs.follow([`${directory}/error.log`], readMounts(), Date.now() + startedInMs);
  await logs.read(view, () => 1000, 'backlog');
  expect(logs.errors.headlinesSince(0)).toEqual(lines);
  expect(logs.errors.newSince(0).map(({ file }) => file)).toEqual(lines.map(() => `${directory}/error.log`));
  const redact = (text: string): string => text.replace('hunter2', '*');
  expect(logs.ends(redact).flatMap((end) => end.lines)).toEqual(lines.map(redact));
});

test('growing memory is a notice for a program, but not for a database', async () => {
  let now = 0;
  const [memory, limits] = [[], { memoryBytes: 2 * process.memoryUsage.rss() + 400e6 }];
  const living = {
    ...view,
    managed: { component: { ...managed.component, command: ['app'] }, instance: { ...managed.instance, limits } },
    pids: () => [process.pid],
    secrets: () => [],
  };
  const recorders = [undefined, 'database'].map((kind) => {
    const recorder = new Recorder(living, {} as never, () => now);
    Object.defineProperty(recorder.habits, 'kind', { value: kind });
    recorder.run.startedAt = -200_000;
    return recorder;
  });
  for (; memory.length < 8; now += 5000) {
    memory.push(Buffer.alloc(40e6, 1));
    for (const recorder of recorders) {
      // This keeps it from surveying the test's own process.
      recorder.noteUnserved();
      await recorder.sample(living);
    }
  }
  expect(recorders.map(({ notices }) => notices.length)).toEqual([1, 0]);
});
