// Parses an HTTP/1.1 answer of the form that members send: a status, headers with the body's length, and the body. Any
// other form is recognised but not parsed.

export type SimpleResponse =
  | { readonly kind: 'answered'; readonly status: number; readonly body: string }
  | { readonly kind: 'incomplete' }
  /** The answer is longer than expected. */
  | { readonly kind: 'silent' }
  /** The answer may be valid, but it is chunked, has no length, or is followed by more data. */
  | { readonly kind: 'not-plain' };

const HEAD_END = '\r\n\r\n';
/** Members send a few hundred bytes of headers. */
const HEAD_BYTES_MAX = 4096;
/** A health report takes a few hundred bytes. A much larger answer comes from something else. */
const BODY_BYTES_MAX = 64 * 1024;

/** @param received all bytes received since the request */
export function parseSimpleResponse(received: Buffer): SimpleResponse {
  const headEnd = received.indexOf(HEAD_END);
  if (headEnd < 0) return { kind: received.length > HEAD_BYTES_MAX ? 'not-plain' : 'incomplete' };
  const head = received.toString('latin1', 0, headEnd);
  const status = /^HTTP\/1\.1 ([2-5]\d\d) /.exec(head)?.[1];
  const length = /\r\ncontent-length: *(\d+)(?:\r\n|$)/i.exec(head)?.[1];
  if (status === undefined || length === undefined) return { kind: 'not-plain' };
  const bodyAt = headEnd + HEAD_END.length;
  const left = received.length - bodyAt - Number(length);
  if (Number(length) > BODY_BYTES_MAX) return { kind: 'silent' };
  if (left !== 0) return { kind: left < 0 ? 'incomplete' : 'not-plain' };
  return { kind: 'answered', status: Number(status), body: received.toString('utf8', bodyAt) };
}
