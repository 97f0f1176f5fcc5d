// This suite measures how often a contended lock changes hands. Each waiter is a client of its own, which releases the lock as soon
// as it has it, and queues again.
import { type Client, createClient } from '@reknit/client';
import type { Cluster } from '../cluster/cluster.js';
import type { LockSample } from '../report/results.js';
import { type Common, inRounds, withCluster } from './rounds.js';

const WAITERS = [10, 100];
/** Each row has a new name and the same count, because etcd's read of a queue passes its deleted keys until they are compacted. */
const HANDOVERS = 1000;
const WARM_UP_HANDOVERS = 2000;
/** A slow system ends a row early, which can only flatter it. */
const ROW_MS_MAX = 4000;
const TTL_SECONDS = 30;

export async function measureLocks(common: Common): Promise<readonly LockSample[]> {
  const turns = await inRounds(common, (system, round) =>
    withCluster(common, system, async (cluster) => {
      await warmUp(cluster);
      const samples: LockSample[] = [];
      for (const waiters of round % 2 === 1 ? WAITERS : WAITERS.toReversed()) {
        const sample = await contend(cluster, { name: `lock-${waiters}`, waiters, handovers: HANDOVERS });
        const figure = sample.fault ?? `${sample.perSecond.toFixed(0)} handovers/s`;
        common.report(`round ${round}  ${system.name.padEnd(10)} ${waiters} waiters: ${figure}`);
        samples.push({ system: system.name, round, waiters, ...sample });
      }
      return samples;
    }),
  );
  return turns.flat();
}

/** Several locks side by side share their syncs, which saves time. */
async function warmUp(cluster: Cluster): Promise<void> {
  const names = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
  await Promise.all(names.map((name) => contend(cluster, { name, waiters: 3, handovers: WARM_UP_HANDOVERS / names.length })));
}

interface Contest {
  readonly name: string;
  readonly waiters: number;
  readonly handovers: number;
}

/** The clock runs from when everybody has held the lock once, and stops while the queue is still full. */
async function contend(
  cluster: Cluster,
  { name, waiters, handovers }: Contest,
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
      const isOver = marks.length === 1 && (taken === waiters + handovers || performance.now() > marks[0]!.ms + ROW_MS_MAX);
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
