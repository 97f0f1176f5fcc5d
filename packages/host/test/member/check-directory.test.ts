import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { directoryStorage, startEmbeddedMember } from '../../src/embedded/index.js';
import { runMember } from '../../src/member/run-member.js';

it('A data directory with a link in it is refused with what helps, and the target stays as it is', async () => {
  const directory = scratchDirectory();
  const data = join(directory, 'data');
  const target = join(directory, 'target');
  mkdirSync(data);
  writeFileSync(target, 'precious');
  symlinkSync(target, join(data, 'lock'));
  expect(await runMember(['--data-dir', data])).toBe(1);
  const options = { name: 'n1', cluster: { n1: '127.0.0.1:0' }, clientAddress: '127.0.0.1:0', secret: new Uint8Array(16) };
  await expect(startEmbeddedMember({ ...options, storage: directoryStorage(data) })).rejects.toThrow(
    /symbolic link.*; replace the link by its target/,
  );
  expect(readFileSync(target, 'utf8')).toBe('precious');
});

it('a new data directory in the output of Next.js is refused, and an existing one still opens', async () => {
  const data = join(scratchDirectory(), '.next/standalone/data');
  const options = { name: 'n1', cluster: { n1: '127.0.0.1:0' }, clientAddress: '127.0.0.1:0', secret: new Uint8Array(16) };
  const start = () => startEmbeddedMember({ ...options, storage: directoryStorage(data) });
  await expect(start()).rejects.toThrow(/next build of Next.js would delete the storage/);
  mkdirSync(data, { recursive: true, mode: 0o700 });
  await (await start()).stop();
});
