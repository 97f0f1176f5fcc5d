// A key file has several readings if an editor may have changed its bytes: the line ends within a base64 text, or its encoding.
// Each reading opens a backup, and an existing backup is continued with the one that it has.
import { createSecretKey } from 'node:crypto';
import type { BackupKey } from './encryption.js';

/** Returns the key as it is written, and then its other readings. Random bytes and a single line of ASCII have none. */
export function readingsOf(key: BackupKey): readonly BackupKey[] {
  const bytes = key.export();
  // Windows PowerShell writes UTF-16.
  const text = bytes.toString(bytes[0] === 0xff && bytes[1] === 0xfe ? 'utf16le' : 'utf8').trim();
  if (!/^[\s!-~]+$/.test(text)) return [key];
  const texts = new Set(['\n', '\r\n'].map((end) => text.split(/\s*[\r\n]\s*/).join(end)));
  const others = [...texts].map((each) => Buffer.from(each)).filter((each) => !each.equals(bytes));
  return [key, ...others.map((each) => createSecretKey(each))];
}

export const isReadingOf = (key: BackupKey | undefined, reading: BackupKey): boolean =>
  key !== undefined && readingsOf(key).some((each) => each.equals(reading));
