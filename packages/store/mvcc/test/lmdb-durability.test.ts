// Tests what must be durable before it is relied on, and a disk that fails during a promotion. The current generation must never
// be guessed.
import type * as FileSystem from 'node:fs';
import { readdirSync, realpathSync, rmSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { lmdbPagesHome } from '@reknit/mvcc/lmdb';
import { afterAll, afterEach, beforeEach, expect, test, vi } from 'vitest';
import { scratchDirectory } from '../../../../tests/support/scratch.js';

// Test files share a process: an earlier one may have loaded the home with the real file system.
vi.hoisted(() => vi.resetModules());
afterAll(() => void vi.resetModules());

const disk = vi.hoisted(() => ({ refuses: 'nothing' as 'nothing' | 'directory syncs' | 'removals', synced: new Set<string>() }));

vi.mock('node:fs', async (original) => {
  const fs = await original<typeof FileSystem>();
  const broken = (call: string): Error => Object.assign(new Error(`EIO: i/o error, ${call}`), { code: 'EIO' });
  return {
    ...fs,
    fsyncSync: (file: number) => {
      if (disk.refuses === 'directory syncs' && fs.fstatSync(file).isDirectory()) throw broken('fsync');
      fs.fsyncSync(file);
      disk.synced.add(fs.readlinkSync(`/proc/self/fd/${file}`));
    },
    rmSync: (...removal: Parameters<typeof fs.rmSync>) => {
      if (disk.refuses === 'removals') throw broken('unlink');
      fs.rmSync(...removal);
    },
  };
});

// Fake timers replace only the global functions.
vi.mock('node:timers', async (original) => ({
  ...(await original<object>()),
  setImmediate: (callback: () => void) => setImmediate(callback),
}));

let directory: string;
beforeEach(() => {
  directory = realpathSync(scratchDirectory());
});
afterEach(() => {
  vi.useRealTimers();
  disk.refuses = 'nothing';
});

/** @returns what `promote` answered */
function promoteWhile(refuses: typeof disk.refuses): unknown[] {
  const home = lmdbPagesHome({ directory });
  home.openCurrent();
  home.create();
  const answers: unknown[] = [];
  vi.useFakeTimers({ toFake: ['setImmediate'] });
  home.promote((error) => answers.push(error));
  disk.refuses = refuses;
  vi.runAllTimers();
  return answers;
}

test('a directory whose sync fails once CURRENT is replaced ends the process: nobody goes on with either generation', () => {
  expect(() => promoteWhile('directory syncs')).toThrow('EIO');
  expect(readdirSync(directory).filter((name) => /^pages-\d+$/.test(name))).toEqual(['pages-1', 'pages-2']);
});

test('an old generation that cannot be removed does not undo the promotion', () => {
  expect(promoteWhile('removals')).toEqual([undefined]);
});

test('the directories that lead to a new state are durable in their parents', () => {
  for (const from of [directory, relative(process.cwd(), directory)]) {
    rmSync(directory, { recursive: true });
    disk.synced.clear();
    lmdbPagesHome({ directory: join(from, 'keyspaces', 'default') }).openCurrent();
    expect([...disk.synced]).toEqual(expect.arrayContaining([dirname(directory), directory, join(directory, 'keyspaces')]));
  }
});
