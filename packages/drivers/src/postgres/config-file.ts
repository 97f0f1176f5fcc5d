// Reads PostgreSQL's configuration files.
import { dirname, join, resolve } from 'node:path';
import { listDirectory, readText } from '../process/proc-table.js';
import { settingLine } from './names.js';

export type Values = ReadonlyMap<string, string>;

const LINE = /^\s*([\w.]+)\s*=?\s*(?:'((?:[^'\\]|\\.|'')*)'|([^\s#']+))/;
const ESCAPES: Readonly<Record<string, string>> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t' };
/** PostgreSQL has the same limit. */
const INCLUDE_DEPTH_MAX = 10;

/** Returns the last value of each setting, with all includes followed. A missing file has none. */
export const readSettings = (file: string): Values => new Map(entriesOf(file, 0));

function entriesOf(file: string, depth: number): readonly (readonly [string, string])[] {
  if (depth > INCLUDE_DEPTH_MAX) return [];
  return readText(file)
    .split('\n')
    .flatMap((line) => {
      const [, written, quoted, bare = ''] = LINE.exec(line) ?? [];
      if (written === undefined) return [];
      const name = written.toLowerCase();
      const value = quoted?.replace(/''|\\(.)/g, (_, letter = "'") => ESCAPES[letter] ?? letter) ?? bare;
      if (!/^include(_dir|_if_exists)?$/.test(name)) return [[name, value] as const];
      const path = resolve(dirname(file), value);
      return (name === 'include_dir' ? filesIn(path) : [path]).flatMap((each) => entriesOf(each, depth + 1));
    });
}

const filesIn = (directory: string): readonly string[] =>
  listDirectory(directory)
    .filter((name) => /^[^.].*\.conf$/.test(name))
    .toSorted()
    .map((name) => join(directory, name));

export const settingsText = (values: Iterable<readonly [string, string]>): string =>
  [...values].map(([name, value]) => settingLine(name, value)).join('');

export const isOn = (value: string | undefined): boolean => /^(on|true|yes|1)$/i.test(value ?? '');
