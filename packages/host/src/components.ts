// Reads reknit.yaml with the component kinds of this version.
import { closeSync, openSync, readSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { type FileOf, type Parsed, parseFile, type Schema, schemaFor } from '@reknit/config/read';
import type { ProcessComponent } from '@reknit/kinds';
import { expandKind, KINDS } from '@reknit/programs';

export type { ClusterSettings, Fleet, Problem, StoreSettings } from '@reknit/config';
export { withChangedHosts } from '@reknit/config/read';

export type ReknitFile = FileOf<ProcessComponent>;
export type ReadFile = Parsed<ReknitFile>;

export const REKNIT_SCHEMA: Schema<ReknitFile> = schemaFor({ builtIn: Object.keys(KINDS), expand: expandKind });

/** @param directory the absolute path against which relative paths are resolved */
export const parseReknitFile = (text: string, directory: string): ReadFile => parseFile(REKNIT_SCHEMA, text, directory);

/** @throws the system's error when it cannot be read */
export const readReknitFile = (path: string): ReadFile => parseReknitFile(readReknitText(path), dirname(resolve(path)));

/** In every encoding these are more characters than the reader takes, so it refuses a file that is cut here. */
const READ_BYTES_MAX = 5 * 1024 * 1024;

export function readReknitText(path: string): string {
  const [file, bytes] = [openSync(path, 'r'), Buffer.allocUnsafe(READ_BYTES_MAX)];
  let length = 0;
  try {
    for (let read = -1; read !== 0 && length < bytes.length; length += read)
      read = readSync(file, bytes, length, bytes.length - length, null);
  } finally {
    closeSync(file);
  }
  return decodeYaml(bytes.subarray(0, length));
}

/** YAML may be UTF-16, which is what Windows PowerShell writes. The YAML library does not take a lone CR for a line break. */
export function decodeYaml(bytes: Buffer): string {
  const mark = bytes.toString('hex', 0, 2);
  const encoding = { fffe: 'utf-16le', feff: 'utf-16be' }[mark] ?? 'utf-8';
  return new TextDecoder(encoding).decode(bytes).replace(/\r(?!\n)/g, '\n');
}
