import { expect, test } from 'vitest';
import { appendOf, Bench, contentOf, DIRECTORY, entryOf, find } from './support.js';

function closedLog(): Bench {
  const { bench, wal } = new Bench().create();
  for (const index of [1, 2]) bench.write(wal, appendOf(1, { entries: [entryOf(index, 1, `payload-${index}`)] }));
  wal.close();
  bench.machine.kill();
  return bench;
}

test.each([1, 2])('the last batch of a closed log is not taken for a torn write when %i of its sectors are zeroed', (sectors) => {
  const bench = closedLog();
  const { path, offset } = find(bench, 'payload-2');
  for (let back = 0; back < sectors; back++) bench.machine.disk.eraseSector(path, offset - back * 512);
  expect(bench.tryOpen()).toMatchObject({
    ok: false,
    damage: [{ kind: 'rot', detail: expect.stringContaining('was closed after') }],
  });
});

test('a damaged mark does not keep a whole log from opening', () => {
  for (let offset = 0; offset < 12; offset++) {
    const bench = closedLog();
    bench.machine.disk.corrupt(`${DIRECTORY}/closed`, offset, 0x80);
    expect(contentOf(bench.open(), 1)).toHaveLength(2);
  }
});
