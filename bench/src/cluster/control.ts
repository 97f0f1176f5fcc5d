// This client asks members for their state over `node:http2`, where speed does not matter. A refusal is thrown with its code and
// text.
import { once } from 'node:events';
import { type ClientHttp2Session, connect } from 'node:http2';
import { bytesField, bytesIn, countField, decodeFields, type Fields, numberIn } from './protobuf.js';

const DEADLINE_MS = 5000;
const GRPC_PREFIX_BYTES = 5;
const GRPC_HEADERS = { ':method': 'POST', 'content-type': 'application/grpc', te: 'trailers' };
const SNAPSHOT_WINDOW_BYTES = 4 * 1024 * 1024;
const NO_MESSAGE = new Uint8Array(0);

export interface MemberStatus {
  readonly memberId: bigint;
  /** It is 0 if the member knows of no leader. */
  readonly leader: bigint;
  readonly term: bigint;
  readonly applied: bigint;
}

/** One connection to one member. */
export class Control {
  readonly #session: ClientHttp2Session;

  constructor(port: number) {
    this.#session = connect(`http://127.0.0.1:${port}`);
    // Each call under way reports it.
    this.#session.on('error', () => {});
  }

  close(): void {
    this.#session.destroy();
  }

  async status(): Promise<MemberStatus> {
    const fields = decodeFields(await this.call('/etcdserverpb.Maintenance/Status', NO_MESSAGE));
    const header = decodeFields(bytesIn(fields, 1));
    return {
      memberId: numberIn(header, 2),
      leader: numberIn(fields, 4),
      term: numberIn(fields, 6),
      applied: numberIn(fields, 7),
    };
  }

  async put(key: Uint8Array, value: Uint8Array): Promise<void> {
    await this.call('/etcdserverpb.KV/Put', Buffer.concat([bytesField(1, key), bytesField(2, value)]));
  }

  /** Writes the value under all these keys in one transaction. */
  async putAll(keys: readonly Uint8Array[], value: Uint8Array): Promise<void> {
    const puts = keys.map((key) => bytesField(2, bytesField(2, Buffer.concat([bytesField(1, key), bytesField(2, value)]))));
    await this.call('/etcdserverpb.KV/Txn', Buffer.concat(puts));
  }

  /** Reads linearizably, and returns undefined if there is no such key. */
  async get(key: Uint8Array, keyspace?: string): Promise<Uint8Array | undefined> {
    const pair = bytesIn(await this.#range(key, keyspace), 2);
    return pair.length === 0 ? undefined : bytesIn(decodeFields(pair), 5);
  }

  /** Returns the store's revision, as a linearizable read sees it. */
  async revision(): Promise<bigint> {
    return numberIn(decodeFields(bytesIn(await this.#range(Uint8Array.of(0)), 1)), 3);
  }

  /** Reads a snapshot and keeps nothing of it. @param begun called when its first bytes arrive */
  async discardSnapshot(signal?: AbortSignal, begun?: () => void): Promise<void> {
    this.#session.settings({ initialWindowSize: SNAPSHOT_WINDOW_BYTES });
    this.#session.once('connect', () => this.#session.setLocalWindowSize(SNAPSHOT_WINDOW_BYTES));
    const stream = this.#session.request(
      { ...GRPC_HEADERS, ':path': '/etcdserverpb.Maintenance/Snapshot' },
      signal === undefined ? {} : { signal },
    );
    let status: unknown;
    if (begun !== undefined) stream.once('data', begun);
    stream.on('trailers', (trailers) => {
      status = trailers['grpc-status'];
    });
    await once(stream.resume().end(Buffer.alloc(GRPC_PREFIX_BYTES)), 'close');
    if (status !== '0') throw new Error(`a snapshot ended with code ${status}`);
  }

  /** Makes a call with a stream of replies, and hands over each message. */
  async readStream(path: string, request: Uint8Array, onMessage: (message: Uint8Array) => void): Promise<void> {
    if (this.#session.connecting) await once(this.#session, 'connect');
    this.#session.settings({ initialWindowSize: SNAPSHOT_WINDOW_BYTES });
    this.#session.setLocalWindowSize(SNAPSHOT_WINDOW_BYTES);
    const stream = this.#session.request({ ...GRPC_HEADERS, ':path': path });
    let status: unknown;
    const note = (headers: Record<string, unknown>): void => {
      status = headers['grpc-status'] ?? status;
    };
    stream.on('response', note).on('trailers', note);
    stream.end(framed(request));
    let [chunks, buffered, needed]: [Buffer[], number, number] = [[], 0, GRPC_PREFIX_BYTES];
    for await (const chunk of stream as AsyncIterable<Buffer>) {
      chunks.push(chunk);
      buffered += chunk.length;
      while (buffered >= needed) {
        const bytes = chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks);
        needed = GRPC_PREFIX_BYTES + bytes.readUInt32BE(1);
        chunks = [bytes];
        if (buffered < needed) break;
        onMessage(bytes.subarray(GRPC_PREFIX_BYTES, needed));
        [chunks, buffered, needed] = [[bytes.subarray(needed)], buffered - needed, GRPC_PREFIX_BYTES];
      }
    }
    if (status !== '0') throw new Error(`${path}: code ${status}`);
  }

  /** Resolves when the member watches this key, which it does until the connection is closed. */
  async watch(key: Uint8Array): Promise<void> {
    const stream = this.#session.request({ ...GRPC_HEADERS, ':path': '/etcdserverpb.Watch/Watch' });
    stream.on('error', () => {});
    stream.write(framed(bytesField(1, bytesField(1, key))));
    await once(stream, 'data', { signal: AbortSignal.timeout(DEADLINE_MS) });
  }

  async leases(): Promise<number> {
    return countField(await this.call('/etcdserverpb.Lease/LeaseLeases', NO_MESSAGE), 2);
  }

  async #range(key: Uint8Array, keyspace?: string): Promise<Fields> {
    return decodeFields(await this.call('/etcdserverpb.KV/Range', bytesField(1, key), DEADLINE_MS, keyspace));
  }

  /** Makes a unary call, and resolves to the reply's message. */
  call(path: string, message: Uint8Array, withinMs: number = DEADLINE_MS, keyspace?: string): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const stream = this.#session.request({
        ...GRPC_HEADERS,
        ':path': path,
        'grpc-timeout': `${withinMs}m`,
        ...(keyspace === undefined ? {} : { 'reknit-keyspace': keyspace }),
      });
      const chunks: Buffer[] = [];
      let status: unknown;
      let text: unknown;
      const note = (headers: Record<string, unknown>): void => {
        status = headers['grpc-status'] ?? status;
        text = headers['grpc-message'] ?? text;
      };
      stream.on('response', note);
      stream.on('trailers', note);
      stream.on('data', (chunk: Buffer) => chunks.push(chunk));
      stream.setTimeout(2 * withinMs, () => stream.destroy(new Error(`${path}: no reply`)));
      stream.once('error', reject);
      stream.once('close', () => {
        if (status === '0') resolve(Buffer.concat(chunks).subarray(GRPC_PREFIX_BYTES));
        else reject(new Error(`${path}: ${status === undefined ? 'connection lost' : `code ${status}, ${text}`}`));
      });
      stream.end(framed(message));
    });
  }
}

export function framed(message: Uint8Array): Buffer {
  const prefix = Buffer.alloc(GRPC_PREFIX_BYTES);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}
