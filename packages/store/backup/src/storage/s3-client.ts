// Sends single requests to an S3 server: signed, with checksums, and repeated after a transient failure. Redirects are not
// followed, so no request goes to another host than the endpoint, or the bucket's own name below it.
import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { Millis } from '@reknit/base';
import { fetchOutbound } from '@reknit/outbound';
import { BackupError } from '../errors.js';
import { type BackupClock, pause } from '../time.js';
import { failureOfAnswer, failureOfNetwork, failureOfRefusal, NEEDS_HOST_STYLE, S3Failure } from './s3-failure.js';
import { encodeKey, encodeQuery, type S3Credentials, signedHeaders } from './s3-signature.js';
import { rootOf } from './s3-xml.js';
import type { Chunks } from './storage.js';

export interface S3ClientSettings {
  /** The URL of the bucket. */
  readonly url: string;
  readonly region: string;
  /** It is called for each request, because temporary credentials expire. */
  readonly credentials: () => Promise<S3Credentials>;
  readonly clock: BackupClock;
}

export interface S3Request {
  readonly method: 'GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE';
  /** It is empty for the bucket itself. */
  readonly key: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  readonly signal?: AbortSignal | undefined;
}

export interface S3Answer<Body> {
  readonly status: number;
  readonly headers: Headers;
  readonly body: Body;
}

/** The receiver reads the body to its end, or closes it. */
export type OpenAnswer = S3Answer<Chunks> & { readonly close: () => void };

/** A request, or the next chunk of an answer, may take this long. For a part that is 140 kB/s. */
const SILENCE_MS = 60_000 as Millis;
/** The pauses between the attempts of one request. They outlast a restart of the server. */
const PAUSES_MS: readonly number[] = [250, 500, 1000, 2000, 4000];
/** A server may ask for a longer pause, up to this one. */
const RETRY_AFTER_MS_MAX = 20_000;
/** No attempt starts later than this after the first one, so a silent server gets two. */
const RETRY_WITHIN_MS = 100_000;
/** A page of 1,000 keys of the greatest length takes about 1.5 MB. */
const DOCUMENT_BYTES_MAX = 16 * 1024 * 1024;

/** The attempts of one request. */
export class Attempts {
  readonly #clock: BackupClock;
  readonly #signal: AbortSignal;
  readonly #startedAt: number;
  #failures = 0;

  constructor(clock: BackupClock, signal: AbortSignal = new AbortController().signal) {
    this.#clock = clock;
    this.#signal = signal;
    this.#startedAt = clock.now();
  }

