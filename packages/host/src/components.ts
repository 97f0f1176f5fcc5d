// Reads reknit.yaml with the component kinds of this version.
import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { type FileOf, type Parsed, parseFile, type Schema, schemaFor } from '@reknit/config/read';
import { expandKind, KINDS, type ProcessComponent } from '@reknit/drivers';

export type { ClusterSettings, Fleet, Problem, StoreSettings } from '@reknit/config';
export { withChangedHosts } from '@reknit/config/read';

export type ReknitFile = FileOf<ProcessComponent>;
export type ReadFile = Parsed<ReknitFile>;

export const REKNIT_SCHEMA: Schema<ReknitFile> = schemaFor({ builtIn: Object.keys(KINDS), expand: expandKind });

/** @param directory the absolute path against which relative paths are resolved */
export const parseReknitFile = (text: string, directory: string): ReadFile => parseFile(REKNIT_SCHEMA, text, directory);

/** @throws the system's error when it cannot be read */
export const readReknitFile = (path: string): ReadFile => parseReknitFile(readReknitText(path), dirname(resolve(path)));

export const readReknitText = (path: string): string => decodeYaml(readFileSync(path));

/** YAML may be UTF-16, which is what Windows PowerShell writes. The YAML library does not take a lone CR for a line break. */
export function decodeYaml(bytes: Buffer): string {
  const mark = bytes.toString('hex', 0, 2);
  const encoding = { fffe: 'utf-16le', feff: 'utf-16be' }[mark] ?? 'utf-8';
  return new TextDecoder(encoding).decode(bytes).replace(/\r(?!\n)/g, '\n');
}
