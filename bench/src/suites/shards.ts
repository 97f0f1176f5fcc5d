// This suite measures sharded keyspaces: what shards cost, and how the work of one member falls as members are added.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, type MemberProcess } from '../cluster/cluster.js';
import { Control } from '../cluster/control.js';
import { anonymousMegabytes, cpuSeconds } from '../cluster/proc.js';
import { bytesField } from '../cluster/protobuf.js';
import type { System } from '../cluster/systems.js';
import type { RequestKind } from '../load/requests.js';
import { spawnLoad } from '../load/spawn-load.js';
import type { ShardsSample } from '../report/results.js';
import { median } from '../report/statistics.js';
import { whole } from '../report/table.js';
import type { Common } from './all.js';

type Figures = Readonly<Record<string, number>>;
type Measure = (cluster: Cluster) => Promise<Figures>;

interface Shard {
  readonly members: readonly string[];
  readonly leader?: string;
  readonly keys?: number;
  readonly bytes?: number;
  readonly move?: object;
}

const IN_FLIGHT = 900;
const warmUpFor = (keys: number): number => Math.min(keys, 20_000);
const IDLE_SECONDS = 15;
const HANGS = 5;
const WITHIN_MS = 600_000;

export async function measureShards({ systems, rounds, directory, report }: Common, keys: number): Promise<ShardsSample[]> {
  const parts: readonly (readonly [members: number, measure: Measure, flags?: string[]])[] = [
    [3, (cluster) => putRates(cluster, keys)],
    [3, (cluster) => putRates(cluster, 10 * keys)],
    ...[3, 6, 9].map((members) => [members, (cluster: Cluster) => busiestMember(cluster, keys)] as const),
    [4, (cluster) => getRates(cluster, keys)],
    [3, async (cluster) => ({ ...(await hangs(cluster, 16)), ...(await idle(cluster)), ...(await hangs(cluster, 64)) })],
    [4, (cluster) => rebuild(cluster, 10 * keys), ['--rebuild-replicas-after=3s']],
  ];
  const samples: ShardsSample[] = [];
  for (let round = 1; round <= rounds; round++) {
    for (const system of systems.filter(({ name }) => name.startsWith('reknit'))) {
      for (const [members, measure, flags = []] of parts) {
        const gated: System = { ...system, words: (self, all) => [...system.words(self, all), ...flags] };
        const sample = await samplePart(await Cluster.start(gated, join(directory, system.name), members), measure);
        const lines = Object.entries(sample.figures).map(([row, value]) => `${row}: ${value.toFixed(2)}`);
        for (const line of sample.fault === undefined ? lines : [sample.fault]) report(`round ${round}  ${system.name}  ${line}`);
        samples.push({ system: system.name, round, ...sample });
      }
    }
  }
  return samples;
}

async function samplePart(cluster: Cluster, measure: Measure): Promise<Pick<ShardsSample, 'figures' | 'fault'>> {
  try {
    return { figures: await measure(cluster), fault: undefined };
  } catch (error) {
    return { figures: {}, fault: `with ${cluster.members.length} members: ${error instanceof Error ? error.message : error}` };
  } finally {
    await cluster.stop();
  }
}

async function putRates(cluster: Cluster, keys: number): Promise<Figures> {
  await create(cluster, 'orders', 16);
  const rateIn = async (keyspace: string): Promise<number> => {
    await load(cluster.members, 'put', keyspace, warmUpFor(keys), keys);
    return load(cluster.members, 'put', keyspace, keys);
  };
  const [one, sixteen] = [await rateIn('default'), await rateIn('orders')];
  await requireKeys(cluster, 'orders', warmUpFor(keys) + keys);
  return {
    [`${whole(keys)} keys: puts a second in default`]: one,
    [`${whole(keys)} keys: puts a second in 16 shards`]: sixteen,
  };
}

async function busiestMember(cluster: Cluster, keys: number): Promise<Figures> {
  await create(cluster, 'orders', 16);
  await load(cluster.members, 'put', 'orders', warmUpFor(keys), keys);
  const before = pidsOf(cluster).map(cpuSeconds);
  await load(cluster.members, 'put', 'orders', keys);
  const seconds = pidsOf(cluster).map((pid, at) => cpuSeconds(pid) - before[at]!);
  const shards = await requireKeys(cluster, 'orders', warmUpFor(keys) + keys);
  const count = cluster.members.length;
  return {
    [`${count} members: busiest one, µs a put`]: (Math.max(...seconds) * 1e6) / keys,
    [`${count} members: fullest one, MB`]: Math.max(...cluster.members.map(({ place }) => megabytesOn(place.name, shards))),
  };
}

async function getRates(cluster: Cluster, keys: number): Promise<Figures> {
  const [shard] = await create(cluster, 'one', 1);
  const local = cluster.members.filter(({ place }) => place.name === shard!.leader);
  const relaying = cluster.members.filter(({ place }) => !shard!.members.includes(place.name));
  await load(local, 'put', 'one', keys);
  await load([...local, ...relaying], 'range', 'one', keys);
  return {
    'gets a second from the leader': await load(local, 'range', 'one', keys),
    'gets a second through a relay': await load(relaying, 'range', 'one', keys),
  };
}

