// Reads the lines of an HTTP answer that does not end.
import http from 'node:http';
import https from 'node:https';
import type { ClusterTls } from './cluster-tls.js';
import { type RequestHeaders, tlsOptionsOf } from './http-get.js';

export interface LineHandlers {
  /** Receives all whole lines that were read together. */
  onLines(lines: readonly string[]): void;
  /** The request has failed or was refused, or the answer has ended. */
  onEnd(): void;
}

/** A health report takes a few hundred bytes. A much longer line comes from something else. */
const LINE_CHARACTERS_MAX = 64 * 1024;

/** Returns a function that closes the connection. It does not keep the process alive. */
export function httpLines(url: string, handlers: LineHandlers, tls?: ClusterTls, headers: RequestHeaders = {}): () => void {
  const { get } = url.startsWith('https:') ? https : http;
  const request = get(url, { ...tlsOptionsOf(tls), agent: false, headers: { connection: 'close', ...headers } });
  const close = (): void => void request.destroy();
  let rest = '';
  const receive = (text: string): void => {
    const lines = (rest + text).split('\n');
    rest = lines.pop()!;
    if (rest.length > LINE_CHARACTERS_MAX) close();
    else if (lines.length > 0) handlers.onLines(lines);
  };
  request.on('socket', (socket) => socket.unref());
  request.on('error', close);
  request.on('close', () => handlers.onEnd());
  request.on('response', (response) => {
    if (response.statusCode === 200) response.setEncoding('utf8').on('data', receive).on('error', close);
    else close();
  });
  return close;
}
