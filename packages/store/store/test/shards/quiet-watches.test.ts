// A move ends watch streams. Their watchers must be able to resume, although their last events are compacted.
import { Status } from '@reknit/grpc';
import { expect, it } from 'vitest';
import { WatchClient } from '../support/watch-client.js';
import { keyIn, ShardedCluster } from './sharded-cluster.js';

it('tells each quiet watcher its revision before a move ends its stream, at any member and in every shard of the stream', () => {
  const cluster = new ShardedCluster(3).create(2, 1);
  const [moved, staying] = [keyIn(0, 2), keyIn(1, 2)];
  const leaving = cluster.holders(0)[0]!;
  expect(cluster.holders(1)).not.toContain(leaving);
  const watchAll = (keyspace: string): WatchClient[] =>
    cluster.up.map((at) => new WatchClient(at, { metadata: { 'reknit-keyspace': keyspace } }).create({ key: moved }));
  const [direct, spread] = [watchAll('orders/0'), watchAll('orders')];
  for (const watch of spread) watch.create({ key: staying });
  // Its other shard tells no progress, and must not keep the stream open.
  const unanswered = watchAll('orders').map((watch) => watch.create({ key: staying, startRevision: 2 ** 52 }));
  // A notification would make these resume before their start.
  for (const watch of [...direct, ...spread]) watch.create({ key: moved, startRevision: 2 ** 52 });
  cluster.run(2000);
  cluster.fill(21);
  for (const watch of [...direct, ...spread, ...unanswered]) watch.news();
  const progress = cluster.describe().shards.map(({ index, revision }) => `${index} progress@${revision}`);

  cluster.must('Drain', { member: leaving.name });
  cluster.untilQuiet();
  for (const watch of [...direct, ...unanswered])
    expect([watch.news(), watch.failure?.code]).toEqual([progress.slice(0, 1), Status.unavailable]);
  for (const watch of spread) expect([watch.news(), watch.failure?.code]).toEqual([progress, Status.unavailable]);
});
