// Clusters of 3, 6 and 9 members, and three clusters of etcd. Each runs alone, because idle members would be charged for the others' time.
import type { Cluster } from '../../cluster/cluster.js';
import { limitCpu } from '../../cluster/cpu-limits.js';
import { HashedClusters } from './hashed-clusters.js';
import { heldBy, Keyspace, megabytesOf } from './keyspaces.js';
import { type Store, sum } from './store.js';
import { type Trial, warmUpFor } from './trial.js';

const SHARDS = 16;
const REPLICAS = 3;
const MEMBERS = [3, 6, 9] as const;
/** Members that share cores cannot show a growing rate. Nine such shares leave the load room on two cores. */
const CORE_SHARE = 0.15;
/** Every member flushes at least once in this time. */
const LIMITED_SECONDS = 10;
/** Members of both systems wait for a processor. After a longer wait etcd elects a leader, and Reknit confirms its table first. */
const ELECTION_TIMEOUT = '--election-timeout=5000';

interface Cost {
  /** The processor time of a put in µs. */
  readonly busiest: number;
  readonly all: number;
  /** The puts a second of members that are held to their share, if they can be. */
  readonly rate: number | undefined;
}

export async function measureGrowth(trial: Trial): Promise<void> {
  const { keys, start, startEtcd, note } = trial;
  let first: Cost | undefined;
  for (const members of MEMBERS) {
    const keyspace = await Keyspace.create(await start(members, [ELECTION_TIMEOUT]), SHARDS);
    const cost = await costOfPuts(trial, keyspace);
    first ??= cost;
    noteCost(note, members, cost);
    if (cost !== first) {
      note(`${members} members: CPU of the busiest, % of that at 3`, (100 * cost.busiest) / first.busiest);
      if (cost.rate && first.rate) note(`${members} members: that rate, % of that at 3`, (100 * cost.rate) / first.rate);
      const shards = await keyspace.settled();
      const fullest = Math.max(...keyspace.cluster.members.map((member) => megabytesOf(heldBy(member, shards))));
      note(`${members} members: fullest one, % of the data`, (100 * fullest) / megabytesOf(shards));
    }
    if (members === MEMBERS.at(-1)) {
      await keyspace.put(warmUpFor(keys), keyspace.unrouted);
      const relayed = await microsOfPuts(keyspace, keys, (count) => keyspace.put(count, keyspace.unrouted));
      note(`${members} members, relayed: CPU µs a put, all together`, sum(relayed));
    }
    await keyspace.verify();
    await keyspace.stop();
  }
  if (startEtcd === undefined) return;
  const startOne = (): Promise<Cluster> => startEtcd([ELECTION_TIMEOUT]);
  const etcd = new HashedClusters([await startOne(), await startOne(), await startOne()]);
  noteCost((row, value) => note(row, value, 'etcd'), etcd.pids.length, await costOfPuts(trial, etcd));
  await etcd.verify();
}

function noteCost(note: Trial['note'], members: number, { busiest, all, rate }: Cost): void {
  note(`${members} members: CPU µs a put, the busiest`, busiest);
  note(`${members} members: CPU µs a put, all together`, all);
  if (rate !== undefined) note(`${members} members: puts a second with ${CORE_SHARE} cores each`, rate);
}

async function costOfPuts({ keys, leaveOut }: Trial, store: Store): Promise<Cost> {
  // Each member applies equally many puts in a cluster of any size, because it compiles its code by itself.
  const times = store.pids.length / REPLICAS;
  await store.put(warmUpFor(keys) * times);
  const micros = await microsOfPuts(store, keys * times, (count) => store.put(count));
  const cost = { busiest: Math.max(...micros), all: sum(micros) };
  const lift = limitCpu(store.pids, CORE_SHARE);
  if (typeof lift !== 'string') return { ...cost, rate: await store.putFor(LIMITED_SECONDS).finally(lift) };
  leaveOut(`The rates are left out, because cgroups could not limit the members: ${lift}.`);
  return { ...cost, rate: undefined };
}

/** Returns each member's processor time for one put, with the work that it leaves for later. */
async function microsOfPuts(store: Store, count: number, put: (count: number) => Promise<unknown>): Promise<readonly number[]> {
  await store.flushed();
  const cpu = store.cpuMeter();
  await put(count);
  await store.flushed();
  return cpu().map((seconds) => (1e6 * seconds) / count);
}
