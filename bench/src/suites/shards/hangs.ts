// What many shards cost a member that has nothing to do, and how long they take to replace a leader that hangs.
import { setTimeout as sleep } from 'node:timers/promises';
import { Control } from '../../cluster/control.js';
import { anonymousMegabytes } from '../../cluster/proc.js';
import { bytesField } from '../../cluster/protobuf.js';
import { median } from '../../report/statistics.js';
import { HashedClusters } from './hashed-clusters.js';
import { Keyspace } from './keyspaces.js';
import { sum } from './store.js';
import type { Trial } from './trial.js';

/** Members collect garbage for some seconds after their last flush. */
const CALM_SECONDS = 10;
/** The kernel counts in hundredths of a second. */
const IDLE_SECONDS = 30;
const SHARDS = [16, 64];

/** Two clusters run side by side, and hold the same keys: one in 64 shards, the other in `default`. */
export async function measureIdle({ keys, start, note }: Trial): Promise<void> {
  const stores = [new HashedClusters([await start(3)]), await Keyspace.create(await start(3), 64)];
  for (const store of stores) await store.put(keys);
  for (const store of stores) await store.verify();
  await Promise.all(stores.map((store) => store.flushed()));
  await sleep(CALM_SECONDS * 1000);
  const meters = stores.map((store) => store.cpuMeter());
  await sleep(IDLE_SECONDS * 1000);
  const percents = meters.map((cpu) => cpu()).map((seconds) => (100 * sum(seconds)) / seconds.length / IDLE_SECONDS);
  for (const [at, name] of ['no shards', '64 shards'].entries()) {
    note(`idle member, ${name}: anonymous MB`, Math.max(...stores[at]!.pids.map(anonymousMegabytes)));
    note(`idle member, ${name}: % of a core`, percents[at]!);
  }
  note('idle member, 64 shards: CPU, % of that without', (100 * percents[1]!) / percents[0]!);
}

export async function measureHangs({ keys, start, note }: Trial): Promise<void> {
  for (const shards of SHARDS) {
    const keyspace = await Keyspace.create(await start(3), shards);
    await keyspace.put(keys);
    const times: number[] = [];
    for (const _ of keyspace.cluster.members) times.push(await hangBusiestLeader(keyspace));
    note(`hung member: ms until ${shards} shards answer`, median(times));
    await keyspace.stop();
  }
}

/** Measures from SIGSTOP until every shard has answered a linearizable read through another member. */
async function hangBusiestLeader(keyspace: Keyspace): Promise<number> {
  const { cluster, name } = keyspace;
  const shards = await keyspace.settled();
  const led = (member: string): number => shards.filter(({ leader }) => leader === member).length;
  const [hung, other] = cluster.members.toSorted((left, right) => led(right.name) - led(left.name));
  const control = new Control(other!.clientPort);
  const read = (shard: number): Promise<unknown> =>
    control.call('/etcdserverpb.KV/Range', bytesField(1, Uint8Array.of(0)), 30_000, `${name}/${shard}`);
  // Right after a load or another hang, members allow each other more time.
  await sleep(2000);
  const began = performance.now();
  hung!.signal('SIGSTOP');
  await Promise.all(shards.map((_, shard) => read(shard))).finally(() => control.close());
  const took = performance.now() - began;
  hung!.signal('SIGCONT');
  await cluster.whole();
  return took;
}
