// Sends one request over a new connection. The result separates the cases that a diagnosis must tell apart: nobody
// listens, the connection is not answered, the application is silent, or it breaks off.
import http from 'node:http';
import https from 'node:https';
import net from 'node:net';
import type { TLSSocket } from 'node:tls';
import type { Millis } from '@reknit/base';
import { isAboutCertificate, type TlsOptions, tlsFailure } from './tls.js';

export interface HttpQuestion {
  /** An `http:` or `https:` URL. */
  readonly url: string;
  readonly method?: 'GET' | 'HEAD' | 'POST';
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly tls?: TlsOptions;
  readonly timeoutMs: Millis;
  /** Bytes beyond this limit are not read. */
  readonly bodyBytesMax: number;
  readonly onHandshake?: (socket: TLSSocket) => void;
}

export interface HttpPage {
  readonly status: number;
  readonly text: string;
  readonly body: string;
  /** A member names some of its refusals in the header `Reknit-Code`. */
  readonly code?: string | undefined;
}

export type HttpAnswer =
  | ({ readonly kind: 'answered'; readonly cut: boolean } & HttpPage)
  /** The kernel refused at once, because nobody listens. */
  | { readonly kind: 'refused' }
  /** The connection was not established in time, or there is no route. */
  | { readonly kind: 'no-answer'; readonly cause: string }
  /** The connection was established, but the answer did not come or end in time. `begun` is the part that arrived. */
  | { readonly kind: 'silent'; readonly begun?: HttpPage }
  /** The connection was established, but it ended early or did not speak HTTP. */
  | { readonly kind: 'broken'; readonly cause: string; readonly isAboutCertificate?: true };

/** `agent: false` would build a pool of connections for each request. */
const createConnection = ({ host, port }: http.ClientRequestArgs): net.Socket => net.connect(Number(port), host ?? undefined);

export function httpAsk({
  url,
  method = 'GET',
  headers,
  body,
  tls,
  timeoutMs,
  bodyBytesMax,
  onHandshake,
}: HttpQuestion): Promise<HttpAnswer> {
  return new Promise((resolve) => {
    let connected = false;
    let soFar: (() => HttpPage) | undefined;
    const head = { method, headers: { connection: 'close', ...headers } };
    const request = url.startsWith('https:')
      ? https.request(url, { agent: false, ...tls, ...head })
      : http.request(url, { createConnection, defaultPort: 80, ...head });
    const settle = (answer: HttpAnswer): void => {
      clearTimeout(timer);
      resolve(answer);
      request.destroy();
    };
    const onTime = (): void => {
      if (!connected) return settle({ kind: 'no-answer', cause: `no connection within ${timeoutMs} ms` });
      settle(soFar === undefined ? { kind: 'silent' } : { kind: 'silent', begun: soFar() });
    };
    const timer = setTimeout(onTime, timeoutMs);
    request.on('socket', (socket) => {
      socket.once('connect', () => (connected = true));
      if (onHandshake !== undefined) socket.once('secureConnect', () => onHandshake(socket as TLSSocket));
    });
    request.on('error', (error) => settle(answerOf(error, connected)));
    request.on('response', (response) => {
      soFar = collect(response, bodyBytesMax, settle);
    });
    request.end(body);
  });
}

/** @returns a function that gives the part received so far */
function collect(response: http.IncomingMessage, bytesMax: number, settle: (answer: HttpAnswer) => void): () => HttpPage {
  const chunks: Buffer[] = [];
  let length = 0;
  const soFar = (): HttpPage => ({
    status: response.statusCode ?? 0,
    text: response.statusMessage ?? '',
    body: Buffer.concat(chunks).subarray(0, bytesMax).toString(),
    code: response.headers['reknit-code']?.toString(),
  });
  response.on('data', (chunk: Buffer) => {
    chunks.push(chunk);
    length += chunk.length;
    if (length > bytesMax) settle({ kind: 'answered', ...soFar(), cut: true });
  });
  response.on('error', (error) => settle({ kind: 'broken', cause: error.message }));
  response.on('end', () => settle({ kind: 'answered', ...soFar(), cut: false }));
  return soFar;
}

function answerOf(error: Error, connected: boolean): HttpAnswer {
  if (connected)
    return {
      kind: 'broken',
      cause: tlsFailure(error) ?? error.message.trim(),
      ...(isAboutCertificate(error) && { isAboutCertificate: true }),
    };
  return 'code' in error && error.code === 'ECONNREFUSED' ? { kind: 'refused' } : { kind: 'no-answer', cause: error.message };
}
