// A write that the system refuses. A child process runs under a limit on the size of files, which fails a write as a full disk does.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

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

const FAILED = expect.stringMatching(/^the pages cannot be written \(.*(too large|Input\/output error).*\); check the disk/);

function writeBeyondLimit(generation: 'staged' | 'promoted') {
  const directory = mkdtempSync(join(tmpdir(), 'reknit-write-error-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const command = [process.execPath, '--input-type=module', '-e', PROGRAM, directory, generation];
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
