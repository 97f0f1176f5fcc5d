// Reads the user's pg_hba.conf and pg_ident.conf as lists of rules that mean the same in any directory.
import { dirname, resolve } from 'node:path';
import { attempt } from '@reknit/base';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import { type ConfigReader, configFilesIn, INCLUDE_DEPTH_MAX } from './config-file.js';
import { majorOf } from './data-directory.js';

/** A list goes on after a comma and a space. */
const FIELD = /(?:"[^"]*"?|,\s*|[^\s",])+/g;
const ITEM = /(?:"[^"]*"?|[^\s",])+/g;

const fieldsOf = (rule: string): readonly string[] => rule.match(FIELD) ?? [];
const itemsOf = (field: string): readonly string[] => field.match(ITEM) ?? [];

/** Drops comments and empty lines, joins continued lines, and leaves one space between fields. */
export const linesOf = (text: string): readonly string[] =>
  text
    .replace(/\\\r?\n/g, '')
    .split('\n')
    .map((line) => fieldsOf(/^(?:"[^"]*"?|[^"#])*/.exec(line)![0]).join(' '))
    .filter((line) => line !== '');

/** Included files and `@` lists are put in place. A missing one keeps its absolute path, so that the server reports it. */
export function readRules(layout: ConfigReader, file: string, depth = 0): readonly string[] {
  const pathOf = (name: string): string => resolve(dirname(file), name.replaceAll('"', ''));
  const read = (path: string): readonly string[] | undefined =>
    depth < INCLUDE_DEPTH_MAX && layout.read(path) !== undefined ? readRules(layout, path, depth + 1) : undefined;
  const expand = (item: string): string => {
    if (!/^@./.test(item)) return item;
    const path = pathOf(item.slice(1));
    return read(path)?.flatMap(itemsOf).join(',') || `@"${path}"`;
  };
  const text = layout.readText(file);
  // Version 13 has no continued lines, so a backslash at the end of a comment must not hide the next rule.
  return linesOf(majorOf(layout.data) === 13 ? text.replace(/\\$/gm, '\\ ') : text).flatMap((line) => {
    const [, directive, name = ''] = /^(include(?:_dir|_if_exists)?) ("[^"]+"|\S+)$/.exec(line) ?? [];
    if (directive === undefined) return [line.replace(ITEM, expand)];
    if (directive === 'include_dir' && !fs.existsSync(pathOf(name))) return [`include_dir "${pathOf(name)}"`];
    const paths = directive === 'include_dir' ? configFilesIn(layout, pathOf(name)) : [pathOf(name)];
    return paths.flatMap((path) => read(path) ?? (directive === 'include_if_exists' ? [] : [`include "${path}"`]));
  });
}

/** A rule that trusts all users was not written for a role that Reknit adds. Puts a rule before it that asks for its password. */
export function withoutTrustIn(role: string, rule: string): readonly string[] {
  const [type = '', databases = '', users = '', ...rest] = fieldsOf(rule);
  const method = rest.findLastIndex((field) => !field.includes('='));
  const isPatternFor = (user: string): boolean =>
    user.startsWith('/') && attempt(() => new RegExp(user.slice(1)).test(role)) !== false;
  const mayMatch = itemsOf(users).some(
    (user) => user === 'all' || user === '+pg_monitor' || isPatternFor(user.replaceAll('"', '')),
  );
  if (!mayMatch || rest[method]?.replaceAll('"', '') !== 'trust') return [rule];
  return [[type, databases, role, ...rest.with(method, 'scram-sha-256')].join(' '), rule];
}
