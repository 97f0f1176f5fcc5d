// A power loss right after the first `up`: without the layout and the secret nobody can use what the members have stored.
import type * as FileSystem from 'node:fs';
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { LAYOUT_DEFAULTS, planLayout, writeLayout } from '../../src/cluster/layout/layout.js';

const synced = vi.hoisted((): string[] => []);

vi.mock('node:fs', async (original) => {
  const fs = await original<typeof FileSystem>();
  const fsyncSync = (file: number): void => {
    fs.fsyncSync(file);
    synced.push(fs.readlinkSync(`/proc/self/fd/${file}`));
  };
  const recording = { ...fs, fsyncSync, fdatasyncSync: fsyncSync };
  return { ...recording, default: recording };
});

const directory = realpathSync(mkdtempSync(join(tmpdir(), 'reknit-layout-')));
afterEach(() => rmSync(directory, { recursive: true, force: true }));

test('the files of a new cluster are durable before their names, and those before anybody begins', () => {
  const dataDir = join(directory, 'a', 'b');
  writeLayout(dataDir, planLayout({ ...LAYOUT_DEFAULTS, nodes: 1 }, 'cluster'));
  expect(synced).toEqual([join(dataDir, 'secret'), join(dataDir, 'cluster.json.tmp'), dataDir, join(directory, 'a'), directory]);
});
