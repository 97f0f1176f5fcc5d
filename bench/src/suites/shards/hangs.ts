// What many shards cost a member that has nothing to do, and how long they take to replace a leader that hangs.
import { setTimeout as sleep } from 'node:timers/promises';
import { Control } from '../../cluster/control.js';
import { anonymousMegabytes } from '../../cluster/proc.js';
import { bytesField } from '../../cluster/protobuf.js';
import { median } from '../../report/statistics.js';
import { whole } from '../../report/table.js';
import { cpuMeter, Keyspace, pidsOf } from './keyspaces.js';
import type { Trial } from './trial.js';

/** Members flush their state and collect garbage for some seconds after their last request. */
const CALM_SECONDS = 10;
const IDLE_SECONDS = 8;
const SHARDS = [16, 64];

export async function measureIdle({ sizes, start, note }: Trial): Promise<void> {
  const keyspace = await Keyspace.create(await start(3), 64);
  for (const size of [0, sizes[1]]) {
    await keyspace.fillTo(size);
    await sleep(CALM_SECONDS * 1000);
    const cpu = cpuMeter(keyspace.cluster);
    await sleep(IDLE_SECONDS * 1000);
    const row = `${whole(size)} keys, 64 idle shards`;
    note(`${row}: % of a core`, (100 * Math.max(...cpu())) / IDLE_SECONDS);
    note(`${row}: anonymous MB`, Math.max(...pidsOf(keyspace.cluster).map(anonymousMegabytes)));
  }
}

export async function measureHangs({ sizes, start, note }: Trial): Promise<void> {
  for (const shards of SHARDS) {
    const keyspace = await Keyspace.create(await start(3), shards);
    for (const size of sizes) {
      await keyspace.fillTo(size);
      const times: number[] = [];
      for (const _ of keyspace.cluster.members) times.push(await hangBusiestLeader(keyspace));
      note(`${whole(size)} keys, hung member: ms until ${shards} shards answer`, median(times));
    }
    await keyspace.cluster.stop();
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
