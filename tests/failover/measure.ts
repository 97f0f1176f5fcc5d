// One sample of the benchmark: a fault hits the primary, and is healed once clients write again.
import { setTimeout as sleep } from 'node:timers/promises';
import { CheckedWriter, longestPauseMs } from '@reknit/drill/kit';
import type { Undo } from '@reknit/drill/rig';
import { WRITE_EVERY_MS } from './checker.js';
import { both, HOSTS, type Host } from './machines.js';
import type { DatabaseSite } from './site.js';
import { PROXY_PORT, Reknit } from './systems/reknit.js';

/** The store is stopped for this much longer than the contender's lease. */
const BEYOND_LEASE_MS = 3000;
/** Without a random wait, each fault would come at the same point of a contender's cycle. */
const JITTER_MS = 2000;

const FAULTS = {
  killed: async (site, primary) => {
    site.machines.kill(primary, site.database.mainProcess);
    // The orphaned backends of PostgreSQL may commit for a moment.
    await sleep(200);
    await site.service();
  },
  switchover: async (site, primary) => {
    const refusal = await site.system.switchover(primary, (await site.replicas())[0]!);
    if (refusal !== undefined) throw new Error(`the switchover failed: ${refusal}`);
    await site.service(without(primary));
  },
  hang: async (site, primary) => {
    const { machines, database } = site;
    const [frozen] = machines.pids(primary, database.mainProcess);
    machines.freeze(primary, database.processes);
    await sleep(200);
    await site.service();
    // The peers leave a frozen server alone. If it continued, a Patroni that waited for it could take the lock back.
    if (machines.pids(primary, database.mainProcess).includes(frozen!)) await machines.powerOff([primary]);
  },
  lost: async (site, primary) => {
    const undo = both(site.machines.isolate(primary), () => site.boot());
    await site.machines.powerOff([primary]);
    await until(undo, site.service(without(primary)));
  },
  isolated: (site, primary) => until(site.machines.isolate(primary), site.service(without(primary))),
  store: (site) => until(site.system.stopStore(), sleep(site.system.leaseMs + BEYOND_LEASE_MS)),
} satisfies Record<string, (site: DatabaseSite, primary: Host) => Promise<void>>;

/** @returns the longest pause between two kept writes in milliseconds, as a client of the proxy sees it if the site has one */
export async function measure(site: DatabaseSite, fault: keyof typeof FAULTS): Promise<number> {
  const client = site.system instanceof Reknit && site.system.options.hasProxy ? await startProxyClient(site) : undefined;
  await sleep(Math.random() * JITTER_MS);
  const from = performance.now();
  site.machines.note(`fault: ${fault} on ${site.primary}`);
  await FAULTS[fault](site, site.primary);
  site.boot();
  await site.settle();
  const proxiedMs = client && (await pauseOf(client, site, from));
  const { pauseMs, lost, bySecondWriter } = await site.judge(from);
  if (site.system.isSynchronous && lost.length > 0) throw new Error(`${lost.length} acknowledged commits were lost`);
  // Sentinel does not fence, so only Reknit is held to this.
  if (site.system instanceof Reknit && bySecondWriter.length > 0) throw new Error('two instances acknowledged writes');
  return Math.round(proxiedMs ?? pauseMs);
}

/** The answer of a write is its number in the database. */
type ProxyClient = CheckedWriter<Host, number>;

/** It uses the proxy of a host that the fault spares. */
async function startProxyClient(site: DatabaseSite): Promise<ProxyClient> {
  const client: ProxyClient = new CheckedWriter({
    targets: (await site.replicas()).slice(-1),
    pauseMs: WRITE_EVERY_MS,
    connect: async (host) => {
      const connection = await site.database.connect(site.machines.addressOf(host), PROXY_PORT);
      const write = async (id: number): Promise<number> => connection.write(id).then(() => id);
      return { write: () => write(site.checker.takeId()), close: () => connection.close() };
    },
  });
  await nextWrite(client.start(), site);
  return client;
}

function nextWrite(client: ProxyClient, site: DatabaseSite): Promise<void> {
  const now = performance.now();
  const whyNot = async () => (client.writesAfter(now).length > 0 ? undefined : 'it acknowledges no write');
  return site.waitFor('the proxy', whyNot, WRITE_EVERY_MS);
}

async function pauseOf(client: ProxyClient, site: DatabaseSite, from: number): Promise<number> {
  await nextWrite(client, site);
  await client.stop();
  await site.service();
  const stored = new Set(await site.checker.ask(site.primary, (connection) => connection.readAll()));
  const kept = client.writes.filter(({ answer }) => stored.has(answer));
  if (site.system.isSynchronous && kept.length < client.writes.length) throw new Error('commits through the proxy were lost');
  return longestPauseMs(kept, from);
}

const without = (host: Host): Host[] => HOSTS.filter((other) => other !== host);
const until = (undo: Undo, end: Promise<void>): Promise<void> => end.finally(undo);
