// Says what a failed S3 request means: its fault, its message with the cure, and whether another attempt can help. Pure.

import { createRedactor } from '@reknit/base';
import { NoRouteError } from '@reknit/outbound';
import { BackupError, type BackupFault, codeOf, messageOf } from '../errors.js';
import type { S3Credentials } from './s3-signature.js';
import { textOf } from './s3-xml.js';

interface FailureDetails {
  /** Whether another attempt may succeed. */
  readonly isTransient: boolean;
  readonly status?: number;
  /** The server's code, such as `NoSuchKey`. */
  readonly code?: string;
  /** The pause that the server asks for. */
  readonly retryAfterMs?: number;
}

export class S3Failure extends BackupError {
  readonly details: FailureDetails;

  constructor(fault: BackupFault, message: string, details: FailureDetails) {
    super(fault, message);
    this.details = details;
  }
}

export interface Refusal {
  readonly status: number;
  readonly headers: Headers;
  readonly body: string;
}

/** A server's message is cut to this length, so that it fits a page. */
const MESSAGE_MAX = 300;
/** These come with a status below 500. The last three mean that the body was damaged on its way. */
const TRANSIENT_CODE =
  /^(?:SlowDown|Throttling\w*|RequestTimeout|OperationAborted|IncompleteBody|BadDigest|XAmzContentSHA256Mismatch)$/;
/** The codes with which OSS and COS refuse a bucket in the path. */
export const NEEDS_HOST_STYLE: RegExp = /(?:SecondLevel|PathStyle)DomainForbidden/;
/** A wrong name or an untrusted certificate stays so. */
const LASTING_NETWORK_CODE = /^ENOTFOUND$|CERT|SIGNATURE|^ERR_SSL_WRONG_VERSION_NUMBER$/;

function regionHint(headers: Headers, body: string): string {
  const region = /^[\w-]{1,40}$/.exec(headers.get('x-amz-bucket-region') ?? textOf(body, 'Region') ?? '')?.[0];
  return region === undefined ? '' : ` The bucket's region is ${region}.`;
}

/** @param url the URL of the bucket */
export function failureOfRefusal(url: string, { status, headers, body }: Refusal, credentials: S3Credentials): S3Failure {
  const code = /^[\w.]{1,60}$/.exec(textOf(body, 'Code') ?? '')?.[0] ?? '';
  const redact = createRedactor(Object.values(credentials).flatMap((value) => value ?? []));
  const words = redact(textOf(body, 'Message') ?? '').replace(/[\s\p{C}]+/gu, ' ');
  const answer = `${`${status} ${code}`.trim()}${words.trim() === '' ? '' : `: ${words.trim().slice(0, MESSAGE_MAX)}`}`;
  const retryAfterMs = Number(headers.get('retry-after')) * 1000 || 0;
  const fail = (fault: BackupFault, text: string, isTransient = false): S3Failure =>
    new S3Failure(fault, text, { isTransient, status, code, retryAfterMs });
  const server = `The S3 server of ${url}`;
  const ofRegion = regionHint(headers, body);
  if (code === 'NoSuchBucket')
    return fail('storage-away', `The bucket ${url} does not exist (${answer}). Create it, or correct its name.`);
  if (NEEDS_HOST_STYLE.test(code))
    return fail(
      'bad-setting',
      `${server} needs the bucket in the host name (${answer}). Put a * for it into the endpoint, as in https://*.s3.example.com.`,
    );
  if (status === 507 || (status !== 429 && /quota|storagefull|capexceeded/i.test(code)))
    return fail('storage-full', `${server} is full (${answer}). Make room there, or keep backups for a shorter time.`);
  if (/^(?:ExpiredToken|InvalidToken|TokenRefreshRequired)$/.test(code))
    return fail(
      'storage-denied',
      `${server} refuses the session token (${answer}). Renew AWS_SESSION_TOKEN with its keys. An env file is read again for each request; the environment is not.`,
    );
  if (code === 'RequestTimeTooSkewed')
    return fail('storage-denied', `${server} refuses the time of the request (${answer}). Set this machine's clock.`);
  if (TRANSIENT_CODE.test(code))
    return fail('storage-away', `${server} answers (${answer}). Check the network and the server's log.`, true);
  if (status === 401 || status === 403 || /AccessKey|AccessDenied|Signature|Authorization/.test(code))
    return fail(
      'storage-denied',
      `${server} refuses the credentials (${answer}). Check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, their rights, the region and this machine's clock.${ofRegion}`,
    );
  if (status >= 300 && status < 400)
    return fail(
      'storage-away',
      `${server} redirects to another address (${answer}). Give the bucket's own region and endpoint.${ofRegion}`,
    );
  // S3 reports an internal error with the status 200 if it has sent the headers already.
  const isTransient = status < 300 || status === 408 || status === 429 || (status >= 500 && status !== 501);
  return fail('storage-away', `${server} answers (${answer}). Check the endpoint and the server's log.`, isTransient);
}

/** @param server.hasAnswered a refused connection is a restart if the server has answered before, and else a wrong endpoint */
export function failureOfNetwork(url: string, error: unknown, server: { readonly hasAnswered: boolean }): S3Failure {
  if (error instanceof NoRouteError)
    return new S3Failure('storage-away', `The S3 server of ${url} cannot be reached: ${error.message}.`, { isTransient: true });
  let cause = error;
  while (cause instanceof Error && cause.cause instanceof Error) cause = cause.cause;
  const code = codeOf(cause) ?? '';
  const isWrongEndpoint = code === 'ECONNREFUSED' || LASTING_NETWORK_CODE.test(code) || messageOf(cause) === 'bad port';
  return new S3Failure(
    'storage-away',
    `The S3 server of ${url} cannot be reached: ${messageOf(cause).trim() || code}. Check the endpoint and the network.`,
    { isTransient: server.hasAnswered || !isWrongEndpoint },
  );
}

/** The server has sent a status of success, but not the answer that belongs to it. */
export const failureOfAnswer = (url: string, what: string): S3Failure =>
  new S3Failure('storage-away', `The S3 server of ${url} ${what}. Check the endpoint and any proxy in front of it.`, {
    isTransient: true,
  });
