// Gives restored data the instance's present configuration. That is not in the WAL, so a backup has the one of its own day.
import { dirname, join, resolve } from 'node:path';
import { attempt } from '@reknit/base';
import { entriesOf } from '@reknit/databases';
import { withAncestors } from '@reknit/launch';
import { copyTree, MB, removeTree, syncDirectory } from '@reknit/linux';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import { readRules } from '../access-rules.js';
import { type ConfigReader, readSettings } from '../config-file.js';
import { chosenSettings } from '../configuration.js';
import { readControl } from '../data-directory.js';
import type { Layout } from '../layout.js';
import type { Site } from '../site.js';

/** These names at the top of the data hold state or logs. */
const NO_CONFIGURATION =
  /^(PG_VERSION|base|global|pg_[a-z_]+|postmaster\..*|backup_(label|manifest).*|tablespace_map.*|.*\.(signal|log)|promote|current_logfiles|reknit[-.].*)$/;
/** A larger file that no setting names is a dump or a log. */
const UNNAMED_BYTES_MAX: number = MB;
const NAMES_A_PATH = /^(ssl_\w+_(file|dir)|krb_server_keyfile)$/;

export const keepsConfiguration = (layout: Layout, origin: string | undefined): boolean =>
  origin !== undefined && attempt(() => readControl(layout.data)?.dataset) === origin;

/** It does nothing unless the instance has data of the same database. It can be repeated. */
export async function keepConfiguration(site: Site, restored: string): Promise<void> {
  const { layout } = site;
  if (!keepsConfiguration(layout, readControl(restored)?.dataset)) return;
  const names = [...new Set([...looseFiles(layout.data), ...looseFiles(restored), ...namedPaths(site)])];
  // A directory comes before what it holds.
  for (const name of names.toSorted()) {
    const [from, to] = [layout.inData(name), join(restored, name)];
    const isPresent = attempt(() => fs.lstatSync(from)) !== undefined;
    // No server starts without these, so a restore brings lost ones back.
    if (!isPresent && /^(postgresql|pg_hba)\.conf$/.test(name)) continue;
    await removeTree(to);
    if (!isPresent) continue;
    for (const parent of withAncestors(dirname(to)).toReversed()) if (!fs.existsSync(parent)) layout.makeDirectory(parent);
    await copyTree({ from, to });
    syncDirectory(dirname(to));
  }
  syncDirectory(restored);
}

/** Returns the files and links at the top, such as certificates and scripts. */
const looseFiles = (data: string): readonly string[] =>
  entriesOf(data).flatMap((path) => {
    const [name, stats] = [path.slice(data.length + 1), attempt(() => fs.lstatSync(path))];
    return stats?.isDirectory() === false && stats.size <= UNNAMED_BYTES_MAX && !NO_CONFIGURATION.test(name) ? [name] : [];
  });

/** Returns what the configuration includes or names in the data. A link stands for all that lies behind it. */
function namedPaths(site: Site): readonly string[] {
  const { layout } = site;
  const { data } = layout;
  const paths = [...chosenSettings(site)].flatMap(([name, value]) =>
    NAMES_A_PATH.test(name) ? [value.replace(/^FILE:/, '')] : [],
  );
  const noting = (path: string): string => {
    paths.push(path);
    return path;
  };
  const reader: ConfigReader = {
    data,
    read: (path) => layout.read(noting(path)),
    readText: (path) => layout.readText(noting(path)),
    list: (path) => layout.list(noting(path)),
  };
  for (const name of ['postgresql.conf', 'postgresql.auto.conf']) readSettings(reader, layout.inData(name));
  for (const name of ['pg_hba.conf', 'pg_ident.conf']) readRules(reader, layout.inData(name));
  const inData = (path: string): readonly string[] =>
    withAncestors(resolve(data, path)).filter((each) => each.startsWith(`${data}/`));
  const targets = paths.flatMap((path) => attempt(() => fs.realpathSync(resolve(data, path))) ?? []);
  return [...paths, ...targets]
    .map(inData)
    .flatMap((chain) => chain.findLast((each) => attempt(() => fs.lstatSync(each).isSymbolicLink())) ?? chain[0] ?? [])
    .map((path) => path.slice(data.length + 1))
    .filter((name) => !/^(base|global|pg_wal|pg_tblspc)(\/|$)/.test(name));
}
