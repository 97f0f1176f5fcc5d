// One of four members is lost, and the others copy its replicas while they serve puts.
import { randomBytes } from 'node:crypto';
import { Control } from '../../cluster/control.js';
import { bytesField } from '../../cluster/protobuf.js';
import { LoadProcess } from '../../load/spawn-load.js';
import type { UnaryResult } from '../../load/unary-load.js';
import { whole } from '../../report/table.js';
import { heldBy, Keyspace, megabytesOf } from './keyspaces.js';
import { portsOf, requireAccepted } from './store.js';
import type { Trial } from './trial.js';

const MEMBERS = 4;
const REPLICAS = 3;
const LARGE_VALUE_BYTES = 64 * 1024;
const LARGE_IN_FLIGHT = 32;
/** Each lone put takes three members about a millisecond, so many more would leave two slow cores no room for the copy. */
const PUTS_PER_SECOND = 200;
/** Lone puts run through other code than the batches that have filled the shards. */
const WARM_UP_SECONDS = 12;
const AT_REST_SECONDS = 10;
/** The puts during the copy are stopped long before this. */
const COPY_SECONDS_MAX = 600;

export async function measureRebuild({ keys, megabytes, copyRate, start, note }: Trial): Promise<void> {
  // The wait is long enough to measure the puts at rest beside the same three members.
  const cluster = await start(MEMBERS, [
    `--rebuild-replicas-after=${WARM_UP_SECONDS + AT_REST_SECONDS + 5}s`,
    `--copy-rate-bytes=${copyRate * 1e6}`,
  ]);
  const keyspace = await Keyspace.create(cluster, 16);
  await keyspace.put(keys);
  await putLargeValues(keyspace, (megabytes * MEMBERS) / REPLICAS - megabytesOf(await keyspace.settled()));
  await keyspace.flushed();
  const lost = cluster.members.at(-1)!;
  const held = heldBy(lost, await keyspace.settled());
  lost.signal('SIGKILL');
  await keyspace.settled((shards) => shards.every(({ leader }) => leader !== lost.name));
  const ports = portsOf(cluster.members.slice(0, -1));
  const job = {
    kind: 'put',
    keyspace: keyspace.name,
    ports,
    connections: ports.length,
    firstKey: 0,
    keys,
    routing: 'hints',
  } as const;
  const putFor = (seconds: number): LoadProcess<'unary'> =>
    new LoadProcess('unary', { ...job, pace: { perSecond: PUTS_PER_SECOND }, requests: seconds * PUTS_PER_SECOND });
  requireAccepted(await putFor(WARM_UP_SECONDS).result());
  const atRest = requireAccepted(await putFor(AT_REST_SECONDS).result());

  await keyspace.waitFor((shards) => heldBy(lost, shards).length < held.length || shards.some(({ move }) => move !== undefined));
  const began = performance.now();
  const puts = putFor(COPY_SECONDS_MAX);
  await keyspace.settled((shards) => heldBy(lost, shards).length === 0).finally(() => puts.tell('stop'));
  const seconds = (performance.now() - began) / 1000;
  const copying = requireAccepted(await puts.result());
  await keyspace.verify(keys);

  const row = `${whole(megabytes)} MB lost, copy rate ${copyRate} MB/s`;
  const p99 = ({ latency }: UnaryResult): number => latency.p99 / 1000;
  note(`${row}: MB/s of all members`, megabytesOf(held) / seconds);
  note(`${row}: put p99 before the copy, ms`, p99(atRest));
  note(`${row}: put p99 during the copy, % of that`, (100 * p99(copying)) / p99(atRest));
}

async function putLargeValues(keyspace: Keyspace, megabytes: number): Promise<void> {
  const controls = portsOf(keyspace.cluster.members).map((port) => new Control(port));
  const value = bytesField(2, randomBytes(LARGE_VALUE_BYTES));
  const end = keyspace.keys + Math.ceil((megabytes * 1e6) / LARGE_VALUE_BYTES);
  const write = async (control: Control): Promise<void> => {
    while (keyspace.keys < end) {
      const key = bytesField(1, Buffer.from(`/large/${keyspace.keys++}`));
      await control.call('/etcdserverpb.KV/Put', Buffer.concat([key, value]), 30_000, keyspace.name);
    }
  };
  try {
    await Promise.all(Array.from({ length: LARGE_IN_FLIGHT }, (_, at) => write(controls[at % controls.length]!)));
  } finally {
    for (const control of controls) control.close();
  }
}
