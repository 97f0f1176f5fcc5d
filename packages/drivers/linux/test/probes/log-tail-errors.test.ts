// A log on a disk that fails.
import { appendFileSync, readSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { scratchDirectory } from '../../../../../tests/support/scratch.js';
import { createLogTail } from '../../src/probes/log-tail.js';

vi.mock('node:fs', async (original) => {
  const fs = await original<typeof import('node:fs')>();
  return { ...fs, readSync: vi.fn(fs.readSync) };
});

let scratch: string;

test('what cannot be read is no end of the watch: it goes on where it was', () => {
  scratch = scratchDirectory();
  const path = join(scratch, 'web.log');
  writeFileSync(path, '');
  const tail = createLogTail(path, 'end');
  appendFileSync(path, 'one\n');
  vi.mocked(readSync).mockImplementationOnce(() => {
    throw Object.assign(new Error('EIO: i/o error, read'), { code: 'EIO' });
  });
  expect(tail.read().lines).toEqual([]);
  expect(tail.read().lines).toEqual(['one']);
  tail.close();
});
