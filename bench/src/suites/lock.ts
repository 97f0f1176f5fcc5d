// This suite measures how often a contended lock changes hands. Each waiter is a client of its own, which releases the lock as soon
// as it has it, and queues again.
import { type Client, createClient } from '@reknit/client';
import type { Cluster } from '../cluster/cluster.js';
import type { LockSample } from '../report/results.js';
import { type Common, withCluster } from './rounds.js';

const WAITERS = [10, 100];
/** Each row has a new name and the same count, because etcd's read of a queue passes its deleted keys until they are compacted. */
const ROW = { handovers: 1000, msMax: 3500 };
/** Four such locks run side by side. */
const WARM_UP = { waiters: 3, handovers: 2000, msMax: 12_000 };
const TTL_SECONDS = 30;

/** The clusters run side by side, so that each is warmed up only once. One is idle while another is measured. */
export async function measureLocks(common: Common, clusters: readonly Cluster[] = []): Promise<readonly LockSample[]> {
  const next = common.systems[clusters.length];
  if (next !== undefined) return withCluster(common, next, (cluster) => measureLocks(common, [...clusters, cluster]));
  for (const cluster of clusters) await Promise.all([...'abcd'].map((name) => contend(cluster, { name, ...WARM_UP })));
  const samples: LockSample[] = [];
  for (let round = 1; round <= common.rounds; round++) {
    for (const waiters of round % 2 === 1 ? WAITERS : WAITERS.toReversed()) {
      for (const cluster of clusters) {
        const sample = await contend(cluster, { name: `lock-${round}-${waiters}`, waiters, ...ROW });
        const system = cluster.system.name;
        common.report(`round ${round}  ${system.padEnd(10)} ${waiters} waiters: ${sample.perSecond.toFixed(0)} handovers/s`);
        samples.push({ system, round, waiters, ...sample });
      }
    }
  }
  return samples;
}

interface Contest {
  readonly name: string;
  readonly waiters: number;
  readonly handovers: number;
  /** A slow system stops after this time. */
  readonly msMax: number;
}

/** The clock runs from when everybody has held the lock once, and stops while the queue is still full. */
async function contend(
  cluster: Cluster,
  { name, waiters, handovers, msMax }: Contest,
): Promise<Omit<LockSample, 'system' | 'round' | 'waiters'>> {
  const endpoints = cluster.members.map(({ clientPort }) => `127.0.0.1:${clientPort}`);
  const clients = Array.from({ length: waiters }, () => createClient({ endpoints, timeoutMs: 20_000 }));
  const marks: { taken: number; ms: number; members: number; clients: number }[] = [];
  let [taken, lastToken] = [0, 0];
  let fault: string | undefined;
  const takeTurns = async (client: Client): Promise<void> => {
    while (marks.length < 2) {
      const lock = await client.lock(name, { ttl: TTL_SECONDS });
      if (lock.token <= lastToken) fault ??= `token ${lock.token} held the lock after ${lastToken}`;
      lastToken = lock.token;
      taken++;
      const isOver = marks.length === 1 && (taken === waiters + handovers || performance.now() > marks[0]!.ms + msMax);
      if (taken === waiters || isOver) {
        const { user, system } = process.cpuUsage();
        marks.push({ taken, ms: performance.now(), members: cluster.resources().cpuSeconds * 1e6, clients: user + system });
      }
      await lock.release();
    }
  };
  try {
    await Promise.all(clients.map(takeTurns));
    if ((await clients[0]!.list(`${name}/`)).length > 0) fault ??= 'the queue is not empty at the end';
  } finally {
    for (const client of clients) client.close();
  }
  const each = (field: keyof (typeof marks)[number]): number =>
    (marks[1]![field] - marks[0]![field]) / (marks[1]!.taken - waiters);
  return { perSecond: 1000 / each('ms'), membersMicroseconds: each('members'), clientsMicroseconds: each('clients'), fault };
}
