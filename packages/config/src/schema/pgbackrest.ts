// `backup.pgbackrest` passes further options to pgBackRest, except those on which a promise of Reknit's rests.
import * as v from 'valibot';
import { anyMap, omitEmpty, type Schema, storedAs } from './schema.js';
import * as stored from './stored-form.js';

/** The names lack `repo1-`. Those that begin with `db-` are older names of the options `pg1-`. */
const RESERVED: readonly (readonly [RegExp, string])[] = [
  [
    /^(path|type|s3-(bucket|endpoint|region|uri-style)|(s3|storage)-ca-file|repo|repo\d+-.*|(host|azure|gcs|sftp|backup(?!-standby))(-.*)?)$/,
    'Reknit sets the destination: use  to: ,  endpoint: ,  region:  and  caFile:',
  ],
  [/^s3-(key(-.*)?|token|role|process-cmd|sts-host)$/, 'Reknit sets the credentials: use  envFile:'],
  [/^cipher-/, 'Reknit sets the encryption: use  keyFile:'],
  [/^(retention-.*|expire-auto|set|oldest)$/, 'Reknit removes a backup only when a later one is verified: use  keep:'],
  [
    /^(archive-(?!timeout$).*|checksum-page.*|page-header-check|exclude|online|force|resume|dry-run|backup-standby|bundle|hardlink)$/,
    'Reknit could not tell whether the backup is complete: remove it',
  ],
  [
    /^(pg\d*|db\d*(?!-timeout)|target|recovery|tablespace|link|log|config|cmd|stanza|lock|spool|annotation|output|filter|sort|recurse|raw|ignore-missing)(-|$)/,
    'Reknit depends on its own value: remove it',
  ],
];

/** Returns why a user may not set this option. */
export const whyOptionIsReserved = (name: string): string | undefined =>
  RESERVED.find(([pattern]) => pattern.test(name.replace(/^repo1?-/, '')))?.[1];

function objectionTo(name: string): string | undefined {
  if (!/^(?!no-|reset-)[a-z][a-z\d]*(-[a-z\d]+)*$/.test(name))
    return 'is not the name of an option: write it as in pgbackrest.conf, such as  compress-level: 6  or  start-fast: n';
  if (name.endsWith('-sse-customer-key'))
    return 'is a secret: put PGBACKREST_REPO1_S3_SSE_CUSTOMER_KEY into the  envFile:  of the backup';
  const why = whyOptionIsReserved(name);
  return why && `cannot be set, because ${why}`;
}

export const pgBackRestOptions: Schema<Readonly<Record<string, string>>> = storedAs(
  stored.record(stored.string),
  omitEmpty(
    anyMap(
      'a map of options, such as { compress-level: 6 }',
      v.record(v.string(), v.union([v.string(), v.number(), v.boolean()])),
      (given) =>
        Object.fromEntries(
          given.names.map((name) => {
            const [{ source = '' }, objection] = [given.get(name), objectionTo(name)];
            if (objection !== undefined) given.failAt(name, objection);
            else if (!/^\P{Cc}+$/u.test(source)) given.get(name).wrong('a value of one line');
            return [name.replace(/^repo-/, 'repo1-'), source.replace(/^true$/i, 'y').replace(/^false$/i, 'n')];
          }),
        ),
    ),
  ),
);
