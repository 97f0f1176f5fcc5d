// Sends one GET to a member's status route. The result is the whole answer or none.
import type { Millis } from '@reknit/base';
import { httpAsk } from '../probes/http-ask.js';

export type HttpOutcome =
  | { readonly kind: 'answered'; readonly status: number; readonly body: string }
  /** The kernel refused at once, because nobody listens. */
  | { readonly kind: 'refused' }
  /** The connection was not established in time. */
  | { readonly kind: 'no-answer' }
  /** The connection was established, but it broke or no answer came in time. */
  | { readonly kind: 'silent' };

/** Health and identity take a few hundred bytes. A much larger answer comes from something else. */
const BODY_BYTES_MAX = 64 * 1024;

export async function httpGet(url: string, timeoutMs: Millis): Promise<HttpOutcome> {
  const answer = await httpAsk({ url, timeoutMs, bodyBytesMax: BODY_BYTES_MAX });
  switch (answer.kind) {
    case 'answered':
      return answer.cut ? { kind: 'silent' } : { kind: 'answered', status: answer.status, body: answer.body };
    case 'refused':
      return { kind: 'refused' };
    case 'no-answer':
      return { kind: 'no-answer' };
    case 'silent':
    case 'broken':
      return { kind: 'silent' };
  }
}
