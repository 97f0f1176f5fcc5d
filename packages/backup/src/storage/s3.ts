// Storage in a bucket of an S3-compatible server. The client library gets its credentials from us and has no search for others.
// Redirects are not followed, so no request goes to another host than the endpoint.
import type { Millis } from '@reknit/base';
import type { Timer } from '@reknit/runtime';
import { S3mini, S3ServiceError, type UploadPart } from 's3mini';
import { BackupError, messageOf } from '../errors.js';
import type { BackupClock } from '../time.js';
import type { Chunks, Storage, StoredFile } from './storage.js';

export interface S3Settings {
  readonly place: string;
  /** The URL of the bucket. */
  readonly url: string;
  /** It is empty, or ends with a slash. */
  readonly prefix: string;
  readonly region: string;
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly clock: BackupClock;
}

/** S3 demands 5 MiB for all parts but the last, and allows 10,000 parts. One part is in memory at a time. */
const PART_BYTES = 8 * 1024 * 1024;
/** A request, or the next chunk of an answer, may take this long. For a part that is 140 kB/s. */
const SILENCE_MS = 60_000 as Millis;

/** The requests of one operation, which end when the caller aborts or the server is silent. */
class Operation {
  readonly client: S3mini;
  readonly #settings: S3Settings;
  readonly #signal: AbortSignal | undefined;
  readonly #ended = new AbortController();
  #timer: Timer | undefined;

