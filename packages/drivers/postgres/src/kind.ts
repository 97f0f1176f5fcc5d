// `driver: postgres`. Its process is a script that the driver writes before each start, because only then are the version of the
// data and the place of the binaries known. The script becomes the postmaster.

import { attempt } from '@reknit/base';
import type { ReplicatedKind } from '@reknit/databases';
import { ADDRESS_VARIABLE } from '@reknit/kinds';
import { notReplaced, usersArchiveSetting } from './backup/archive-command.js';
import { requireUsable } from './backup/place.js';
import { connectClient, findLogin } from './client-command.js';
import { settingsInFiles, valuesOf } from './configuration.js';
import { requireOwnerPasswords } from './database-fields.js';
import { FIELDS, type PostgresSettings } from './fields.js';
import { knock } from './knock.js';
import { Layout, OWN_SUFFIX, START_SCRIPT } from './layout.js';
import { accountsOf } from './passwords.js';
import { PostgresDriver } from './postgres-driver.js';
import { costOf } from './reload.js';
import { requireRunnable } from './site.js';
import { hasUnloggedRelations } from './unlogged.js';

export const postgresKind: ReplicatedKind<PostgresSettings> = {
  fields: FIELDS,
  process: ({ data }) => ({
    command: ['/bin/sh', `${data}${OWN_SUFFIX}/${START_SCRIPT}`],
    ports: 5432,
    // SIGINT is the fast shutdown. It ends with a checkpoint, which may have to write all shared buffers.
    stop: { signal: 'SIGINT', grace: '2m' },
    // The port opens before recovery begins, so this does not limit the time of a recovery.
    start: { within: '2m' },
  }),
  async probe({ env, port, signal }) {
    await knock({ host: env[ADDRESS_VARIABLE] ?? '127.0.0.1', port: port ?? 0 }, signal);
    return { ok: true, detail: 'the postmaster accepts connections' };
  },
  replication: {
    modes: ['sync', 'strict', 'async'],
    asyncRestartForMs: 30_000,
    hasContinuousBackup: true,
    scheme: 'postgresql',
    directories: ({ data }) => [`${data}/pg_wal`, data],
    accounts: accountsOf,
    passwordsFrom: 'data',
    requireRunnable(settings, options) {
      requireRunnable(settings, options);
      requireOwnerPasswords(settings, options.env);
    },
    requireBackup(settings, options) {
      if (settings.backup === undefined) return;
      requireUsable(settings.backup, options);
      // The data may not exist yet, or may be closed to the user of this command.
      const inFiles = attempt(() => settingsInFiles(new Layout(settings.data, options))) ?? [];
      const setting = usersArchiveSetting(new Map([...inFiles, ...valuesOf(settings)]));
      if (setting !== undefined) throw new Error(notReplaced(setting));
    },
    costOf,
    connect: connectClient,
    findLogin,
    unreplicatedInFiles: ({ settings, launch }) =>
      hasUnloggedRelations(new Layout(settings.data, launch())) ? ['the rows of its unlogged tables'] : [],
    open: (instance) => new PostgresDriver(instance),
  },
};
