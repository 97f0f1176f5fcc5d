import { mkdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { chooseDirectory } from '../../src/member/active-directory.js';

function openVolume() {
  const volume = scratchDirectory();
  const choose = (name: string, mode: 'write' | 'follow'): string =>
    basename(chooseDirectory(`${volume}/${name}`, mode, { log: () => undefined }));
  const fill = (name: string, files: readonly string[], writtenAt = 1): void => {
    mkdirSync(`${volume}/${name}/wal`, { recursive: true });
    for (const file of [...files, 'wal/1.log']) writeFileSync(`${volume}/${name}/${file}`, '');
    utimesSync(`${volume}/${name}/wal/1.log`, writtenAt, writtenAt);
  };
  return { record: `${volume}/active-directory`, choose, fill };
}

test('the default directory follows the one that was written into the record', () => {
  const { record, choose } = openVolume();
  expect(choose('member', 'follow')).toBe('member');
  expect(choose('restored', 'write')).toBe('restored');
  expect(choose('member', 'follow')).toBe('restored');
  expect(choose('./member', 'write')).toBe('member');
  expect(readFileSync(record, 'utf8')).toBe('member\n');
});

test('a restore into the default directory becomes the active one', () => {
  const { choose, fill } = openVolume();
  choose('restored', 'write');
  fill('member', ['restored.json']);
  expect(choose('member', 'follow')).toBe('member');
});

test.each([
  [1, 'member'],
  [3, 'restored'],
])('on a volume without a record, the log that was written last decides (%i)', (writtenAt, expected) => {
  const { choose, fill } = openVolume();
  fill('member', ['identity.json'], 2);
  fill('restored', ['identity.json', 'restored.json'], writtenAt);
  fill('fork', ['identity.json', 'forked.json'], 4);
  expect(choose('member', 'follow')).toBe(expected);
});

test.each(['', '..', '../elsewhere'])('the record "%s" is refused', (text) => {
  const { record, choose } = openVolume();
  writeFileSync(record, text);
  expect(() => choose('member', 'follow')).toThrow('names no directory');
});
