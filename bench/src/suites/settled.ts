// Waits for the work that members leave for later.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '@reknit/drill/kit';
import type { Cluster } from '../cluster/cluster.js';
import { costOf } from './rounds.js';

const SETTLE_POLL_MS = 500;
const SETTLE_WITHIN_MS = 120_000;
/** Members that use less than this share of a core on average have finished their work. */
const QUIET_SHARE = 1 / 12;

/** Resolves when the running members have stored what they were given and are quiet, so that deferred work is charged too. */
export async function settled(cluster: Cluster): Promise<void> {
  const deadline = performance.now() + SETTLE_WITHIN_MS;
  let pending = cluster.system.name.startsWith('reknit') ? cluster.members.filter(({ isRunning }) => isRunning) : [];
  for (;;) {
    const { seconds, cpu } = await costOf(cluster, () => sleep(SETTLE_POLL_MS));
    if (cpu < QUIET_SHARE * cluster.members.length * seconds) {
      // Only one member is asked, because the answer costs processor time too.
      while (pending.length > 0 && (await hasFlushed(pending[0]!))) pending = pending.slice(1);
      if (pending.length === 0) return;
    }
    if (performance.now() > deadline) throw new Error(`the members are still busy after ${SETTLE_WITHIN_MS} ms`);
  }
}

/** Reknit keeps writes in its log and in memory for some seconds. etcd moves them to its database within 100 ms. */
async function hasFlushed(member: Member): Promise<boolean> {
  const metrics = await (await fetch(`http://127.0.0.1:${member.clientPort}/metrics`)).text();
  return /^reknit_overlay_bytes\{/m.test(metrics) && !/^reknit_overlay_bytes\{keyspace="(?!_system")[^"]+"\} [^0]/m.test(metrics);
}
