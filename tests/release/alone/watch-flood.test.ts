// Clients that ask for too much of a real member, or do not read what they asked for: they are told so, nothing is kept for
// them, and others do not notice.

import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { Client, type ClientDuplexStream, credentials, Metadata, type ServiceError } from '@grpc/grpc-js';
import {
  createDeleteRangeRequest,
  createPutRequest,
  createRangeRequest,
  createWatchCreateRequest,
  createWatchRequest,
  decodeRangeResponse,
  decodeWatchResponse,
  encodeDeleteRangeRequest,
  encodePutRequest,
  encodeRangeRequest,
  encodeWatchRequest,
  type WatchCreateRequest,
  type WatchResponse,
} from '@reknit/etcd-api';
import { afterEach, describe, expect, it } from 'vitest';
import { useMembers } from '../../support/members.js';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const asBuffer = (message: Uint8Array): Buffer => Buffer.from(message);
const create = (request: Partial<WatchCreateRequest>): Uint8Array =>
  encodeWatchRequest(createWatchRequest({ createRequest: createWatchCreateRequest(request) }));

/** A stream, and everything that came over it. */
class Watch {
  readonly stream: ClientDuplexStream<Uint8Array, WatchResponse>;
  readonly answers: WatchResponse[] = [];
  error: ServiceError | undefined;
  #changed: () => void = () => undefined;

  constructor(client: Client) {
    this.stream = client.makeBidiStreamRequest('/etcdserverpb.Watch/Watch', asBuffer, decodeWatchResponse, new Metadata());
    this.stream.on('data', (answer: WatchResponse) => {
      this.answers.push(answer);
      this.#changed();
    });
    this.stream.on('error', (error: ServiceError) => {
      this.error = error;
      this.#changed();
    });
  }

  async until(condition: () => boolean): Promise<this> {
    while (!condition()) {
      if (this.error !== undefined) throw this.error;
      await new Promise<void>((resolve) => {
        this.#changed = resolve;
      });
    }
    return this;
  }

  get eventCount(): number {
    return this.answers.reduce((sum, { events }) => sum + events.length, 0);
  }
}

