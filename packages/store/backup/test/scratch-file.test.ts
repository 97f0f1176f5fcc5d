import { readdirSync, statfsSync, statSync, utimesSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { ScratchFile } from '../src/scratch-file.js';

/** ext4, XFS and tmpfs make files without a name. */
const HAS_UNNAMED_FILES = [0xef53, 0x5846_5342, 0x0102_1994].includes(statfsSync(tmpdir()).type);

async function expectUsable(directory: string): Promise<void> {
  const file = await ScratchFile.create({ scratchDirectory: directory, reserveBytes: 0 });
  onTestFinished(() => file.close());
  for (const text of ['one', 'two']) await file.append(Buffer.from(text));
  expect([String(file.read(2, 3)), readdirSync(directory)]).toEqual(['etw', []]);
}

test.runIf(HAS_UNNAMED_FILES)('a scratch file never has a name, so that a kill at no moment leaves one', async () => {
  const directory = scratchDirectory();
  utimesSync(directory, 1, 1);
  await expectUsable(directory);
  expect(statSync(directory).mtimeMs).toBe(1000);
});

test('on another platform it loses its name at once', async () => {
  const real = Object.getOwnPropertyDescriptor(process, 'platform')!;
  onTestFinished(() => void Object.defineProperty(process, 'platform', real));
  Object.defineProperty(process, 'platform', { value: 'darwin' });
  await expectUsable(scratchDirectory());
});
