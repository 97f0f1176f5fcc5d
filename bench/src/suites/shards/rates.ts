// What a request to a shard costs beside one to `default`, and a relayed one beside a local one.
import { HashedClusters } from './hashed-clusters.js';
import { heldBy, Keyspace } from './keyspaces.js';
import { type Store, sum } from './store.js';
import { type Trial, warmUpFor } from './trial.js';

/** The contenders take turns this often, so that other work on the machine hits them alike. */
const TURNS = 4;

interface Cost {
  readonly perSecond: number;
  /** The processor time of all members for one put. */
  readonly micros: number;
}

export async function measurePuts({ keys, start, startBaseline, note }: Trial): Promise<void> {
  const baseline = await startBaseline();
  const plainClusters = [await start(3), ...(baseline ? [baseline] : [])];
  const stores = [await Keyspace.create(await start(3), 16), ...plainClusters.map((cluster) => new HashedClusters([cluster]))];
  for (const store of stores) await store.put(warmUpFor(keys));
  const [shards, plain, old] = (await putInTurns(stores, keys)) as [Cost, Cost, Cost?];
  for (const store of stores) await store.verify();
  note('default: puts a second', plain.perSecond);
  note('default: CPU µs a put', plain.micros);
  if (old) note('default: CPU a put, % of the baseline', (100 * plain.micros) / old.micros);
  note('16 shards: CPU µs a put', shards.micros);
  note('16 shards: puts a second, % of default', (100 * shards.perSecond) / plain.perSecond);
}

/** The meters run throughout, because a member flushes its state after the load has ended. */
async function putInTurns(stores: readonly Store[], puts: number): Promise<readonly Cost[]> {
  const flushed = (): Promise<unknown> => Promise.all(stores.map((store) => store.flushed()));
  await flushed();
  const contenders = stores.map((store) => ({ store, cpu: store.cpuMeter(), seconds: 0 }));
  const each = Math.ceil(puts / TURNS);
  for (let turn = 0; turn < TURNS; turn++)
    for (const contender of turn % 2 === 0 ? contenders : contenders.toReversed())
      contender.seconds += await contender.store.put(each);
  await flushed();
  const total = each * TURNS;
  return contenders.map(({ cpu, seconds }) => ({ perSecond: total / seconds, micros: (1e6 * sum(cpu())) / total }));
}

export async function measureGets({ keys, start, note }: Trial): Promise<void> {
  const cluster = await start(4);
  const keyspace = await Keyspace.create(cluster, 1);
  await keyspace.put(keys);
  await keyspace.verify();
  const shards = await keyspace.settled();
  const local = cluster.members.filter((member) => member.name === shards[0]!.leader);
  const relaying = cluster.members.filter((member) => heldBy(member, shards).length === 0);
  await keyspace.get([...local, ...relaying], 2 * warmUpFor(keys));
  const each = Math.ceil(keys / TURNS);
  let [localSeconds, relayedSeconds] = [0, 0];
  for (let turn = 0; turn < TURNS; turn++) {
    localSeconds += await keyspace.get(local, each);
    relayedSeconds += await keyspace.get(relaying, each);
  }
  note('at the leader: gets a second', (TURNS * each) / localSeconds);
  note('relayed: gets a second, % of that', (100 * localSeconds) / relayedSeconds);
}
