// Three members grow to six and to nine. Members that share cores cannot show a growing rate, so this measures the busiest one.
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { whole } from '../../report/table.js';
import { ask, cpuMeter, heldBy, Keyspace, megabytesOf } from './keyspaces.js';
import { type Trial, warmUpFor } from './trial.js';

const SHARDS = 16;
const REPLICAS = 3;
const MEMBERS = [3, 6, 9] as const;

export async function measureGrowth({ sizes, start, note }: Trial): Promise<void> {
  const [puts] = sizes;
  for (const size of sizes) {
    const cluster = await start(MEMBERS[0]);
    const keyspace = await Keyspace.create(cluster, SHARDS);
    await keyspace.fillTo(size);
    const busiest: number[] = [];
    for (const members of MEMBERS) {
      while (cluster.members.length < members) await addMember(keyspace);
      // A new member sees only its share of the puts, and would still be compiling its code.
      await keyspace.put((warmUpFor(puts) * members) / REPLICAS);
      const cpu = cpuMeter(cluster);
      await keyspace.put(puts);
      busiest.push((1e6 * Math.max(...cpu())) / puts);
      const shards = await keyspace.verified();
      const fullest = Math.max(...cluster.members.map((member) => megabytesOf(heldBy(member, shards))));
      const row = `${whole(size)} keys, ${members} members`;
      note(`${row}: busiest one, CPU µs a put`, busiest.at(-1)!);
      note(`${row}: fullest one, MB`, fullest);
      if (members > REPLICAS) note(`${row}: fullest one, % of the data`, (100 * fullest) / megabytesOf(shards));
    }
    note(`${whole(size)} keys: busiest of 9 members, % of the CPU at 3`, (100 * busiest.at(-1)!) / busiest[0]!);
    await cluster.stop();
  }
}

/** Resolves when the new member has its share. */
async function addMember(keyspace: Keyspace): Promise<void> {
  const { cluster } = keyspace;
  const member = await cluster.planMember();
  const change = { kind: 'add', peerUrls: [member.peerUrl] };
  await ask(cluster.members[0]!, 'Configuration/Change', { id: randomUUID(), change });
  cluster.start(member);
  await cluster.whole();
  while (((await ask(cluster.members[0]!, 'Configuration/Show', {})) as { plan?: object }).plan !== undefined) {
    cluster.expectAllRunning();
    await sleep(100);
  }
  const share = Math.floor((SHARDS * REPLICAS) / cluster.members.length);
  await keyspace.settled((shards) => heldBy(member, shards).length >= share);
}
