// Storage in a bucket of an S3-compatible server. Each request is retried on its own, so a transient failure repeats one page of
// a listing, one part of an upload or the rest of a download.
import { randomUUID } from 'node:crypto';
import { BackupError } from '../errors.js';
import { type OpenAnswer, type S3Answer, S3Client, type S3ClientSettings, type S3Request } from './s3-client.js';
import { S3Failure } from './s3-failure.js';
import { completionOf, elementsOf, rootOf, textOf } from './s3-xml.js';
import type { Chunks, Storage, StoredFile } from './storage.js';

export interface S3Settings extends S3ClientSettings {
  readonly place: string;
  /** It is empty, or ends with a slash. */
  readonly prefix: string;
}

type Target = Pick<S3Request, 'key' | 'signal'>;

/** S3 demands 5 MiB for all parts but the last, and allows 10,000 parts. One part is in memory at a time. */
const PART_BYTES = 8 * 1024 * 1024;
/** This header tells the object of one upload in parts from an earlier object with the same key. */
const UPLOAD_MARK = 'x-amz-meta-reknit-upload';
const BINARY = { 'content-type': 'application/octet-stream' };

export function s3Storage(settings: S3Settings): Storage {
  const { prefix, place } = settings;
  const client = new S3Client(settings);
  return {
    place,
    list: (signal) => list(client, prefix, signal),
    read: (name, signal) => read(client, { key: prefix + name, signal }, name),
    write: (name, chunks, signal) => write(client, { key: prefix + name, signal }, chunks),
    remove: (name, signal) =>
      client
        .call({ method: 'DELETE', key: prefix + name, signal }, () => undefined)
        .catch((error: unknown) => (hasCode(error, 'NoSuchKey') ? undefined : Promise.reject(error))),
  };
}

const hasCode = (error: unknown, code: string): boolean => error instanceof S3Failure && error.details.code === code;

async function list(client: S3Client, prefix: string, signal: AbortSignal | undefined): Promise<readonly StoredFile[]> {
  const files: StoredFile[] = [];
  const tokens = new Set<string>();
  let token: string | undefined;
  do {
    const query = { 'list-type': '2', ...(prefix && { prefix }), ...(token && { 'continuation-token': token }) };
    token = await client.call({ method: 'GET', key: '', query, signal }, ({ body }) => {
      // Any other answer would read as an empty bucket.
      if (!rootOf(body)?.startsWith('ListBucket')) throw client.badAnswer('sends an answer that is not a listing');
      const next = textOf(body, 'IsTruncated') === 'true' ? (textOf(body, 'NextContinuationToken') ?? '') : undefined;
      if (next === '' || (next !== undefined && tokens.has(next))) throw client.badAnswer('does not continue its listing');
      if (next !== undefined) tokens.add(next);
      for (const entry of elementsOf(body, 'Contents'))
        files.push({ name: (textOf(entry, 'Key') ?? '').slice(prefix.length), bytes: Number(textOf(entry, 'Size')) });
      return next;
    });
  } while (token !== undefined);
  return files;
}

interface Download {
  readonly name: string;
  /** The bytes that the reader has got. */
  delivered: number;
  /** What the first answer has said of the object. */
  object?: { readonly etag: string | null; readonly bytes: number | undefined };
}

/** A broken download continues at the first byte that is missing. Progress renews its attempts. */
async function* read(client: S3Client, target: Target, name: string): Chunks {
  const download: Download = { name, delivered: 0 };
  let attempts = client.attempts(target.signal);
  do {
    const before = download.delivered;
    try {
      return yield* readRest(client, target, download);
    } catch (error) {
      if (isMissing(error)) throw new BackupError('missing', `${name} is missing.`);
      if (download.delivered > before) attempts = client.attempts(target.signal);
      await attempts.pauseAfter(error);
    }
  } while (download.delivered !== download.object?.bytes);
}

async function* readRest(client: S3Client, target: Target, download: Download): Chunks {
  const { name, delivered: from } = download;
  const answer = await client.open({ ...target, method: 'GET', headers: from === 0 ? {} : { range: `bytes=${from}-` } });
  try {
    const [etag, length] = [answer.headers.get('etag'), answer.headers.get('content-length')];
    if (from === 0) download.object = { etag, bytes: length === null ? undefined : Number(length) };
    if (etag !== download.object?.etag)
      throw new BackupError('storage-away', `${name} was replaced while it was read. Try again.`);
    for await (const chunk of skip(answer.body, from - offsetOf(client, answer, from))) {
      download.delivered += chunk.length;
      yield chunk;
    }
    if (download.delivered < (download.object.bytes ?? 0))
      throw client.badAnswer(`ends ${name} after ${download.delivered} bytes`);
  } finally {
    answer.close();
  }
}

