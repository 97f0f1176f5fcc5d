// Reads `backup:`: where the continuous backup goes, and its schedules. No message quotes a URL, because it may hold a password.
import { resolve } from 'node:path';
import { formatDuration } from '@reknit/base';
import { BACKUP_DEFAULTS, type BackupSettings, isInS3 } from '../agent/backup/settings.js';
import type { Field, Fields } from './yaml-reader.js';

const PLACE = 'a folder, or s3://bucket/prefix';
const CREDENTIALS = 'put AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY into a file, and name it with  envFile:';
const INTERVAL = { minMs: 1000 };
const RETENTION = { minMs: 1000, maxDays: 3650 };

/** @param directory the absolute path against which relative paths are resolved */
export function readBackup(field: Field, directory: string): BackupSettings | undefined {
  if (!field.isMap) {
    const to = readPlace(field, directory);
    return to === undefined ? undefined : { to, ...BACKUP_DEFAULTS };
  }
  const fields = field.fields(PLACE)!;
  const to = readPlace(fields.get('to'), directory);
  const service = readService(fields, to, directory);
  const keyFile = fields.get('keyFile').text('the path of a file with 32 random bytes');
  const oldKeys = readOldKeys(fields.get('oldKeyFiles'), directory);
  const everyMs = fields.get('every').duration(INTERVAL) ?? BACKUP_DEFAULTS.everyMs;
  const keepMs = fields.get('keep').duration(RETENTION) ?? BACKUP_DEFAULTS.keepMs;
  const verifyEveryMs = fields.get('verifyEvery').duration(INTERVAL) ?? BACKUP_DEFAULTS.verifyEveryMs;
  if (keepMs < everyMs) fields.get('keep').wrong(`at least the time between two snapshots, ${formatDuration(everyMs)}`);
  fields.close();
  if (to === undefined) return undefined;
  const key = keyFile === undefined ? {} : { keyFile: resolve(directory, keyFile) };
  return { to, ...service, ...key, ...oldKeys, everyMs, keepMs, verifyEveryMs };
}

function readOldKeys(field: Field, directory: string): Pick<BackupSettings, 'oldKeyFiles'> {
  const paths = field.isPresent
    ? field.list('a list of key files').flatMap((item) => item.text('the path of a key file') ?? [])
    : [];
  return paths.length === 0 ? {} : { oldKeyFiles: paths.map((path) => resolve(directory, path)) };
}

function readPlace(field: Field, directory: string): string | undefined {
  const to = field.isPresent ? field.text(PLACE) : field.wrong(PLACE);
  if (to === undefined) return undefined;
  if (!/^(?:[a-z][a-z0-9+.-]*:\/|s3:)/i.test(to)) return resolve(directory, to);
  if (!isInS3(to))
    return field.fail(`is another kind of URL: expected ${PLACE}; the address of an S3-compatible service goes into  endpoint:`);
  if (/[@?]/.test(to)) return field.fail(`has credentials or a query: ${CREDENTIALS}`);
  return /^s3:\/\/[\w.-]+(?:\/|$)/.test(to) ? to : field.fail('names no bucket: expected s3://bucket/prefix');
}

type Service = Pick<BackupSettings, 'endpoint' | 'region' | 'envFile'>;

function readService(fields: Fields, to: string | undefined, directory: string): Service {
  const endpoint = readEndpoint(fields.get('endpoint'));
  const region = fields.get('region').text('a region, such as eu-west-1');
  const envFile = fields.get('envFile').text('the path of a file with the credentials for S3');
  if (to !== undefined && !isInS3(to))
    for (const name of ['endpoint', 'region', 'envFile'].filter((each) => fields.get(each).isPresent))
      fields.failAt(name, 'is for S3, but the backup goes to a folder: remove it, or write  to: s3://bucket/prefix');
  return {
    ...(endpoint === undefined ? {} : { endpoint }),
    ...(region === undefined ? {} : { region }),
    ...(envFile === undefined ? {} : { envFile: resolve(directory, envFile) }),
  };
}

function readEndpoint(field: Field): string | undefined {
  const expected = 'a URL, such as https://s3.example.com:9000';
  const url = field.text(expected);
  if (url === undefined) return undefined;
  if (/[@?]/.test(url)) return field.fail(`has credentials or a query: ${CREDENTIALS}`);
  return /^https?:\/\/./.test(url) && URL.canParse(url) ? url : field.wrong(expected);
}
