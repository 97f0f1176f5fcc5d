// What a request to a shard costs beside one to `default`, and a relayed one beside a local one.
import { whole } from '../../report/table.js';
import { cpuMeter, heldBy, Keyspace } from './keyspaces.js';
import { type Trial, warmUpFor } from './trial.js';

/** The contenders take turns this often, so that other work on the machine hits them alike. */
const TURNS = 4;

interface Cost {
  readonly perSecond: number;
  /** The processor time of all members for one put. */
  readonly micros: number;
}

export async function measurePuts({ sizes, start, startBaseline, note }: Trial): Promise<void> {
  const baseline = await startBaseline();
  const sharded = await Keyspace.create(await start(3), 16);
  const keyspaces = [sharded, new Keyspace(await start(3), 'default'), ...(baseline ? [new Keyspace(baseline, 'default')] : [])];
  for (const keyspace of keyspaces) await keyspace.put(warmUpFor(sizes[0]));
  for (const [at, size] of sizes.entries()) {
    const [shards, plain, old] = (await putInTurns(keyspaces, size - (sizes[at - 1] ?? 0))) as [Cost, Cost, Cost?];
    const keys = `${whole(size)} keys`;
    note(`${keys}, default: puts a second`, plain.perSecond);
    note(`${keys}, default: CPU µs a put`, plain.micros);
    if (old) note(`${keys}, default: CPU a put, % of the baseline`, (100 * plain.micros) / old.micros);
    note(`${keys}, 16 shards: CPU µs a put`, shards.micros);
    note(`${keys}, 16 shards: puts a second, % of default`, (100 * shards.perSecond) / plain.perSecond);
  }
  await sharded.verified();
}

/** The meters run throughout, because a member flushes its state after the load has ended. */
async function putInTurns(keyspaces: readonly Keyspace[], puts: number): Promise<readonly Cost[]> {
  const contenders = keyspaces.map((keyspace) => ({ keyspace, cpu: cpuMeter(keyspace.cluster), seconds: 0 }));
  const each = Math.ceil(puts / TURNS);
  for (let turn = 0; turn < TURNS; turn++)
    for (const contender of turn % 2 === 0 ? contenders : contenders.toReversed())
      contender.seconds += await contender.keyspace.put(each);
  const total = each * TURNS;
  return contenders.map(({ cpu, seconds }) => ({
    perSecond: total / seconds,
    micros: (1e6 * cpu().reduce((sum, member) => sum + member)) / total,
  }));
}

export async function measureGets({ sizes, start, note }: Trial): Promise<void> {
  const cluster = await start(4);
  const keyspace = await Keyspace.create(cluster, 1);
  const [requests] = sizes;
  for (const size of sizes) {
    await keyspace.fillTo(size);
    const shards = await keyspace.verified();
    const local = cluster.members.filter((member) => member.name === shards[0]!.leader);
    const relaying = cluster.members.filter((member) => heldBy(member, shards).length === 0);
    await keyspace.get([...local, ...relaying], 2 * warmUpFor(requests));
    let [localSeconds, relayedSeconds] = [0, 0];
    for (let turn = 0; turn < TURNS; turn++) {
      localSeconds += await keyspace.get(local, requests);
      relayedSeconds += await keyspace.get(relaying, requests);
    }
    note(`${whole(size)} keys, local: gets a second`, (TURNS * requests) / localSeconds);
    note(`${whole(size)} keys, relayed: gets a second, % of local`, (100 * localSeconds) / relayedSeconds);
  }
}
