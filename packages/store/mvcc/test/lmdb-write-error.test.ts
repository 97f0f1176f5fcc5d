// A write that the system refuses. A child process runs under a limit on the size of files, which fails a write as a full disk does.
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../../tests/support/scratch.js';

const PROGRAM = `
  import { lmdbPagesHome } from '${new URL('../dist/lmdb/index.js', import.meta.url)}';
  import { TABLES } from '${new URL('../dist/page-keys.js', import.meta.url)}';
  const home = lmdbPagesHome({ directory: process.argv[1] });
  const row = (key, bytes) => ({ table: TABLES[0], key: Uint8Array.of(key), value: new Uint8Array(bytes) });
  const write = (pages, rows) => new Promise((done) => pages.write(rows, (error) => done(error?.message ?? 'written')));
  const current = home.openCurrent();
  const copy = home.create();
  if (process.argv[2] === 'promoted') await new Promise((done) => home.promote(done));
  const empty = copy.sizeBytes().inUse;
  const large = write(copy, [row(1, 4e6)]);
  const later = [];
  for (let key = 2; key < 200; key++) later.push(write(copy, [row(key, 10)])), await new Promise(setImmediate);
  const answers = { large: await large, later: [...new Set(await Promise.all(later))] };
  const grown = copy.sizeBytes().inUse - empty;
  copy.close();
  home.discard();
  console.log(JSON.stringify({ ...answers, grown, current: await write(current, [row(1, 10)]) }));
  current.close();
`;

const BUILDING = `
  import { readdirSync } from 'node:fs';
  import { lmdbPagesHome } from '${new URL('../dist/lmdb/index.js', import.meta.url)}';
  const home = lmdbPagesHome({ directory: process.argv[1] });
  home.openCurrent().close();
  const builder = home.build();
  let drained;
  for (let row = 0; drained === undefined; ) {
    for (const end = row + 1000; row < end; row++)
      builder[process.argv[2]]('leases', Buffer.from(String(row).padStart(20)), new Uint8Array(200));
    drained = await new Promise((done) => builder.drain(done));
  }
  const finished = await new Promise((done) => builder.finish(done));
  const files = readdirSync(process.argv[1]).filter((name) => name.startsWith('pages-2'));
  console.log(JSON.stringify({ drained: drained.message, finished: finished.message, files }));
`;

const FAILED = expect.stringMatching(/^the pages cannot be written \(.*(too large|Input\/output error).*\); check the disk/);

function writeBeyondLimit(how: string, program = PROGRAM) {
  const directory = scratchDirectory();
  const command = [process.execPath, '--input-type=module', '-e', program, directory, how];
  const { status, stdout, stderr } = spawnSync('sh', ['-c', 'ulimit -f 2000; exec "$@"', 'sh', ...command], { encoding: 'utf8' });
  expect(status, stderr).toBe(0);
  return JSON.parse(stdout);
}

test('a refused write is answered with its cause, nothing is written behind it, and other generations go on', () => {
  expect(writeBeyondLimit('promoted')).toEqual({ large: FAILED, later: [FAILED], grown: 0, current: 'written' });
});

test('in a staged generation every write behind a refused one fails, although they are handed over together', () => {
  expect(writeBeyondLimit('staged')).toMatchObject({ large: FAILED, later: [FAILED], current: 'written' });
});

test.each(['append', 'insert'])('a builder reports the cause of a refused %s, and gives its space back', (method) => {
  expect(writeBeyondLimit(method, BUILDING)).toEqual({ drained: FAILED, finished: FAILED, files: [] });
});
