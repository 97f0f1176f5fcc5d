import { expect, test } from 'vitest';
import { DiskHistory } from '../src/diagnose/causes/disk-history.js';

const [GB, MINUTE, HOUR] = [1e9, 60, 3600];

/** Samples every 5 s, and returns each change of the trouble. @param usedAt in GB, after this many seconds */
function changesOf(sizeGb: number, seconds: number, usedAt: (second: number) => number) {
  const history = new DiskHistory('bytes');
  const changes: { second: number; trouble: string | undefined; leftMs: number | undefined }[] = [];
  for (let second = 0; second <= seconds; second += 5) {
    history.add({ used: Math.min(sizeGb, usedAt(second)) * GB, limit: sizeGb * GB }, second * 1000);
    const { trouble, leftMs } = history.shortage ?? {};
    if (trouble !== changes.at(-1)?.trouble) changes.push({ second, trouble, leftMs });
  }
  return changes;
}

const troublesOf = (...given: Parameters<typeof changesOf>) => changesOf(...given).map(({ trouble }) => trouble);

test.each([
  ['a laptop at 92 % during a download of 10 GB', 1000, (second: number) => 920 + Math.min(10, second / 50)],
  ['a large disk at 98 %', 4000, () => 3920],
  ['a backup of an hour that takes half of the room', 100, (second: number) => 40 + (second < HOUR ? (30 * second) / HOUR : 0)],
  ['one large copy, and a slow log after it', 100, (second: number) => (second < 60 ? 10 : 85 + second / 1e7)],
  ['a copy of 15 s that takes half of the room', 100, (second: number) => 60 + (20 * Math.min(15, second)) / 15],
  [
    'a small copy of 15 s after a large one',
    100,
    (second: number) => (second < 60 ? 10 : 80 + Math.min(3, Math.max(0, second - 600) / 5)),
  ],
])('%s is no trouble', (_name, size, usedAt) => expect(troublesOf(size, 3 * HOUR, usedAt)).toEqual([]));

test('a runaway log is told with the time that is left, and then the full disk', () => {
  const [filling, full, ...others] = changesOf(100, 2 * HOUR, (second) => 40 + second / MINUTE);
  expect([filling?.trouble, full?.trouble, others]).toEqual(['filling', 'full', []]);
  expect(filling!.leftMs! / 1000).toBeCloseTo(full!.second - filling!.second, -2);
  expect(filling!.leftMs).toBeGreaterThan(15 * MINUTE * 1000);
});

test.each([0, 1, 2, 3, 4])('a writer that begins %d s after a sample, and takes most of a disk in 17 s, is told', (delay) => {
  const changes = changesOf(100, 2 * MINUTE, (second) => Math.min(84, 4.8 * Math.max(0, second - 10 - delay)));
  expect(changes.map(({ trouble }) => trouble)).toEqual(['filling']);
});

test.each([
  ['steadily', (second: number) => 40 + (5 * second) / (24 * HOUR)],
  ['by one kept dump each night', (second: number) => 40 + 5 * Math.floor(second / (24 * HOUR))],
])('a disk that grows %s is told more than two days ahead', (_name, usedAt) => {
  const [first, ...others] = changesOf(100, 11 * 24 * HOUR, usedAt);
  expect([first?.trouble, others]).toEqual(['filling', []]);
  expect(first!.second).toBeLessThan(10 * 24 * HOUR);
});

test('a nightly backup that comes close is told once, and again when it goes much further', () => {
  const usedAt = (second: number) =>
    20 + (second % (24 * HOUR) < HOUR ? ((second < 72 * HOUR ? 62 : 74) * (second % HOUR)) / HOUR : 0);
  const days = changesOf(100, 80 * HOUR, usedAt).flatMap(({ trouble, second }) =>
    trouble ? Math.floor(second / (24 * HOUR)) : [],
  );
  expect(days).toEqual([0, 3]);
});

test.each([
  ['low', 0.5],
  ['full', 0.0168],
])('a disk that wavers around the level of %s stays so', (trouble, free) => {
  expect(troublesOf(10, HOUR, (second) => 10 - free * (second % 20 < 10 ? 0.9 : 1.5))).toEqual([trouble]);
});

test('freed space ends the trouble at once', () => {
  expect(changesOf(100, 2 * HOUR, (second) => (second < 50 * MINUTE ? 40 + second / MINUTE : 50))).toMatchObject([
    { trouble: 'filling' },
    { trouble: undefined, second: 50 * MINUTE },
  ]);
});
