// Sends one GET to a member's status route. The result is the whole answer or none.

import type { Millis } from '@reknit/base';
import { means } from '@reknit/base/codes';
import type { TlsOptions } from '@reknit/linux';
import { type HttpAnswer, httpAsk } from '@reknit/linux';
import type { ClusterTls } from './cluster-tls.js';

export type HttpOutcome =
  | { readonly kind: 'answered'; readonly status: number; readonly body: string }
  /** The kernel refused at once, because nobody listens. */
  | { readonly kind: 'refused' }
  /** The connection was not established in time. */
  | { readonly kind: 'no-answer' }
  /** The connection was established, but it broke or no answer came in time. `tlsFailure` says why a certificate was refused. */
  | { readonly kind: 'silent'; readonly tlsFailure?: string };

export type RequestHeaders = Readonly<Record<string, string>>;

/** Health and identity take a few hundred bytes. A much larger answer comes from something else. */
const BODY_BYTES_MAX = 64 * 1024;

export const tlsOptionsOf = (tls: ClusterTls | undefined): TlsOptions =>
  tls === undefined ? {} : { secureContext: tls.endpoint.dialContext() };

export async function httpGet(
  url: string,
  timeoutMs: Millis,
  tls?: ClusterTls,
  headers: RequestHeaders = {},
): Promise<HttpOutcome> {
  const answer = await httpAsk({ url, headers, tls: tlsOptionsOf(tls), timeoutMs, bodyBytesMax: BODY_BYTES_MAX });
  const tlsFailure = url.startsWith('https:') ? certificateFailure(answer) : undefined;
  if (tlsFailure !== undefined) return { kind: 'silent', tlsFailure };
  if (answer.kind === 'answered' && !answer.cut) return { kind: 'answered', status: answer.status, body: answer.body };
  return { kind: answer.kind === 'refused' || answer.kind === 'no-answer' ? answer.kind : 'silent' };
}

/** A member refuses our certificate with status 403 and the reason. We refuse the member's with an error of the connection. */
function certificateFailure(answer: HttpAnswer): string | undefined {
  if (answer.kind === 'broken') return answer.isAboutCertificate ? answer.cause : undefined;
  const isRefusal =
    answer.kind === 'answered' &&
    answer.status === 403 &&
    means({ text: answer.body, code: answer.code }, 'error.certificate-refused');
  return isRefusal ? answer.body.trim() : undefined;
}
