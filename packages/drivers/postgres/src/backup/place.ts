// Turns `backup:` into the options of pgBackRest. They hold secrets, so they never become arguments.
import { delimiter, resolve } from 'node:path';
import { BackupError, bucketAccess, fingerprintOf, readingsOf, readKeyFile } from '@reknit/backup/files';
import { attempt } from '@reknit/base';
import { type DatabaseBackupSettings, isInS3 } from '@reknit/config';
import { placeOfHistory } from '@reknit/databases';
import { historyOf } from '@reknit/failover';
import type { Launch } from '@reknit/launch';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import { datasetOf } from '../data-directory.js';
import type { Site } from '../site.js';
import { bucketOptionsAmong, type Options, requireAccepted } from './options.js';

export const NO_KEY = 'plain';

const DEFAULTS: Options = { 'compress-type': 'zst' };

export interface Place {
  /** The repository of the history, which is `root` or lies below it. */
  readonly to: string;
  readonly root: string;
  readonly history: string;
  /** The path of pgBackRest. */
  readonly program: string;
  readonly options: Options;
  /** The fingerprint of the key, or `NO_KEY`. */
  readonly key: string;
  /** The passphrase of each reading of the key file, by its fingerprint. */
  readonly passphrases: ReadonlyMap<string, string>;
  /** Reads the credentials again. It is absent unless they are in a file. */
  readonly readCredentials: (() => Promise<Options>) | undefined;
}

/** The stanza names the database, so that pgBackRest itself refuses an unmounted folder and the repository of another database. */
export const stanzaOf = (systemIdentifier: string): string => `reknit-${systemIdentifier}`;

export const ownHistory = ({ layout }: Site): string => historyOf(attempt(() => datasetOf(layout.data)));

/** The key and the credentials are read each time, so that another program can renew them. */
export async function openPlace({ instance, layout }: Site, settings: DatabaseBackupSettings, history: string): Promise<Place> {
  const { to: root, keyFile } = settings;
  const to = placeOfHistory(root, history);
  const program = findPgBackRest(instance.launch());
  const key = keyFile === undefined ? undefined : await readKeyFile(keyFile);
  const bucket = isInS3(to) ? await bucketAccess({ ...settings, to }) : undefined;
  const options = {
    ...DEFAULTS,
    ...settings.pgbackrest,
    ...(bucket === undefined ? { 'repo1-path': to } : { ...bucketOptions(bucket, settings), ...(await credentialsOf(bucket)) }),
    ...(key && { 'repo1-cipher-type': 'aes-256-cbc', 'repo1-cipher-pass': passphraseOf(key.export()) }),
    'lock-path': layout.inOwn('pgbackrest'),
    // A restore empties the spool, and the default one may be that of another installation.
    'spool-path': layout.inOwn('pgbackrest'),
    'log-level-console': 'off',
    'log-level-file': 'off',
    'log-level-stderr': 'error',
    'log-timestamp': 'n',
  };
  const passphrases = new Map(key && readingsOf(key).map((each) => [fingerprintOf(each), passphraseOf(each.export())]));
  const readCredentials = bucket === undefined || settings.envFile === undefined ? undefined : () => credentialsOf(bucket);
  return {
    to,
    root,
    history,
    program,
    options,
    key: key === undefined ? NO_KEY : fingerprintOf(key),
    passphrases,
    readCredentials,
  };
}

export const withOptions = (place: Place, options: Options | undefined): Place => ({
  ...place,
  options: { ...place.options, ...options },
});

/** The file may be missing or incomplete while it is renewed, and the known credentials then stay. */
export const withFreshCredentials = async (place: Place): Promise<Place> => {
  const fresh = await place.readCredentials?.().catch(() => undefined);
  const { 'repo1-s3-token': _expired, ...options } = place.options;
  return fresh === undefined ? place : withOptions({ ...place, options }, fresh);
};

/** A key of one word is the passphrase, which makes a restore without Reknit easy. */
const passphraseOf = (key: Buffer): string => key.toString(/^[!-~]+$/.test(key.toString('latin1')) ? 'latin1' : 'hex');

type Bucket = Awaited<ReturnType<typeof bucketAccess>>;

async function credentialsOf({ credentials }: Bucket): Promise<Options> {
  const { accessKeyId, secretAccessKey, sessionToken } = await credentials();
  return {
    'repo1-s3-key': accessKeyId,
    'repo1-s3-key-secret': secretAccessKey,
    ...(sessionToken && { 'repo1-s3-token': sessionToken }),
  };
}

function bucketOptions({ url, bucket, region, prefix, variables }: Bucket, settings: DatabaseBackupSettings): Options {
  const { host, pathname } = new URL(url);
  requireHttps(url);
  return {
    ...bucketOptionsAmong(variables),
    'repo1-type': 's3',
    'repo1-path': `/${prefix.slice(0, -1)}`,
    'repo1-s3-bucket': bucket,
    'repo1-s3-region': region,
    'repo1-s3-endpoint': pathname === '/' ? host.slice(bucket.length + 1) : host,
    'repo1-s3-uri-style': pathname === '/' ? 'host' : 'path',
    // The other types ask a metadata service.
    'repo1-s3-key-type': 'shared',
    ...(settings.caFile && { 'repo1-storage-ca-file': settings.caFile }),
  };
}

function requireHttps(url: string): void {
  if (/^http:/i.test(url))
    throw new BackupError(
      'bad-setting',
      'pgBackRest reaches S3 only over TLS: use an https:// endpoint, and name a private authority in  caFile:',
    );
}

function findPgBackRest({ env, cwd }: Launch['options']): string {
  const candidates = (env.PATH ?? process.env.PATH ?? '').split(delimiter).map((each) => resolve(cwd, each, 'pgbackrest'));
  const program = candidates.find((each) => fs.existsSync(each));
  if (program !== undefined) return program;
  throw new BackupError(
    'bad-setting',
    'the backup needs pgBackRest, which is not in the PATH: install it on every host, for example with  apt install pgbackrest',
  );
}

/** Checks what can be known without touching the place. */
export function requireUsable({ endpoint = '', keyFile, pgbackrest }: DatabaseBackupSettings, options: Launch['options']): void {
  const program = findPgBackRest(options);
  if (pgbackrest !== undefined) requireAccepted(program, { ...DEFAULTS, ...pgbackrest }, options.ids);
  requireHttps(endpoint);
  if (keyFile !== undefined && !fs.existsSync(keyFile))
    throw new Error(`the backup's key ${keyFile} is missing: put it back, or make a first one with  openssl rand -hex 32`);
}
