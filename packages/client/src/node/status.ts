// Translates the end of an HTTP/2 stream into a gRPC status, or into a loss.
import { constants, type IncomingHttpHeaders } from 'node:http2';
import { attempt } from '@reknit/base';
import { Code } from '../errors.js';
import type { StreamEnd } from '../transport.js';

export interface EndedStream {
  readonly headers: IncomingHttpHeaders;
  readonly trailers: IncomingHttpHeaders | undefined;
  readonly rstCode: number | undefined;
  /** The connection's error, which is used if the stream has no status. */
  readonly cause: string;
}

/** A stream that succeeded ends with a status of code 0. */
export function endOf({ headers, trailers, rstCode, cause }: EndedStream): StreamEnd {
  const status = headerOf('grpc-status', trailers, headers);
  if (status !== undefined) {
    const detailCode = headerOf('reknit-code', trailers, headers);
    return {
      kind: 'status',
      code: Number(status),
      message: decodeStatusMessage(headerOf('grpc-message', trailers, headers) ?? ''),
      ...(detailCode !== undefined && { detailCode }),
    };
  }
  if (rstCode === constants.NGHTTP2_REFUSED_STREAM) return { kind: 'unsent', cause: 'the server refused the stream' };
  const httpStatus = Number(headers[':status'] ?? 200);
  if (httpStatus === 200) return { kind: 'lost', cause };
  return { kind: 'status', code: CODES_BY_HTTP_STATUS[httpStatus] ?? Code.unknown, message: `HTTP status ${httpStatus}` };
}

/** This is gRPC's own table for proxies and servers that answer without speaking gRPC. */
const CODES_BY_HTTP_STATUS: Readonly<Record<number, number>> = {
  400: Code.internal,
  401: Code.unauthenticated,
  403: Code.permissionDenied,
  404: Code.unimplemented,
  429: Code.unavailable,
  502: Code.unavailable,
  503: Code.unavailable,
  504: Code.unavailable,
};

/** A response of headers alone carries its status there. */
function headerOf(name: string, ...sources: readonly (IncomingHttpHeaders | undefined)[]): string | undefined {
  for (const headers of sources) {
    const value = headers?.[name];
    if (value !== undefined) return String(value);
  }
  return undefined;
}

const decodeStatusMessage = (encoded: string): string => attempt(() => decodeURIComponent(encoded)) ?? encoded;
