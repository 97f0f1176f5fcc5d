// The configuration of a server that is adopted. Debian keeps it outside the data, where no clone would find it, so it is copied in.
import { dirname, join, resolve } from 'node:path';
import { attempt, readJson } from '@reknit/base';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import * as v from 'valibot';
import { linesOf, readRules } from './access-rules.js';
import { readSettings, settingsText, type Values } from './config-file.js';
import { inheritable, userSettings } from './configuration.js';
import { digestOf, GENERATED, type Generated } from './generated-file.js';
import type { Layout } from './layout.js';
import { settingLine } from './names.js';

const DEBIAN_CLUSTERS = '/etc/postgresql';

/** Only the group ssl-cert may read Debian's default key, and each host has another one. */
const DEBIAN_TLS = [
  ['ssl_cert_file', '/etc/ssl/certs/ssl-cert-snakeoil.pem', 'server.crt'],
  ['ssl_key_file', '/etc/ssl/private/ssl-cert-snakeoil.key', 'server.key'],
] as const;

export interface Found {
  readonly file: string;
  /** Where pg_hba.conf is, unless the settings name it. */
  readonly directory: string;
  readonly settings: Values;
}

/** @throws if Debian would start the server too */
export function findConfiguration(layout: Layout): Found {
  const lastCommand = layout.readText(layout.inData('postmaster.opts'));
  // Data that Reknit has run, or that pg_upgrade has made of them, have their files. Debian's originals are older.
  if (lastCommand.includes(`${layout.own}/`))
    return { file: layout.inData('postgresql.conf'), directory: layout.data, settings: inheritable(userSettings(layout)) };
  // -D may name a directory that holds only the configuration.
  const directory = resolve(layout.data, /"-D" "(\/[^"]+)"/.exec(lastCommand)?.[1] ?? '.');
  const named = /"(?:--)?config[-_]file=([^"]+)"/.exec(lastCommand)?.[1];
  const candidates = [...(lastCommand === '' ? [] : [resolve(directory, named ?? 'postgresql.conf')]), ...debianFilesOf(layout)];
  const file = candidates.find((each) => !each.includes('.reknit/') && fs.existsSync(each)) ?? layout.inData('postgresql.conf');
  const startFile = join(dirname(file), 'start.conf');
  if (/^\s*auto\b/m.test(layout.readText(startFile)))
    throw new Error(
      `the system starts this server at each boot, which could make a second primary: write  manual  into ${startFile}`,
    );
  return { file, directory: fs.existsSync(directory) ? directory : layout.data, settings: userSettings(layout, file) };
}

function debianFilesOf(layout: Layout): readonly string[] {
  const below = (directory: string): readonly string[] => layout.list(directory).map((name) => join(directory, name));
  const isOfData = (file: string): boolean =>
    attempt(() => fs.realpathSync(readSettings(layout, file).get('data_directory') ?? file)) === fs.realpathSync(layout.data);
  return below(DEBIAN_CLUSTERS)
    .flatMap(below)
    .map((cluster) => join(cluster, 'postgresql.conf'))
    .filter(isOfData);
}

const originalsOf = ({ data }: Layout, { file, directory, settings }: Found): Readonly<Record<Generated, string>> => ({
  'postgresql.conf': file,
  'pg_hba.conf': resolve(data, settings.get('hba_file') ?? join(directory, 'pg_hba.conf')),
  'pg_ident.conf': resolve(data, settings.get('ident_file') ?? join(directory, 'pg_ident.conf')),
});

/** The original files stay as they are. */
export function adoptConfiguration(layout: Layout, found: Found): void {
  const { file, settings } = found;
  for (const name of ['pg_hba.conf', 'pg_ident.conf'] as const) copyRules(layout, originalsOf(layout, found)[name], name);
  recordOriginals(layout, found);
  if (file === layout.inData('postgresql.conf')) return;
  const values = new Map(inheritable(settings));
  for (const [setting, path, name] of DEBIAN_TLS) {
    const content = values.get(setting) === path ? attempt(() => fs.readFileSync(path)) : undefined;
    if (content === undefined) continue;
    layout.write(layout.inData(name), content);
    values.set(setting, name);
  }
  layout.write(layout.inData('postgresql.conf'), `# Reknit has copied these settings from ${file}.\n${settingsText(values)}`);
}

/** The copy keeps its comments, unless it refers to other files, which the other hosts do not have. */
function copyRules(layout: Layout, from: string, name: Generated): void {
  const content = layout.read(from);
  if (content === undefined) return;
  const rules = readRules(layout, from).join('\n');
  const standsAlone = from === layout.inData(name) || rules === linesOf(content.toString()).join('\n');
  layout.write(layout.inData(name), standsAlone ? content : `# Reknit has copied these rules from ${from}.\n${rules}\n`);
}

/** Each file outside the data, with the digests of the entries that it had when its copy last agreed with it. */
const ORIGINALS = v.array(v.object({ name: v.picklist(GENERATED), path: v.string(), entries: v.array(v.string()) }));

const recordFile = (layout: Layout): string => layout.inOwn('originals.json');

function entriesOf(layout: Layout, name: Generated, path: string): string[] {
  if (name !== 'postgresql.conf') return readRules(layout, path).map(digestOf);
  return [...inheritable(userSettings(layout, path))].map((setting) => digestOf(settingLine(...setting))).toSorted();
}

function recordOriginals(layout: Layout, found: Found | undefined): void {
  const paths = found && originalsOf(layout, found);
  const originals = GENERATED.flatMap((name) => {
    const path = paths?.[name] ?? layout.inData(name);
    return path === layout.inData(name) ? [] : [{ name, path, entries: entriesOf(layout, name, path) }];
  });
  layout.write(recordFile(layout), JSON.stringify(originals));
}

/** Names the originals with an edit that their copies lack. Debian's files for these data count on every host. */
export function editedOriginals(layout: Layout): readonly string[] {
  const known = readJson(ORIGINALS, () => layout.readText(recordFile(layout)));
  if (known === undefined) {
    const [file] = attempt(() => debianFilesOf(layout)) ?? [];
    recordOriginals(
      layout,
      file === undefined ? undefined : { file, directory: dirname(file), settings: userSettings(layout, file) },
    );
    return [];
  }
  const problems: string[] = [];
  for (const original of known.filter(({ path }) => fs.existsSync(path))) {
    const { name, path, entries: before } = original;
    const now = entriesOf(layout, name, path);
    if (hasSameEdit(entriesOf(layout, name, layout.inData(name)), { before, now })) original.entries = now;
    else
      problems.push(
        `${path} was edited, but the server does not read it: make the same change in ${layout.inData(name)} on every host, and reload`,
      );
  }
  layout.write(recordFile(layout), JSON.stringify(known));
  return problems;
}

function hasSameEdit(copy: readonly string[], { before, now }: Record<'before' | 'now', readonly string[]>): boolean {
  if (before.join() === now.join()) return true;
  const changed = [...before, ...now].filter((entry) => before.includes(entry) !== now.includes(entry));
  const hasSameOrder = copy.filter((entry) => now.includes(entry)).join() === now.filter((entry) => copy.includes(entry)).join();
  return hasSameOrder && changed.every((entry) => copy.includes(entry) === now.includes(entry));
}