const isMissing = (error: unknown): boolean =>
  error instanceof S3Failure && error.details.status === 404 && !hasCode(error, 'NoSuchBucket');

/** Returns where the body begins in the object. A server may ignore the range, and rclone's sends it with the status 200. */
function offsetOf(client: S3Client, { status, headers }: OpenAnswer, wanted: number): number {
  const range = headers.get('content-range');
  if (status === 200 && range === null) return 0;
  if (range?.startsWith(`bytes ${wanted}-`)) return wanted;
  throw client.badAnswer(`does not send the requested range from byte ${wanted}`);
}

async function* skip(chunks: Chunks, bytes: number): Chunks {
  let left = bytes;
  for await (const chunk of chunks) {
    if (chunk.length > left) yield chunk.subarray(left);
    left = Math.max(0, left - chunk.length);
  }
}

async function write(client: S3Client, target: Target, chunks: Chunks): Promise<number> {
  let upload: Upload | undefined;
  let bytes = 0;
  try {
    for await (const body of partsOf(chunks)) {
      bytes += body.length;
      if (bytes < PART_BYTES) await client.call({ ...target, method: 'PUT', headers: BINARY, body }, () => undefined);
      else if (body.length > 0) await (upload ??= await Upload.start(client, target)).add(body);
    }
    await upload?.complete();
    return bytes;
  } catch (error) {
    await upload?.abort();
    throw error;
  }
}

/** An upload in parts. */
class Upload {
  readonly #client: S3Client;
  readonly #target: Target;
  readonly #uploadId: string;
  readonly #mark: string;
  readonly #etags: string[] = [];

  constructor(client: S3Client, target: Target, { uploadId, mark }: Readonly<Record<'uploadId' | 'mark', string>>) {
    this.#client = client;
    this.#target = target;
    this.#uploadId = uploadId;
    this.#mark = mark;
  }

  static start(client: S3Client, target: Target): Promise<Upload> {
    const mark = randomUUID();
    const headers = { ...BINARY, [UPLOAD_MARK]: mark };
    return client.call({ ...target, method: 'POST', query: { uploads: '' }, headers }, ({ body }) => {
      const uploadId = textOf(body, 'UploadId');
      if (!uploadId) throw client.badAnswer('does not start the upload');
      return new Upload(client, target, { uploadId, mark });
    });
  }

  async add(body: Uint8Array): Promise<void> {
    const query = { uploadId: this.#uploadId, partNumber: String(this.#etags.length + 1) };
    await this.#client.call({ ...this.#target, method: 'PUT', query, body }, ({ headers }) => {
      const etag = headers.get('etag');
      if (!etag) throw this.#client.badAnswer('does not confirm a part of the upload');
      this.#etags.push(etag);
    });
  }

  async complete(): Promise<void> {
    const request = { ...this.#target, query: { uploadId: this.#uploadId }, headers: { 'content-type': 'application/xml' } };
    const confirm = ({ body }: S3Answer<string>): void => {
      if (!textOf(body, 'ETag')) throw this.#client.badAnswer('does not confirm the upload');
    };
    try {
      await this.#client.call({ ...request, method: 'POST', body: Buffer.from(completionOf(this.#etags)) }, confirm);
    } catch (error) {
      // The upload is also unknown if an earlier attempt has completed it and only its answer was lost.
      if (!hasCode(error, 'NoSuchUpload') || !(await this.#isStored())) throw error;
    }
  }

  /** It makes one attempt, because the caller has failed or is stopping. */
  async abort(): Promise<void> {
    const request = { method: 'DELETE', key: this.#target.key, query: { uploadId: this.#uploadId } } as const;
    await this.#client.callOnce(request).catch(() => undefined);
  }

  #isStored(): Promise<boolean> {
    return this.#client
      .call({ ...this.#target, method: 'HEAD' }, ({ headers }) => headers.get(UPLOAD_MARK) === this.#mark)
      .catch(() => false);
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
