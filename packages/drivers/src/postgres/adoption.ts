// The configuration of a server that is adopted. Debian keeps it outside the data, where no clone would find it, so it is copied in.
import fs from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { attempt } from '@reknit/base';
import { listDirectory, readText } from '../process/proc-table.js';
import { readSettings, settingsText, type Values } from './config-file.js';
import { inheritable } from './configuration.js';
import type { Layout } from './layout.js';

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
  const lastCommand = readText(layout.inData('postmaster.opts'));
  // -D may name a directory that holds only the configuration.
  const directory = resolve(layout.data, /"-D" "(\/[^"]+)"/.exec(lastCommand)?.[1] ?? '.');
  const named = /"(?:--)?config[-_]file=([^"]+)"/.exec(lastCommand)?.[1];
  const candidates = [...(lastCommand === '' ? [] : [resolve(directory, named ?? 'postgresql.conf')]), ...debianFilesOf(layout)];
  const file = candidates.find((each) => !each.includes('.reknit/') && fs.existsSync(each)) ?? layout.inData('postgresql.conf');
  const startFile = join(dirname(file), 'start.conf');
  if (/^\s*auto\b/m.test(readText(startFile)))
    throw new Error(
      `the system starts this server at each boot, which could make a second primary: write  manual  into ${startFile}`,
    );
  return { file, directory: fs.existsSync(directory) ? directory : layout.data, settings: readSettings(file) };
}

function debianFilesOf({ data }: Layout): readonly string[] {
  const below = (directory: string): readonly string[] => listDirectory(directory).map((name) => join(directory, name));
  const isOfData = (file: string): boolean =>
    attempt(() => fs.realpathSync(readSettings(file).get('data_directory') ?? file)) === fs.realpathSync(data);
  return below(DEBIAN_CLUSTERS)
    .flatMap(below)
    .map((cluster) => join(cluster, 'postgresql.conf'))
    .filter(isOfData);
}

/** The original files stay as they are. */
export function adoptConfiguration(layout: Layout, { file, directory, settings }: Found): void {
  const copy = (from: string, name: string): boolean => {
    const content = attempt(() => fs.readFileSync(from));
    if (content !== undefined) layout.write(layout.inData(name), content);
    return content !== undefined;
  };
  copy(resolve(layout.data, settings.get('hba_file') ?? join(directory, 'pg_hba.conf')), 'pg_hba.conf');
  copy(resolve(layout.data, settings.get('ident_file') ?? join(directory, 'pg_ident.conf')), 'pg_ident.conf');
  if (file === layout.inData('postgresql.conf')) return;
  const values = new Map(inheritable(settings));
  for (const [setting, path, name] of DEBIAN_TLS) if (values.get(setting) === path && copy(path, name)) values.set(setting, name);
  layout.write(layout.inData('postgresql.conf'), `# Reknit has copied these settings from ${file}.\n${settingsText(values)}`);
}
