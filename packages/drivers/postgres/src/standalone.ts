// Keeps a configuration ready on which the data run without Reknit, for pg_upgrade and for a server that leaves. The files in the data
// will not do: they lack `hba:` and the archive, and an adopted one may name the synchronous replicas of its former manager.
import { join } from 'node:path';
import { attempt } from '@reknit/base';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import { readRules } from './access-rules.js';
import { readSettings, settingsText } from './config-file.js';
import { configFile, defaults, inheritable, userSettings, valuesOf } from './configuration.js';
import type { Layout } from './layout.js';
import type { Site } from './site.js';

/** The packages of Debian and Red Hat put the socket here, where only the user `postgres` may write. */
const PACKAGED_SOCKETS = '/var/run/postgresql';

/** For any other user it names the default of PostgreSQL's own builds. */
const socketsFor = ({ uid }: Layout): Readonly<Record<string, string>> =>
  attempt(() => fs.statSync(PACKAGED_SOCKETS).uid) === uid ? {} : { unix_socket_directories: '/tmp' };

/** It comes after the server's own files are written. A full disk must not prevent a start. */
export function writeStandalone({ layout, instance }: Site): void {
  const directory = layout.inOwn('standalone');
  const writeRules = (name: string, declared: readonly string[] = []): void =>
    layout.write(join(directory, name), [...declared, ...readRules(layout, layout.inData(name)), ''].join('\n'));
  attempt(() => {
    const kept = [...readSettings(layout, configFile(layout))].filter(([name]) =>
      /^(port|listen_addresses|wal_log_hints)$/.test(name),
    );
    const chosen = [...inheritable(userSettings(layout)), ...valuesOf(instance.settings)];
    layout.makeDirectory(directory);
    layout.write(
      join(directory, 'postgresql.conf'),
      settingsText(new Map([...Object.entries({ ...defaults(layout), ...socketsFor(layout) }), ...chosen, ...kept])),
    );
    writeRules('pg_hba.conf', instance.settings.hba);
    writeRules('pg_ident.conf');
  });
}
