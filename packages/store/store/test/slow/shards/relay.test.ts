import { createRangeRequest, decodeRangeStreamResponse, encodeRangeRequest } from '@reknit/etcd-api';
import { Status } from '@reknit/grpc';
import { describe, expect, it } from 'vitest';
import { ShardedCluster } from '../../shards/sharded-cluster.js';
import { keys } from '../../support/auth-calls.js';
import { ALL, bytes } from '../../support/etcd-calls.js';
import { KeepAliveClient } from '../../support/keep-alive-client.js';
import { OpenCall } from '../../support/open-call.js';
import { WatchClient } from '../../support/watch-client.js';

const metadata = { 'reknit-keyspace': 'orders' };
const LARGE = new Uint8Array(700_000).fill(7);

function relaying() {
  const cluster = new ShardedCluster(5, { segmentBytes: 8 << 20, rebuildReplicasAfter: 300_000 }).create(1);
  const at = cluster.outsider();
  return { cluster, at, client: cluster.client(at), server: cluster.holders()[0]! };
}

const openCalls = (cluster: ShardedCluster): number => cluster.up.reduce((sum, { member }) => sum + member.shards.relay.calls, 0);

describe('a member without a replica', () => {
  it('relays messages that exceed the window, keep-alives and snapshots', () => {
    const { cluster, at, client } = relaying();
    const lease = client.grant({ TTL: 60 }).value!.ID;
    for (const key of 'abcd') expect(client.put({ key: bytes(key), value: LARGE, lease }).failure).toBeUndefined();
    const { kvs } = client.range({ key: ALL, rangeEnd: ALL }).value!;
    expect(kvs.map(({ value }) => Buffer.compare(value, LARGE))).toEqual([0, 0, 0, 0]);
    const keepAlive = new KeepAliveClient(at, { metadata });
    keepAlive.renew(lease).halfClose();
    const snapshot = new OpenCall(at, '/etcdserverpb.Maintenance/Snapshot', new Uint8Array(0), metadata);
    cluster.until(() => keepAlive.ended && snapshot.ended, 'both streams end');
    expect(keepAlive.answers).toEqual([{ id: lease, ttl: 60 }]);
    expect(snapshot.answers.reduce((sum, { length }) => sum + length, 0)).toBeGreaterThan(4 * LARGE.length);
    expect(openCalls(cluster)).toBe(0);
  });

  it('is refused large answers while too many wait for the link, and gets small ones', () => {
    const { cluster, at, client } = relaying();
    for (const key of 'abcd') client.put({ key: bytes(key), value: LARGE });
    const ask = (range: object) => at.call('/etcdserverpb.KV/Range', encodeRangeRequest(createRangeRequest(range)), { metadata });
    const large = Array.from({ length: 100 }, () => ask({ key: ALL, rangeEnd: ALL }));
    const small = ask({ key: bytes('absent') });
    cluster.until(() => [...large, small].every(({ settled }) => settled), 'all are answered');
    expect(new Set(large.map(({ failure }) => failure?.code))).toEqual(new Set([undefined, Status.resourceExhausted]));
    expect(small.failure).toBeUndefined();
    expect(cluster.up.map(({ member }) => member.shards.relay.queuedBytes)).toEqual([0, 0, 0, 0, 0]);
  });

  it('relays a streamed range', () => {
    const { cluster, at, client } = relaying();
    for (const key of 'abcd') client.put({ key: bytes(key), value: LARGE });
    const request = encodeRangeRequest(createRangeRequest({ key: ALL, rangeEnd: ALL }));
    const stream = new OpenCall(at, '/etcdserverpb.KV/RangeStream', request, metadata);
    cluster.until(() => stream.ended, 'the stream ends');
    expect(stream.answers.flatMap((answer) => decodeRangeStreamResponse(answer).rangeResponse!.kvs)).toHaveLength(4);
  });

  it('holds events back while the client does not read, and frees the stream when it goes away', () => {
    const { cluster, at, client } = relaying();
    const watch = new WatchClient(at, { metadata }).create(keys('a'));
    cluster.until(() => watch.answers.length > 0, 'the watcher is created');
    watch.reads = false;
    for (let count = 0; count < 8; count++) client.put({ key: bytes('a'), value: LARGE });
    const revisions = () => watch.answers.flatMap(({ events }) => events.map(({ kv }) => kv!.modRevision));
    cluster.run(10_000);
    expect(revisions().length).toBeLessThan(4);
    watch.readAgain();
    cluster.run(1000);
    expect(revisions()).toEqual([2, 3, 4, 5, 6, 7, 8, 9]);
    watch.goAway();
    cluster.run(100);
    expect(openCalls(cluster)).toBe(0);
  });

  it('ends a watch whose server hangs, so that its client resumes', () => {
    const { cluster, at, server } = relaying();
    const watch = new WatchClient(at, { metadata }).create(keys('a'));
    cluster.run(1000);
    server.machine.pause();
    cluster.until(() => watch.failure?.code === Status.unavailable, 'the stream ends', 500);
  });

  it.each([0, 30_000])('turns away from a replica that is cut off from the others after %i ms of rest', (restMs) => {
    const { cluster, at, client, server } = relaying();
    const others = cluster.holders().slice(1);
    const stuck = new WatchClient(at, { metadata }).create(keys('a'));
    cluster.run(100 + restMs);
    for (const { name } of others) cluster.world.cut(server.name, name, { direction: 'both' });
    cluster.until(() => stuck.failure !== undefined, 'the watch ends', 8000);
    expect(stuck.failure).toEqual({ code: Status.unavailable, message: 'etcdserver: request timed out' });
    const resumed = new WatchClient(at, { metadata }).create(keys('a'));
    for (let version = 1; version <= 4; version++) {
      cluster.run(700);
      expect(client.put(keys('a')).failure).toBeUndefined();
      expect(client.range(keys('a')).value?.kvs[0]?.version).toBe(version);
    }
    cluster.until(() => resumed.answers.flatMap(({ events }) => events).length === 4, 'the new watch has all events');
  });

  it('relays a serializable read to the last replica of a shard', () => {
    const { cluster, client } = relaying();
    client.put(keys('a'));
    for (const { machine } of cluster.holders().slice(1)) machine.kill();
    cluster.run(5000);
    expect(client.range({ key: bytes('a'), serializable: true }).value?.count).toBe(1);
  });

  it('gives up when no replica is reachable, and describes that', () => {
    const cluster = new ShardedCluster(3).create(1, 1);
    const [holder, at] = [cluster.holders()[0]!, cluster.outsider()];
    holder.machine.kill();
    cluster.run(1000);
    expect(cluster.client(at).put(keys('a')).failure?.message).toBe('etcdserver: no leader');
    expect(cluster.describe().shards[0]).toMatchObject({ error: 'no leader', unavailable: [holder.name] });
  });
});