  constructor(settings: S3Settings, signal: AbortSignal | undefined) {
    this.#settings = settings;
    this.#signal = signal;
    const { accessKeyId, secretAccessKey, region, url } = settings;
    const send: typeof fetch = async (input, init) => {
      this.#restartTimer();
      const response = await fetch(input, { ...init, redirect: 'manual', signal: this.#ended.signal });
      if (!response.ok || !String(input).endsWith('?uploads=')) return response;
      // rclone's server names the root of this answer differently, and the library accepts only Amazon's name.
      return new Response((await response.text()).replace(/(<\/?InitiateMultipartUpload)\b/g, '$1Result'));
    };
    this.client = new S3mini({ accessKeyId, secretAccessKey, region, endpoint: url, fetch: send });
  }

  async step<T>(work: (client: S3mini) => Promise<T>): Promise<T> {
    this.#signal?.throwIfAborted();
    const abort = (): void => this.end();
    this.#signal?.addEventListener('abort', abort);
    this.#restartTimer();
    try {
      return await work(this.client);
    } catch (error) {
      this.#signal?.throwIfAborted();
      throw explain(this.#settings, error);
    } finally {
      this.#timer?.cancel();
      this.#signal?.removeEventListener('abort', abort);
    }
  }

  end(): void {
    this.#ended.abort();
  }

  #restartTimer(): void {
    this.#timer?.cancel();
    const silent = (): void => this.#ended.abort(new Error(`no answer within ${SILENCE_MS / 1000} s`));
    this.#timer = this.#settings.clock.after(SILENCE_MS, silent);
  }
}

export function s3Storage(settings: S3Settings): Storage {
  const { prefix, place } = settings;
  return {
    place,
    async list(signal): Promise<StoredFile[]> {
      const objects = await new Operation(settings, signal).step((client) => client.listObjects('/', prefix));
      if (objects === null) throw noBucket(settings);
      return objects.map(({ Key, Size }) => ({ name: String(Key).slice(prefix.length), bytes: Number(Size) }));
    },
    read: (name, signal) => read(new Operation(settings, signal), prefix, name),
    write: (name, chunks, signal) => write(settings, prefix + name, chunks, signal),
    async remove(name, signal) {
      await new Operation(settings, signal).step((client) => client.deleteObject(prefix + name).catch(unlessNoSuchKey));
    },
  };
}

/** The library reads the body only for one exact content type. */
const serviceCodeOf = ({ body = '' }: S3ServiceError): string => /<Code>([\w.]{1,60})<\/Code>/.exec(body)?.[1] ?? '';

function unlessNoSuchKey(error: unknown): void {
  if (!(error instanceof S3ServiceError && serviceCodeOf(error) === 'NoSuchKey')) throw error;
}

async function* read(operation: Operation, prefix: string, name: string): Chunks {
  try {
    const response = await operation.step((client) => client.getObjectResponse(prefix + name));
    if (response === null) throw new BackupError('missing', `${name} is missing.`);
    const reader = response.body?.getReader();
    while (reader !== undefined) {
      const { done, value } = await operation.step(() => reader.read());
      if (done) return;
      yield value;
    }
  } finally {
    operation.end();
  }
}

async function write(settings: S3Settings, key: string, chunks: Chunks, signal: AbortSignal | undefined): Promise<number> {
  const operation = new Operation(settings, signal);
  const parts: UploadPart[] = [];
  let upload: string | undefined;
  let bytes = 0;
  try {
    for await (const part of partsOf(chunks)) {
      bytes += part.length;
      if (bytes < PART_BYTES) {
        await operation.step(async (client) => (await client.putObject(key, part)).arrayBuffer());
        return bytes;
      }
      const id = (upload ??= await operation.step((client) => client.getMultipartUploadId(key)));
      if (part.length > 0) parts.push(await operation.step((client) => client.uploadPart(key, id, part, parts.length + 1)));
    }
    await operation.step(async (client) => {
      // S3 may report the failure of this request in the body of an answer with status 200.
      const result = await client.completeMultipartUpload(key, upload!, parts);
      if (!result.etag) throw new Error('it did not confirm the upload');
    });
    return bytes;
  } catch (error) {
    const id = upload;
    if (id !== undefined)
      await new Operation(settings, undefined).step((client) => client.abortMultipartUpload(key, id)).catch(() => undefined);
    throw error;
  }
}

/** Yields parts of exactly PART_BYTES, which some servers demand, and then the rest, which may be empty. */
async function* partsOf(chunks: Chunks): AsyncIterable<Buffer> {
  let held: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    held.push(chunk);
    for (bytes += chunk.length; bytes >= PART_BYTES; bytes -= PART_BYTES) {
      const all = Buffer.concat(held);
      held = [Buffer.from(all.subarray(PART_BYTES))];
      yield all.subarray(0, PART_BYTES);
    }
  }
  yield Buffer.concat(held);
}

const noBucket = ({ url }: S3Settings): BackupError =>
  new BackupError('storage-away', `The bucket ${url} does not exist. Create it, or correct its name.`);

function explain(settings: S3Settings, error: unknown): BackupError {
  const fail = (fault: BackupError['fault'], text: string): BackupError =>
    new BackupError(fault, `The S3 server of ${settings.url} ${text}`, { cause: error });
  if (!(error instanceof S3ServiceError)) {
    let cause = error;
    while (cause instanceof Error && cause.cause instanceof Error) cause = cause.cause;
    return fail('storage-away', `cannot be reached: ${messageOf(cause)}. Check the endpoint and the network.`);
  }
  const code = serviceCodeOf(error);
  const answer = `${error.status} ${code}`.trim();
  if (code === 'NoSuchBucket') return noBucket(settings);
  if (error.status === 507 || /quota|storagefull|capexceeded/i.test(code))
    return fail('storage-full', `is full (${answer}). Make room there, or keep backups for a shorter time.`);
  if (error.status === 401 || error.status === 403 || /AccessKey|Signature|Authorization/.test(code))
    return fail(
      'storage-denied',
      `refuses the credentials (${answer}). Check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, their rights, the region and this machine's clock.`,
    );
  if (error.status < 400)
    return fail('storage-away', `redirects to another address (${answer}). Give the bucket's own region and endpoint.`);
  return fail('storage-away', `answers ${answer}. Check the endpoint and the server's log.`);
}