  /** Resolves when the next attempt is due. @throws the error, if there is no further attempt */
  async pauseAfter(error: unknown): Promise<void> {
    this.#signal.throwIfAborted();
    if (!(error instanceof S3Failure && error.details.isTransient)) throw error;
    const pauseMs = PAUSES_MS[this.#failures++];
    if (pauseMs === undefined || this.#clock.now() - this.#startedAt > RETRY_WITHIN_MS)
      throw new BackupError(error.fault, `${error.message} Attempts made: ${this.#failures}.`, { cause: error });
    await pause(this.#clock, Math.max(pauseMs, Math.min(error.details.retryAfterMs ?? 0, RETRY_AFTER_MS_MAX)), this.#signal);
    this.#signal.throwIfAborted();
  }
}

export class S3Client {
  #settings: S3ClientSettings;
  #hasAnswered = false;

  constructor(settings: S3ClientSettings) {
    this.#settings = settings;
  }

  attempts(signal: AbortSignal | undefined): Attempts {
    return new Attempts(this.#settings.clock, signal);
  }

  /** @param what completes "The S3 server …" */
  badAnswer(what: string): S3Failure {
    return failureOfAnswer(this.#settings.url, what);
  }

  /** Repeats the request until `read` accepts its answer. */
  async call<Result>(request: S3Request, read: (answer: S3Answer<string>) => Result): Promise<Result> {
    const attempts = this.attempts(request.signal);
    for (;;) {
      try {
        return read(await this.callOnce(request));
      } catch (error) {
        await attempts.pauseAfter(error);
      }
    }
  }

  /** Makes one attempt of a request whose answer is empty or XML. */
  async callOnce(request: S3Request): Promise<S3Answer<string>> {
    const credentials = await this.#credentials();
    const answer = await this.#readDocument(await this.#send(request, credentials));
    if (answer.status >= 300 || rootOf(answer.body) === 'Error') throw await this.#refused(answer, credentials);
    return answer;
  }

  /** Makes one attempt of a download. */
  async open(request: S3Request): Promise<OpenAnswer> {
    const credentials = await this.#credentials();
    const answer = await this.#send(request, credentials);
    if (answer.status >= 300) throw await this.#refused(await this.#readDocument(answer), credentials);
    return answer;
  }

  /** The file may be missing or incomplete for a moment while it is renewed. */
  #credentials(): Promise<S3Credentials> {
    return this.#settings.credentials().catch((error: unknown) => {
      throw error instanceof BackupError ? new S3Failure(error.fault, error.message, { isTransient: true }) : error;
    });
  }

  async #refused(answer: S3Answer<string>, used: S3Credentials): Promise<S3Failure> {
    const failure = failureOfRefusal(this.#settings.url, answer, used);
    if (NEEDS_HOST_STYLE.test(failure.details.code ?? '') && this.#moveBucketToHost())
      return new S3Failure(failure.fault, failure.message, { isTransient: true });
    const isRenewed = failure.fault === 'storage-denied' && !isDeepStrictEqual(await this.#credentials(), used);
    return isRenewed ? new S3Failure(failure.fault, failure.message, { isTransient: true }) : failure;
  }

  /** A private installation of OSS or COS shows only by its refusal. Returns false if the endpoint is an IP address. */
  #moveBucketToHost(): boolean {
    const url = this.#settings.url.replace(/\/\/([^/]+)\/(.+)/, '//$2.$1');
    if (URL.canParse(url)) this.#settings = { ...this.#settings, url };
    return this.#settings.url === url;
  }

  async #send({ method, key, query = {}, body, signal, ...rest }: S3Request, credentials: S3Credentials): Promise<OpenAnswer> {
    const { region, clock } = this.#settings;
    const url = new URL(`${this.#settings.url}/${encodeKey(key)}`);
    url.search = encodeQuery(query);
    // Every S3 server checks Content-MD5, and a bucket with Object Lock demands it. Fewer know the x-amz-checksum headers.
    const checksum = body === undefined ? {} : { 'content-md5': createHash('md5').update(body).digest('base64') };
    const unsigned = { method, url, body, headers: { ...rest.headers, ...checksum } };
    // A download is resumed by its offset, which compression on the way would shift.
    const headers = { ...signedHeaders(unsigned, { credentials, region, time: clock.wall() }), 'accept-encoding': 'identity' };
    const ending = new AbortController();
    const wait = <Result>(work: () => Promise<Result>): Promise<Result> => this.#wait(work, ending, signal);
    const response = await wait(() => fetchOutbound(url, { method, headers, body, signal: ending.signal }));
    this.#hasAnswered = true;
    const reader = response.body?.getReader();
    async function* chunks(): Chunks {
      while (reader !== undefined) {
        const { done, value } = await wait(() => reader.read());
        if (done) return;
        yield value;
      }
    }
    return { status: response.status, headers: response.headers, body: chunks(), close: () => ending.abort() };
  }

  /** Waits for the server, and ends the request if the caller aborts or the server is silent. */
  async #wait<Result>(work: () => Promise<Result>, ending: AbortController, signal: AbortSignal | undefined): Promise<Result> {
    signal?.throwIfAborted();
    const abort = (): void => ending.abort();
    signal?.addEventListener('abort', abort);
    const timer = this.#settings.clock.after(SILENCE_MS, () =>
      ending.abort(new Error(`no answer within ${SILENCE_MS / 1000} s`)),
    );
    try {
      return await work();
    } catch (error) {
      signal?.throwIfAborted();
      throw failureOfNetwork(this.#settings.url, error, { hasAnswered: this.#hasAnswered });
    } finally {
      timer.cancel();
      signal?.removeEventListener('abort', abort);
    }
  }

  async #readDocument({ status, headers, body, close }: OpenAnswer): Promise<S3Answer<string>> {
    const chunks: Uint8Array[] = [];
    let bytes = 0;
    try {
      for await (const chunk of body) {
        bytes += chunk.length;
        if (bytes > DOCUMENT_BYTES_MAX) throw this.badAnswer(`sends an answer of more than ${DOCUMENT_BYTES_MAX} bytes`);
        chunks.push(chunk);
      }
    } catch (error) {
      close();
      throw error;
    }
    return { status, headers, body: Buffer.concat(chunks).toString() };
  }
}
