// The read-only key browser. It reads as the viewer and never as the agent: it does not prove the cluster's secret, and every call
// carries a token, so that the store never falls back on the name in the agent's certificate.
import { isUtf8 } from 'node:buffer';
import { failedWithCode } from '@reknit/base/codes';
import { type Client, Code, createClient, EtcdError, prefixEnd, type WatchBatch } from '@reknit/client';
import {
  createAuthenticateRequest,
  decodeAuthenticateResponse,
  encodeAuthenticateRequest,
  type KeyValue,
} from '@reknit/etcd-api';
import { type ClusterAccess, openTls } from '../cluster/deployment/connections.js';
import type { Bytes, KeyHistory, KeyPage, KeyRow, Streams } from './api.js';
import type { EventStream } from './event-stream.js';
import type { Redact } from './redaction.js';
import { Refused } from './refusal.js';

/** A store without users ignores it, and one with users refuses it. */
const NO_TOKEN = 'none';
const TIMEOUT_MS = 5000;
const VERSIONS_MAX = 10;
const SHOWN_BYTES_MAX = { key: 512, value: 16 * 1024 };
/** This much more is redacted than is shown, so that a secret at the cut is still recognised. */
const MARGIN_BYTES = 8 * 1024;
/** Decoding all changes of a busy store would occupy the agent, so after this many in a second the watch rests. */
const CHANGES_MAX = 20;
const WINDOW_MS = 1000;

export interface Viewer {
  readonly access: ClusterAccess;
  readonly storeToken: string | undefined;
  readonly redact: Redact;
}

interface Place {
  readonly keyspace: string;
  readonly prefix: string;
}

/** Returns the store's own token for this user. The password is not kept. */
export async function logInToStore(access: ClusterAccess, user: string, password: string): Promise<string> {
  await using client = connect(access, undefined);
  const request = encodeAuthenticateRequest(createAuthenticateRequest({ name: user, password }));
  try {
    return decodeAuthenticateResponse(await client.call({ path: '/etcdserverpb.Auth/Authenticate', effect: 'read' }, request))
      .token;
  } catch (error) {
    const isRefused =
      error instanceof EtcdError && (error.code === Code.invalidArgument || error.code === Code.failedPrecondition);
    throw isRefused ? new Refused('store-login', error.message) : error;
  }
}

export const listKeys = (
  viewer: Viewer,
  { keyspace, prefix, after, limit }: Place & { readonly after?: string | undefined; readonly limit: number },
): Promise<KeyPage> =>
  asViewer(viewer, async (client) => {
    const first = Buffer.from(prefix);
    const behind = Buffer.concat([Buffer.from(after ?? '', 'base64url'), Buffer.of(0)]);
    const key = after === undefined && prefix !== '' ? first : Buffer.compare(behind, first) > 0 ? behind : first;
    const range = { key, rangeEnd: prefixEnd(first), keysOnly: true };
    const { kvs, header } =
      keyspace === 'default'
        ? await client.kv.range({ ...range, limit: limit + 1 })
        : { kvs: await firstOf(client.keyspace(keyspace).scan(range, { pageKeys: limit + 1 }), limit + 1), header: undefined };
    const keys = kvs.slice(0, limit).map((kv) => rowOf(kv, viewer.redact));
    return { revision: header?.revision, keys, next: kvs.length > limit ? keys.at(-1)?.id : undefined };
  });

/** Each version names the revision at which it was written, and the one before is read just below that. */
export const readKeyHistory = (
  viewer: Viewer,
  { keyspace, id, before }: { readonly keyspace: string; readonly id: string; readonly before?: number | undefined },
): Promise<KeyHistory> =>
  asViewer(viewer, async (client) => {
    const { kv } = keyspace === 'default' ? client : client.keyspace(keyspace);
    const key = Buffer.from(id, 'base64url');
    const versions: KeyHistory['versions'][number][] = [];
    for (let next = before; ;) {
      if (versions.length === VERSIONS_MAX) return { versions, next, isCompacted: false };
      const answer = await kv.range({ key, revision: next === undefined ? 0 : next - 1 }).catch((error: unknown) => {
        if (error instanceof EtcdError && error.message.includes('compacted')) return undefined;
        throw error;
      });
      const found = answer?.kvs[0];
      if (found !== undefined)
        versions.push({ ...rowOf(found, viewer.redact), value: shown(found.value, 'value', viewer.redact) });
      if (found === undefined || found.version === 1) return { versions, isCompacted: answer === undefined };
      next = found.modRevision;
    }
  });

type KeyStream = EventStream<Streams['GET /api/keys/watch']['events']>;

