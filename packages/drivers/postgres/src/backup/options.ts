// The forms in which pgBackRest takes its options, and the further options of a user.
import { spawnSync } from 'node:child_process';
import { whyOptionIsReserved } from '@reknit/config';
import type { Launch } from '@reknit/launch';

export type Options = Readonly<Record<string, string>>;

export const asVariables = (options: Options): Record<string, string> =>
  Object.fromEntries(
    Object.entries(options).map(([name, value]) => [`PGBACKREST_${name.toUpperCase().replaceAll('-', '_')}`, value]),
  );

export const asConfiguration = (options: Options): string =>
  Object.entries(options).reduce((text, [name, value]) => {
    // The environment separates the values of this option by colons, and a file repeats its line.
    const values = name === 'repo1-storage-tag' ? value.split(':') : [value];
    return text + values.map((each) => `${name}=${each}\n`).join('');
  }, '[global]\n');

/** Options of the bucket may stand beside its credentials, because some are secret, and a restore with --from needs them too. */
export const bucketOptionsAmong = (variables: Readonly<Record<string, string | undefined>>): Options =>
  Object.fromEntries(
    Object.entries(variables).flatMap(([variable, value]) => {
      const name = /^PGBACKREST_(REPO1_(?:S3|STORAGE)_\w+)$/.exec(variable)?.[1]?.toLowerCase().replaceAll('_', '-');
      return name && value && whyOptionIsReserved(name) === undefined ? [[name, value]] : [];
    }),
  );

/** Both only read their options, because the second lacks its segment. */
const CHECKS = [
  ['help', 'backup'],
  ['archive-push', '--stanza=none'],
] as const;

/** pgBackRest would ignore a misspelt option, and a wrong value would stop the archive. */
export function requireAccepted(program: string, options: Options, ids: Launch['options']['ids']): void {
  const env = asVariables({ ...options, 'log-level-console': 'off', 'log-level-stderr': 'warn' });
  for (const words of CHECKS) {
    const { stderr } = spawnSync(program, ['--no-config', ...words], { ...ids, env, cwd: '/', encoding: 'utf8', timeout: 5000 });
    const objection = /(?<=environment contains )invalid option.*|(?<=\[032\]: ).*/.exec(stderr ?? '')?.[0];
    if (objection !== undefined)
      throw new Error(
        `pgBackRest refuses backup.pgbackrest (${objection}): see  pgbackrest help backup  for this host's version`,
      );
  }
}
