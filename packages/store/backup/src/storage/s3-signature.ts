// Signs a request with Amazon's Signature Version 4. Pure.
import { createHash, createHmac } from 'node:crypto';

export interface S3Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  /** Only temporary credentials have one. */
  readonly sessionToken?: string | undefined;
}

export interface UnsignedRequest {
  readonly method: string;
  /** Its path is encoded with `encodeKey`, and its query with `encodeQuery`. */
  readonly url: URL;
  /** The names are in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | undefined;
}

export interface Signer {
  readonly credentials: S3Credentials;
  readonly region: string;
  /** The wall-clock time in milliseconds. */
  readonly time: number;
}

const ALGORITHM = 'AWS4-HMAC-SHA256';

/** S3 also wants the five characters escaped that `encodeURIComponent` leaves alone. */
const encode = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`);

export const encodeKey = (key: string): string => key.split('/').map(encode).join('/');

export const encodeQuery = (query: Readonly<Record<string, string>>): string =>
  sortedEntries(query)
    .map(([name, value]) => `${encode(name)}=${encode(value)}`)
    .join('&');

const sortedEntries = (record: Readonly<Record<string, string>>): readonly (readonly [string, string])[] =>
  Object.entries(record).sort(([one], [other]) => (one < other ? -1 : 1));

const sha256 = (data: Uint8Array | string): string => createHash('sha256').update(data).digest('hex');
const hmac = (key: Uint8Array, text: string): Buffer => createHmac('sha256', key).update(text).digest();

/** Returns all headers to send. The signature covers them and the body. */
export function signedHeaders(request: UnsignedRequest, { credentials, region, time }: Signer): Record<string, string> {
  const { method, url } = request;
  const { accessKeyId, secretAccessKey, sessionToken } = credentials;
  const stamp = new Date(time).toISOString().replace(/[-:]|\.\d+/g, '');
  const bodyHash = sha256(request.body ?? '');
  const headers = {
    ...request.headers,
    'x-amz-content-sha256': bodyHash,
    'x-amz-date': stamp,
    ...(sessionToken === undefined ? {} : { 'x-amz-security-token': sessionToken }),
  };
  const covered = sortedEntries({ ...headers, host: url.host });
  const names = covered.map(([name]) => name).join(';');
  const lines = covered.map(([name, value]) => `${name}:${value}`);
  const canonical = [method, url.pathname, url.search.slice(1), ...lines, '', names, bodyHash].join('\n');
  const scope = [stamp.slice(0, 8), region, 's3', 'aws4_request'];
  const key = scope.reduce<Uint8Array>(hmac, Buffer.from(`AWS4${secretAccessKey}`));
  const signature = hmac(key, [ALGORITHM, stamp, scope.join('/'), sha256(canonical)].join('\n')).toString('hex');
  const credential = [accessKeyId, ...scope].join('/');
  return { ...headers, authorization: `${ALGORITHM} Credential=${credential}, SignedHeaders=${names}, Signature=${signature}` };
}
