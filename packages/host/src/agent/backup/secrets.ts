// Finds the secrets of a backup, so that they can be removed from messages and bundles.
import { readFileSync, statSync } from 'node:fs';
import { attempt, parseCredentials } from '@reknit/base';
import type { BackupSettings } from '@reknit/config';

const SECRET_NAME = /^(?:AWS|PGBACKREST)_.*(?:KEY|TOKEN)/;

export const backupCredentials = ({ envFile }: BackupSettings, environment: NodeJS.ProcessEnv): readonly string[] =>
  [...entriesOf(envFile), ...Object.entries(environment)].flatMap(([name, value]) =>
    SECRET_NAME.test(name) && value !== undefined ? [value] : [],
  );

/** The backup cannot have used a file that is unreadable. Opening a named pipe would block. */
function entriesOf(path: string | undefined): readonly (readonly [string, string])[] {
  if (path === undefined) return [];
  return attempt(() => (statSync(path).isFile() ? Object.entries(parseCredentials(readFileSync(path))) : [])) ?? [];
}
