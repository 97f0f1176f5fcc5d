// Reads PostgreSQL's configuration files.
import { dirname, join, resolve } from 'node:path';
import type { Layout } from './layout.js';
import { settingLine } from './names.js';

export type Values = ReadonlyMap<string, string>;

const LINE = /^\s*([\w.]+)\s*=?\s*(?:'((?:[^'\\]|\\.|'')*)'|([^\s#']+))/;
const ESCAPES: Readonly<Record<string, string>> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t' };
/** PostgreSQL has the same limit. */
export const INCLUDE_DEPTH_MAX = 10;

export type ConfigReader = Pick<Layout, 'data' | 'read' | 'readText' | 'list'>;

type Follows = (path: string) => boolean;

/** Returns the last value of each setting, by default with all includes followed. A missing file has none. */
export const readSettings = (layout: ConfigReader, file: string, follows: Follows = () => true): Values =>
  new Map(entriesOf(layout, file, follows, 0));

function entriesOf(layout: ConfigReader, file: string, follows: Follows, depth: number): readonly (readonly [string, string])[] {
  if (depth > INCLUDE_DEPTH_MAX) return [];
  return layout
    .readText(file)
    .split('\n')
    .flatMap((line) => {
      const [, written, quoted, bare = ''] = LINE.exec(line) ?? [];
      if (written === undefined) return [];
      const name = written.toLowerCase();
      const value = quoted?.replace(/''|\\(.)/g, (_, letter = "'") => ESCAPES[letter] ?? letter) ?? bare;
      if (!/^include(_dir|_if_exists)?$/.test(name)) return [[name, value] as const];
      const path = resolve(dirname(file), value);
      const included = name === 'include_dir' ? configFilesIn(layout, path) : [path];
      return included.filter(follows).flatMap((each) => entriesOf(layout, each, follows, depth + 1));
    });
}

export const configFilesIn = (layout: ConfigReader, directory: string): readonly string[] =>
  layout
    .list(directory)
    .filter((name) => /^[^.].*\.conf$/.test(name))
    .toSorted()
    .map((name) => join(directory, name));

export const settingsText = (values: Iterable<readonly [string, string]>): string =>
  [...values].map(([name, value]) => settingLine(name, value)).join('');

export const isOn = (value: string | undefined): boolean => /^(on|true|yes|1)$/i.test(value ?? '');
