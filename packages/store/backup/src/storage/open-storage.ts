// Turns the settings of a user into a storage.
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { EnvFileError, parseCredentials } from '@reknit/base';
import { BackupError, messageOf } from '../errors.js';
import type { BackupClock } from '../time.js';
import { folderStorage } from './folder.js';
import type { S3Settings } from './s3.js';
import type { S3Credentials } from './s3-signature.js';
import type { Storage } from './storage.js';

export interface StorageSettings {
  /** A folder, or `s3://bucket/prefix`. */
  readonly to: string;
  /** The URL of an S3-compatible server. The default is AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, or Amazon's for the region. */
  readonly endpoint?: string | undefined;
  readonly region?: string | undefined;
  /** A file with lines of `NAME=value`, which is used instead of the environment. Each request reads its credentials again. */
  readonly envFile?: string | undefined;
}

type Environment = Readonly<Record<string, string | undefined>>;

const refuse = (message: string): BackupError => new BackupError('bad-setting', message);

/** It does not contact the storage yet. The S3 client is loaded only for an `s3://` place. */
export async function openStorage(
  settings: StorageSettings,
  clock: BackupClock,
  environment: Environment = process.env,
): Promise<Storage> {
  const { to } = settings;
  if (to !== '' && !/^s3:|^\w+:\/\//i.test(to)) return folderStorage(resolve(to));
  const access = await bucketAccess(settings, environment);
  const { s3Storage } = await import('./s3.js');
  return s3Storage({ place: to, ...access, clock });
}

/** Finds the address and the credentials of an `s3://` place. `variables` are all those of its env file. */
export async function bucketAccess(
  settings: StorageSettings,
  environment: Environment = process.env,
): Promise<
  Pick<S3Settings, 'url' | 'region' | 'prefix' | 'credentials'> & { readonly bucket: string; readonly variables: Environment }
> {
  const { to, envFile } = settings;
  const [, bucket, path = ''] = /^s3:\/\/([\w][\w.-]*)(?:\/(.*))?$/.exec(to) ?? [];
  const folders = path.split('/').filter((part) => part !== '');
  if (bucket === undefined || folders.some((part) => /^\.\.?$/.test(part)))
    throw refuse(
      'The destination of a backup must be a folder or s3://BUCKET/PREFIX. Give the URL of an S3 server as its endpoint.',
    );
  const readEnvironment = async (): Promise<Environment> => (envFile === undefined ? environment : await readEnvFile(envFile));
  const env = await readEnvironment();
  const endpoint = settings.endpoint || env.AWS_ENDPOINT_URL_S3 || env.AWS_ENDPOINT_URL;
  const address = bucketAddress({ bucket, endpoint, region: settings.region || env.AWS_REGION || env.AWS_DEFAULT_REGION });
  const source = envFile ?? 'the environment';
  credentialsIn(env, source);
  const credentials = async (): Promise<S3Credentials> => credentialsIn(await readEnvironment(), source);
  return {
    bucket,
    ...address,
    prefix: folders.map((part) => `${part}/`).join(''),
    credentials,
    variables: envFile === undefined ? {} : env,
  };
}

const AMAZON_HOST = /(?:^|\.)s3(?:-fips)?(?:\.dualstack)?[.-]([a-z]{2}(?:-[a-z]+)+-\d+)\.(?:vpce\.)?amazonaws\.com(?:\.cn)?$/;

/** Returns the URL of a bucket and the region to sign for. The default region is the one in Amazon's endpoint. Pure. */
export function bucketAddress({
  bucket,
  endpoint,
  region: given,
}: Pick<StorageSettings, 'endpoint' | 'region'> & { readonly bucket: string }): Pick<S3Settings, 'url' | 'region'> {
  const url = endpoint && URL.canParse(endpoint) ? new URL(endpoint) : undefined;
  if (endpoint && (url === undefined || !/^https?:$/.test(url.protocol) || url.href !== `${url.origin}/`))
    throw refuse('The S3 endpoint must be a URL without user or path, such as https://s3.example.com:9000.');
  const region = given || AMAZON_HOST.exec(url?.hostname ?? '')?.[1] || 'us-east-1';
  if (!/^[\w-]+$/.test(region)) throw refuse(`"${region}" is not a valid region. Give one such as eu-west-1.`);
  if (url !== undefined) return { url: bucketUrl(url, bucket), region };
  const host = `s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;
  // Amazon's certificate does not cover a host name with more dots, and the name of an old bucket may be no host name.
  return { url: /^[a-z\d-]+$/.test(bucket) ? `https://${bucket}.${host}` : `https://${host}/${bucket}`, region };
}

/** Alibaba's OSS and Tencent's COS refuse a bucket in the path. Their consoles show the endpoint with and without the bucket. */
const HOST_STYLE_SERVICE =
  /^(?:(?:s3\.)?oss-[a-z\d-]+\.aliyuncs\.com|cos(?:-internal)?\.[a-z\d-]+\.(?:myqcloud\.com|tencentcos\.cn))$/;

/** A `*` stands for the bucket. Any other host may begin with the bucket's name by chance, as backups.example.com does. */
function bucketUrl({ protocol, host, origin }: URL, bucket: string): string {
  const withoutBucket = host.startsWith(`${bucket}.`) ? host.slice(bucket.length + 1) : host;
  const service = /^\*\.(.+)/.exec(host)?.[1] ?? [host, withoutBucket].find((each) => HOST_STYLE_SERVICE.test(each));
  if ((service ?? host).includes('*'))
    throw refuse('A * stands for the bucket, and must begin the S3 endpoint, as in https://*.s3.example.com.');
  if (service === undefined) return `${origin}/${bucket}`;
  if (/[A-Z_]/.test(bucket))
    throw refuse(`The bucket ${bucket} cannot be part of a host name. Use one without capital letters and underscores.`);
  return `${protocol}//${bucket}.${service}`;
}

function credentialsIn(env: Environment, source: string): S3Credentials {
  const accessKeyId = env.AWS_ACCESS_KEY_ID?.trim();
  const secretAccessKey = env.AWS_SECRET_ACCESS_KEY?.trim();
  const sessionToken = env.AWS_SESSION_TOKEN?.trim() || undefined;
  if (!accessKeyId || !secretAccessKey)
    throw refuse(
      `S3 needs credentials. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in ${source}; Reknit looks nowhere else.`,
    );
  if (/[^!-~]/.test(accessKeyId + secretAccessKey + (sessionToken ?? '')))
    throw refuse(`The S3 credentials in ${source} contain a space or an unusual character. Copy them again.`);
  return { accessKeyId, secretAccessKey, sessionToken };
}

/** Errors name only the number of a line, because the line may hold a secret. */
async function readEnvFile(path: string): Promise<Environment> {
  const bytes = await readFile(path).catch((error) =>
    Promise.reject(refuse(`The file with the S3 credentials cannot be read: ${messageOf(error)}. Check its path and owner.`)),
  );
  try {
    return parseCredentials(bytes);
  } catch (error) {
    throw error instanceof EnvFileError
      ? refuse(`Line ${error.line} of ${path} is not of the form NAME=value. Correct it.`)
      : error;
  }
}
