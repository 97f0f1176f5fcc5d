import { memoryPagesHome } from '@reknit/mvcc';
import { expect, test } from 'vitest';
import { crashingHome } from './support/crashing-home.js';
import { scrubWithHiddenRow } from './support/hidden-row.js';
import { finish, flushAt, openSpace, put } from './support/requests.js';

test.each(['records', 'index', 'long'])('the scrubber notices any row that has vanished from %s', async (table) => {
  for (let row = 0; row < 16; row++)
    for (const pace of ['in-slices', 'at-once'] as const)
      expect(await scrubWithHiddenRow(table, row, pace)).toEqual([expect.stringContaining('is missing')]);
});

test.each([undefined, 'records', 'index', 'long'])('a scrub at once looks closer only if a row is damaged: %s', async (table) => {
  const home = crashingHome();
  const space = openSpace(home);
  const putMany = (): void => {
    for (let at = 0; at < 16; at++) put(space, `key\0${at % 10}`.padEnd(at % 2 === 0 ? 0 : 1000, '.'), `${at}`);
    space.flush(() => undefined);
  };
  putMany();
  home.settle();
  putMany();
  home.crash((writes) => writes.length - 5);
  const reopened = openSpace(home);
  if (table !== undefined) {
    // These rows are of the first flush.
    home.damage('flip', table, (below) => (table === 'records' ? 0 : below - 1));
    // The keyspace sees the damage in its next view.
    reopened.flush(() => undefined);
    home.settle();
  }
  const { checked, damaged } = await finish(reopened.scrubJob('at-once'));
  expect({ closer: checked > 16, damaged: damaged.length > 0 }).toEqual({
    closer: table !== undefined,
    damaged: table !== undefined,
  });
});

test('a scrub checks what was stored when it began, and ends although rising keys come faster than it checks', async () => {
  const space = openSpace(memoryPagesHome());
  const job = space.scrubJob();
  let result: ReturnType<typeof job.step>;
  for (let step = 1; step <= 20 && result === undefined; step++) {
    for (let at = 0; at < 300; at++) put(space, `key-${100_000 + step * 300 + at}`, '');
    await flushAt(space, step);
    result = job.step();
  }
  expect(result?.damaged).toEqual([]);
  expect(result?.checked).toBeGreaterThanOrEqual(2 * 300);
});