export const followKeys = (
  stream: KeyStream,
  viewer: Viewer,
  { keyspace, prefix, from }: Place & { readonly from?: number | undefined },
): Promise<void> =>
  asViewer(viewer, async (client) => {
    const [range, options] = [{ key: prefix, prefix: true }, { signal: stream.signal }];
    const budget = new ChangeBudget();
    let startRevision = from ?? 0;
    do {
      await using watch =
        keyspace === 'default'
          ? client.watch({ ...range, startRevision }, options)
          : client.keyspace(keyspace).watch(range, options);
      await watch.ready;
      stream.open();
      await sendUntilSkipping(watch, stream, budget, viewer.redact);
      startRevision = 0;
    } while (await stream.pause(WINDOW_MS));
  });

async function sendUntilSkipping(
  watch: AsyncIterable<WatchBatch>,
  stream: KeyStream,
  budget: ChangeBudget,
  redact: Redact,
): Promise<void> {
  for await (const { events } of watch) {
    for (const { type, kv } of events) {
      const skipped = stream.isBlocked ? budget.skip() : budget.take();
      if (skipped !== undefined) await stream.send('change', { ...rowOf(kv, redact), kind: type, skipped });
    }
    if (budget.hasSkipped) return;
  }
}

class ChangeBudget {
  #window = { at: 0, taken: 0 };
  #skipped = 0;

  get hasSkipped(): boolean {
    return this.#skipped > 0;
  }

  /** Returns the number of changes that were skipped before this one, or undefined if it must be skipped too. */
  take(): number | undefined {
    const at = performance.now();
    if (at - this.#window.at >= WINDOW_MS) this.#window = { at, taken: 0 };
    if (++this.#window.taken > CHANGES_MAX) return this.skip();
    const skipped = this.#skipped;
    this.#skipped = 0;
    return skipped;
  }

  skip(): undefined {
    this.#skipped++;
  }
}

function connect(access: ClusterAccess, token: string | undefined): Client {
  if (access.endpoints.length === 0) throw new Refused('not-found', 'this deployment has no members, and so no keys');
  const metadata = token === undefined ? undefined : () => ({ token });
  return createClient({ endpoints: access.endpoints, tls: openTls(access)?.files, timeoutMs: TIMEOUT_MS, metadata });
}

async function asViewer<Result>({ access, storeToken }: Viewer, read: (client: Client) => Promise<Result>): Promise<Result> {
  await using client = connect(access, storeToken || NO_TOKEN);
  try {
    return await read(client);
  } catch (error) {
    throw error instanceof EtcdError ? explained(error) : error;
  }
}

/** A refused watch has only the text of its error, and no code. */
function explained(error: EtcdError): Error {
  const { code, message } = error;
  if (/invalid auth token|user name is empty|revision of auth store is old/.test(message))
    return new Refused('store-login', 'the store has users; log in as one of them');
  if (failedWithCode(error, 'error.needs-secret') && code === Code.permissionDenied)
    return new Refused('not-found', 'this deployment has only a private store, and so no keys; add  cluster:  to store some');
  if (/permission denied/.test(message)) return new Refused('store-permission', 'this user of the store may not read these keys');
  if (code === Code.notFound) return new Refused('not-found', message);
  return code === Code.invalidArgument || code === Code.outOfRange ? new Refused('invalid', message) : error;
}

async function firstOf<Item>(items: AsyncIterable<Item>, count: number): Promise<readonly Item[]> {
  const taken: Item[] = [];
  for await (const item of items) if (taken.push(item) === count) break;
  return taken;
}

const rowOf = ({ key, version, createRevision, modRevision, lease }: KeyValue, redact: Redact): KeyRow => ({
  id: Buffer.from(key).toString('base64url'),
  key: shown(key, 'key', redact),
  version,
  createRevision,
  modRevision,
  lease: lease === 0n ? undefined : lease.toString(16),
});

/** Binary data is redacted before it becomes hex digits, in which no secret text would be recognised. */
function shown(bytes: Uint8Array, what: keyof typeof SHOWN_BYTES_MAX, redact: Redact): Bytes {
  const max = SHOWN_BYTES_MAX[what];
  const head = Buffer.from(bytes.subarray(0, max + MARGIN_BYTES));
  const encoding = isUtf8(bytes) ? 'utf8' : 'hex';
  const read = encoding === 'utf8' ? 'utf8' : 'latin1';
  const clean = Buffer.from(redact(head.toString(read)), read);
  return {
    text: clean.toString(encoding, 0, max),
    encoding,
    size: bytes.length,
    isCut: clean.length > max || head.length < bytes.length,
  };
}