describe('a member under a flood of watches', async () => {
  const cluster = await useMembers(1);
  const clients: Client[] = [];

  afterEach(() => {
    for (const client of clients.splice(0)) client.close();
  });

  /** A connection of its own. */
  const connect = (): Client => {
    const client = new Client(cluster.endpoints.join(), credentials.createInsecure(), { 'grpc.use_local_subchannel_pool': 1 });
    clients.push(client);
    return client;
  };
  const unary = <T>(client: Client, method: string, request: Uint8Array, decode: (answer: Uint8Array) => T): Promise<T> =>
    new Promise((resolve, reject) => {
      client.makeUnaryRequest(`/etcdserverpb.KV/${method}`, asBuffer, decode, request, (error, answer) =>
        error === null ? resolve(answer!) : reject(error),
      );
    });
  const put = (client: Client, key: string, value: string): Promise<unknown> =>
    unary(client, 'Put', encodePutRequest(createPutRequest({ key: bytes(key), value: bytes(value) })), (answer) => answer);
  const slowWatchers = async (): Promise<number> => {
    const answer = await fetch(`http://${cluster.endpoints}/metrics`);
    return Number(/^etcd_debugging_mvcc_slow_watcher_total (\d+)/m.exec(await answer.text())![1]);
  };
  const bystander = async (): Promise<Watch> => {
    const watch = new Watch(connect());
    watch.stream.write(create({ key: bytes('bystander') }));
    return watch.until(() => watch.answers.length === 1);
  };

  it('refuses most of 10,000 streams of one connection with the reason, and serves the others', async () => {
    const other = await bystander();
    const greedy = connect();
    const streams: Watch[] = [];
    // The client's own HTTP/2 session would end with more than 5000 unwritten frames.
    while (streams.length < 10_000) {
      const batch = Array.from({ length: 2000 }, () => new Watch(greedy));
      for (const watch of batch) watch.stream.write(create({ key: bytes('a') }));
      await Promise.all(batch.map((watch) => watch.until(() => watch.error !== undefined || watch.answers.length > 0)));
      streams.push(...batch);
    }
    const refused = streams.filter(({ error }) => error !== undefined);
    expect(refused).toHaveLength(9000);
    expect(new Set(refused.map(({ error }) => `${error!.code} ${error!.details}`))).toEqual(
      new Set(['8 reknit: this connection has 1000 watch streams, which is the limit; use one stream for many watchers']),
    );
    await put(connect(), 'bystander', 'served');
    await other.until(() => other.eventCount === 1);
  });

  it('refuses watchers beyond the limit of a stream, each with the reason, and serves those within', async () => {
    const other = await bystander();
    const greedy = new Watch(connect());
    for (let at = 0; at < 50_010; at++) greedy.stream.write(create({ key: bytes(`k${at}`) }));
    await greedy.until(() => greedy.answers.length === 50_010);
    const refused = greedy.answers.filter(({ canceled }) => canceled);
    expect(refused).toHaveLength(10);
    expect(refused[0]!.cancelReason).toMatch(/^reknit: this stream has 50000 watchers, which is the limit/);
    const client = connect();
    await put(client, 'k49999', 'last');
    await greedy.until(() => greedy.eventCount === 1);
    await put(client, 'bystander', 'served');
    await other.until(() => other.eventCount === 1);
  });

  it('sends a revision that is encoded in parts whole, in fragments, and as JSON', async () => {
    const client = connect();
    const values = Array.from({ length: 35 }, (_, at) => `${at} `.padEnd(100_000, 'v'));
    for (const [at, value] of values.entries()) await put(client, `parts/${10 + at}`, value);
    const range = { key: bytes('parts/'), rangeEnd: bytes('parts0'), prevKv: true };
    const [whole, fragments] = [new Watch(client), new Watch(client)];
    whole.stream.write(create({ ...range, watchId: 7n }));
    fragments.stream.write(create({ ...range, fragment: true }));
    const body = JSON.stringify({ create_request: { key: btoa('parts/'), range_end: btoa('parts0'), prev_kv: true } });
    const input = Readable.fromWeb((await fetch(`http://${cluster.endpoints}/v3/watch`, { method: 'POST', body })).body!);
    const lines = createInterface({ input })[Symbol.asyncIterator]();
    await Promise.all([lines.next(), ...[whole, fragments].map((watch) => watch.until(() => watch.answers.length === 1))]);
    await unary(client, 'DeleteRange', encodeDeleteRangeRequest(createDeleteRangeRequest({ ...range, prevKv: false })), asBuffer);
    for (const watch of [whole, fragments]) {
      await watch.until(() => watch.eventCount === values.length);
      expect(watch.answers.flatMap(({ events }) => events.map(({ prevKv }) => `${Buffer.from(prevKv!.value)}`))).toEqual(values);
    }
    expect(whole.answers.map(({ watchId }) => watchId)).toEqual([7n, 7n]);
    expect(fragments.answers.map(({ fragment }) => fragment)).toEqual([false, true, true, false]);
    const { result } = JSON.parse((await lines.next()).value);
    expect(result.events.map(({ prev_kv }) => atob(prev_kv.value))).toEqual(values);
    input.destroy();
  });

  it('keeps nothing for one that does not read, who finds everything in the history later', async () => {
    const other = await bystander();
    const lazy = new Watch(connect());
    lazy.stream.write(create({ key: bytes('large') }));
    await lazy.until(() => lazy.answers.length === 1);
    lazy.stream.pause();
    const client = connect();
    const value = 'x'.repeat(20_000);
    for (let at = 0; at < 500; at++) await put(client, 'large', value);
    await put(client, 'bystander', 'served');
    await other.until(() => other.eventCount === 1);
    expect(await slowWatchers()).toBe(1);
    lazy.stream.resume();
    await lazy.until(() => lazy.eventCount === 500);
    const revisions = lazy.answers.flatMap(({ events }) => events.map(({ kv }) => kv!.modRevision));
    expect(revisions).toEqual(revisions.map((_, at) => revisions[0]! + at));
    const range = encodeRangeRequest(createRangeRequest({ key: bytes('large') }));
    expect((await unary(client, 'Range', range, decodeRangeResponse)).kvs[0]!.modRevision).toBe(revisions.at(-1));
    expect(await slowWatchers()).toBe(0);
  });
});
