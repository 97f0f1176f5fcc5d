// A request head holds the meaning of a header block. It is computed once for all requests that repeat the block.
import { isGrpcContentType, parseTimeout } from './headers.js';
import type { MethodCounters } from './method-counters.js';
import type { Lookup, MethodTable } from './method-table.js';
import { type Failure, type Method, Status } from './server.js';

export type RequestKind =
  | { readonly kind: 'call'; readonly method: Method; readonly counters: MethodCounters; readonly timeout: number | undefined }
  | { readonly kind: 'refused'; readonly failure: Failure }
  | { readonly kind: 'http' };

const COLON = 0x3a;
const PSEUDO = { method: 1, scheme: 2, path: 4, authority: 8, unknown: 16 } as const;
const REQUIRED = PSEUDO.method | PSEUDO.scheme | PSEUDO.path;

export class RequestHead {
  /** Names and values alternate. */
  readonly headers: readonly string[];
  readonly request: RequestKind;
  #method = '';
  #path = '';
  #authority: string | undefined;
  #contentType: string | undefined;
  #timeout: string | undefined;
  #contentLength: number | undefined;
  /** The pseudo-headers that were seen, as bits of PSEUDO. */
  #pseudo = 0;
  #malformed = false;

  /** @param table undefined on a listener that serves no gRPC */
  constructor(headers: readonly string[], table: MethodTable | undefined) {
    this.headers = headers;
    let at = 0;
    for (; at < headers.length && headers[at]!.charCodeAt(0) === COLON; at += 2) this.#readPseudo(headers[at]!, headers[at + 1]!);
    for (; at < headers.length; at += 2) this.#readRegular(headers[at]!, headers[at + 1]!);
    const isCall = table !== undefined && this.#method === 'POST' && isGrpcContentType(this.#contentType);
    this.request = isCall ? callOf(table.find(this.#path), this.#timeout) : { kind: 'http' };
  }

  get method(): string {
    return this.#method;
  }

  get path(): string {
    return this.#path;
  }

  get authority(): string {
    return this.#authority ?? this.get('host') ?? '';
  }

  get contentLength(): number | undefined {
    return this.#contentLength;
  }

  /** Whether these fields may open a stream (RFC 9113, sections 8.3.1 and 8.5). */
  get isRequest(): boolean {
    if (this.#malformed) return false;
    if ((this.#pseudo & REQUIRED) === REQUIRED) return true;
    return this.#method === 'CONNECT' && this.#pseudo === (PSEUDO.method | PSEUDO.authority);
  }

  /** Whether these fields may follow a body. */
  get isTrailers(): boolean {
    return !this.#malformed && this.#pseudo === 0;
  }

  get(name: string): string | undefined {
    const headers = this.headers;
    for (let at = 0; at < headers.length; at += 2) if (headers[at] === name) return headers[at + 1];
    return undefined;
  }

  #readPseudo(name: string, value: string): void {
    const bit = pseudoBit(name);
    if (bit === PSEUDO.method) this.#method = value;
    else if (bit === PSEUDO.path) this.#path = value;
    else if (bit === PSEUDO.authority) this.#authority = value;
    const isEmpty = value.length === 0 && bit !== PSEUDO.authority;
    if (isEmpty || bit === PSEUDO.unknown || (this.#pseudo & bit) !== 0) this.#malformed = true;
    this.#pseudo |= bit;
  }

  #readRegular(name: string, value: string): void {
    if (name === 'content-type') this.#contentType ??= value;
    else if (name === 'grpc-timeout') this.#timeout ??= value;
    else if (name === 'content-length') this.#readLength(value);
    else if (name.charCodeAt(0) === COLON) this.#malformed = true;
  }

  #readLength(value: string): void {
    this.#contentLength ??= Number(value);
    if (!/^\d{1,15}$/.test(value) || this.#contentLength !== Number(value)) this.#malformed = true;
  }
}

function pseudoBit(name: string): number {
  if (name === ':method') return PSEUDO.method;
  if (name === ':scheme') return PSEUDO.scheme;
  if (name === ':path') return PSEUDO.path;
  return name === ':authority' ? PSEUDO.authority : PSEUDO.unknown;
}

function callOf(lookup: Lookup, timeoutHeader: string | undefined): RequestKind {
  if (!lookup.found) return { kind: 'refused', failure: lookup.failure };
  const { method, counters } = lookup;
  if (timeoutHeader === undefined) return { kind: 'call', method, counters, timeout: undefined };
  const timeout = parseTimeout(timeoutHeader);
  if (timeout !== undefined) return { kind: 'call', method, counters, timeout };
  return { kind: 'refused', failure: { code: Status.internal, message: `malformed grpc-timeout: "${timeoutHeader}"` } };
}
