// The node driver needs more of the machine than `Runtime` offers: HTTP, /proc, free disk space and a transport to the
// store. The simulator implements this interface too, so the rest of the driver runs there unchanged.
import { randomBytes } from 'node:crypto';
import type { ClusterSecret, Millis } from '@reknit/base';
import type { Transport } from '@reknit/client';
import type { Instruments } from '@reknit/diagnosis';
import { findPidByLaunch, type HttpAnswer, type HttpQuestion, httpAsk, lookAt, measuringRoom, readEffort } from '@reknit/linux';
import type { Effort, Seen } from '@reknit/model';
import type { ClusterTls, TlsFiles } from './cluster-tls.js';
import { type HttpOutcome, httpGet, type RequestHeaders, tlsOptionsOf } from './http-get.js';
import { httpLines, type LineHandlers } from './http-lines.js';
import { KeepAliveGetter } from './keep-alive-getter.js';

/** A connection to one URL that is polled repeatedly, one request at a time. */
export interface PolledConnection {
  get(timeoutMs: Millis, headers?: RequestHeaders): Promise<HttpOutcome>;
}

export interface NodePlatform {
  get(url: string, timeoutMs: Millis, headers?: RequestHeaders): Promise<HttpOutcome>;
  line(url: string): PolledConnection;
  /** Reads an endless answer, until the returned function is called. Without it members are polled. */
  stream?(url: string, handlers: LineHandlers, headers?: RequestHeaders): () => void;
  /** Sends a request that changes something, or one whose ways to fail must be told apart. */
  ask(question: HttpQuestion): Promise<HttpAnswer>;
  readonly room: Instruments['room'];
  /** Returns the pid of the living process whose environment has this token. */
  findPidByLaunch(token: string): number | undefined;
  readEffort(pid: number): Omit<Effort, 'at'> | undefined;
  lookAt(pid: number): readonly Seen[];
  /** Returns cryptographically secure random bytes. */
  randomBytes(length: number): Uint8Array;
  /** The default is HTTP/2. */
  readonly transport?: Transport;
  /** The certificate for the store's clients. */
  readonly tls?: TlsFiles;
  /** The secret that the store's clients prove. `provingPlatform` sets it. */
  readonly secret?: ClusterSecret;
}

export const createNodePlatform = (tls?: ClusterTls): NodePlatform => ({
  get: (url, timeoutMs, headers) => httpGet(url, timeoutMs, tls, headers),
  line: (url) => new KeepAliveGetter(url, tls),
  stream: (url, handlers, headers) => httpLines(url, handlers, tls, headers),
  ask: (question) => httpAsk({ ...question, tls: tlsOptionsOf(tls) }),
  ...(tls === undefined ? {} : { tls: tls.files }),
  room: measuringRoom(),
  findPidByLaunch,
  readEffort,
  lookAt,
  randomBytes,
});