async function idle(cluster: Cluster): Promise<Figures> {
  await create(cluster, 'idle', 64);
  await sleep(IDLE_SECONDS * 1000);
  const before = pidsOf(cluster).map(cpuSeconds);
  await sleep(IDLE_SECONDS * 1000);
  const shares = pidsOf(cluster).map((pid, at) => (cpuSeconds(pid) - before[at]!) / IDLE_SECONDS);
  const megabytes = Math.max(...pidsOf(cluster).map(anonymousMegabytes));
  await ask(cluster.members[0]!, 'Delete', { name: 'idle' });
  return { 'idle with 64 shards: % of a core': 100 * Math.max(...shares), 'idle with 64 shards: anonymous MB': megabytes };
}

/** Measures from SIGSTOP until every shard has answered a linearizable read through another member. */
async function hangs(cluster: Cluster, shards: number): Promise<Figures> {
  const name = `hang${shards}`;
  await create(cluster, name, shards);
  const times: number[] = [];
  for (let turn = 0; turn < HANGS; turn++) {
    const [hung, other] = [turn, turn + 1].map((at) => cluster.members[at % cluster.members.length]!);
    await settled(other!, name, (all) => all.some(({ leader }) => leader === hung!.place.name));
    const control = new Control(other!.place.clientPort);
    const read = (shard: number): Promise<unknown> =>
      control.call('/etcdserverpb.KV/Range', bytesField(1, Uint8Array.of(0)), 30_000, `${name}/${shard}`);
    const began = performance.now();
    cluster.pause(hung!);
    await Promise.all(Array.from({ length: shards }, (_, shard) => read(shard))).finally(() => control.close());
    times.push(performance.now() - began);
    cluster.resume(hung!);
    await cluster.whole();
  }
  await ask(cluster.members[0]!, 'Delete', { name });
  return { [`hung member: ms until ${shards} shards answer`]: median(times) };
}

/** Measures from the first move to the last. */
async function rebuild(cluster: Cluster, keys: number): Promise<Figures> {
  await create(cluster, 'orders', 16);
  await load(cluster.members, 'put', 'orders', keys);
  const [asked, lost] = [cluster.members[0]!, cluster.members.at(-1)!];
  const { name } = lost.place;
  const megabytes = megabytesOn(name, await requireKeys(cluster, 'orders', keys));
  const held = (shards: readonly Shard[]): number => shards.filter(({ members }) => members.includes(name)).length;
  const before = held(await settled(asked, 'orders'));
  cluster.kill(lost);
  await waitFor(asked, 'orders', (shards) => held(shards) < before || shards.some(({ move }) => move !== undefined));
  const began = performance.now();
  await settled(asked, 'orders', (shards) => held(shards) === 0);
  const seconds = (performance.now() - began) / 1000;
  await requireKeys(cluster, 'orders', keys);
  return { 'lost member: MB rebuilt': megabytes, 'lost member: MB a second': megabytes / seconds };
}

/** Returns the requests per second. */
async function load(
  members: readonly MemberProcess[],
  kind: RequestKind,
  keyspace: string,
  keys: number,
  firstKey = 0,
): Promise<number> {
  const ports = members.map(({ place }) => place.clientPort);
  const job = { dialect: 'etcd', kind, keyspace, ports, connections: 18, pace: { inFlight: IN_FLIGHT } } as const;
  const { refused, seconds } = await spawnLoad('unary', { ...job, requests: keys, firstKey, keys });
  if (refused > 0) throw new Error(`${refused} of ${keys} requests in ${keyspace} were refused`);
  return keys / seconds;
}

async function ask(member: MemberProcess, method: string, request: object): Promise<{ readonly shards: readonly Shard[] }> {
  const control = new Control(member.place.clientPort);
  const answer = control.call(`/reknit.v1.Keyspaces/${method}`, Buffer.from(JSON.stringify(request)), 60_000);
  return JSON.parse(Buffer.from(await answer.finally(() => control.close())).toString());
}

async function create({ members: [first] }: Cluster, name: string, shards: number): Promise<readonly Shard[]> {
  await ask(first!, 'Create', { name, shards });
  return settled(first!, name);
}

type Condition = (shards: readonly Shard[]) => boolean;

async function waitFor(member: MemberProcess, name: string, holds: Condition): Promise<readonly Shard[]> {
  for (const end = performance.now() + WITHIN_MS; performance.now() < end; await sleep(100)) {
    const { shards } = await ask(member, 'Describe', { name });
    if (holds(shards)) return shards;
  }
  throw new Error(`keyspace ${name} did not settle within ${WITHIN_MS} ms`);
}

const settled = (member: MemberProcess, name: string, holds: Condition = () => true): Promise<readonly Shard[]> =>
  waitFor(member, name, (shards) => holds(shards) && shards.every(({ leader, move }) => leader !== undefined && !move));

async function requireKeys({ members: [first] }: Cluster, name: string, expected: number): Promise<readonly Shard[]> {
  const shards = await settled(first!, name);
  const found = shards.reduce((sum, { keys = 0 }) => sum + keys, 0);
  if (found !== expected) throw new Error(`keyspace ${name} has ${found} keys instead of ${expected}`);
  return shards;
}

const pidsOf = ({ members }: Cluster): readonly number[] => members.map(({ child }) => child!.pid!);

const megabytesOn = (member: string, shards: readonly Shard[]): number =>
  shards.filter(({ members }) => members.includes(member)).reduce((sum, { bytes = 0 }) => sum + bytes / 1e6, 0);
