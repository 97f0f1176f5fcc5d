// Finds the secrets of a backup, so that they can be removed from messages and bundles.
import { envFileEntries } from '@reknit/drivers';
import type { BackupSettings } from './settings.js';

const SECRET_NAME = /^AWS_.*(?:KEY|TOKEN)/;

export const backupCredentials = ({ envFile }: BackupSettings, environment: NodeJS.ProcessEnv): readonly string[] =>
  [...envFileEntries({ envFiles: envFile === undefined ? [] : [envFile] }), ...Object.entries(environment)].flatMap(
    ([name, value]) => (SECRET_NAME.test(name) && value !== undefined ? [value] : []),
  );
