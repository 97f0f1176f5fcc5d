// One round of the soak: a fault, its healing, and the verdict.
import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { objectionsTo } from '@reknit/drill/kit';
import { FAULTS } from './faults.js';
import { HOSTS, type Host } from './machines.js';
import type { DatabaseSite } from './site.js';
import { PROXY_PORT, type Reknit } from './systems/reknit.js';

/** The operator looks for approvals once clients have waited this long, which is longer than an ordinary failover. */
const OPERATOR_AFTER_MS = 13_000;

export interface Report {
  readonly line: string;
  readonly objections: readonly string[];
  readonly figures: Readonly<Record<string, number>>;
}

export async function runRound(site: DatabaseSite, { fault, seed }: { fault: string; seed: string }): Promise<Report> {
  const reknit = site.system as Reknit;
  const [story, objections, approved]: [string[], string[], string[]] = [[], [], []];
  const say = (text: string): void => {
    story.push(text);
    site.machines.note(`fault: ${text}`);
  };
  const scene = { site, reknit, primary: site.primary, replicas: await site.replicas(), random: randomOf(seed), approved, say };
  const from = performance.now();
  const operator = new AbortController();
  // A synchronous database must return by itself, so nobody approves anything for it.
  const approving = reknit.isSynchronous ? undefined : approveWhileDown(site, reknit, approved, operator.signal);
  try {
    await FAULTS[fault]!({ ...scene, object: (text) => objections.push(text) });
    site.machines.note('healed');
    site.boot();
    await site.settle();
    const verdict = await site.judge(from);
    const isLossless = reknit.isSynchronous || fault === 'switchover' || fault === 'stop-store';
    objections.push(...objectionsTo(verdict, isLossless ? 'lossless' : 'lossy'));
    for (const write of [verdict.lost[0], verdict.bySecondWriter[0]])
      if (write) site.machines.note(`found: ${JSON.stringify(write)}`);
    if (reknit.options.hasProxy) await checkProxy(site, HOSTS[Math.floor(scene.random() * HOSTS.length)]!);
    const { acknowledged, lost, promotions, pauseMs } = verdict;
    const outcome = [`pause ${Math.round(pauseMs)} ms`, `${lost.length} lost`, `primary ${site.primary}`, ...approved];
    return {
      line: `${story.join(', ')}: ${outcome.join(', ')}`,
      objections,
      figures: { promotions, acknowledged, lost: lost.length, approvals: approved.length },
    };
  } catch (error) {
    return { line: `${story.join(', ')}: failed`, objections: [...objections, (error as Error).message], figures: {} };
  } finally {
    operator.abort();
    await approving;
  }
}

async function checkProxy(site: DatabaseSite, host: Host): Promise<void> {
  await site.waitFor(`the proxy on ${host}`, async () => {
    const id = await site.checker.writeThrough(host, PROXY_PORT);
    return (await site.checker.ask(site.primary, (connection) => connection.has(id))) ? undefined : 'the primary lacks its write';
  });
}

async function approveWhileDown(site: DatabaseSite, reknit: Reknit, approved: string[], signal: AbortSignal): Promise<void> {
  for (let turn = 0; !signal.aborted; await sleep(500)) {
    if (site.checker.writeAfter(performance.now() - OPERATOR_AFTER_MS) !== undefined) continue;
    const host = HOSTS[turn++ % HOSTS.length]!;
    // Only the first is approved, because several hosts may each offer their own replica.
    const [incident] = await reknit.pendingApprovals(host);
    if (incident !== undefined && (await reknit.approve(host, incident)))
      approved.push(`approved ${incident.id} (${incident.plan?.expectedLoss})`);
    await sleep(4000);
  }
}

export function randomOf(seed: string): () => number {
  let drawn = 0;
  return () => createHash('sha256').update(`${seed} ${drawn++}`).digest().readUInt32BE() / 2 ** 32;
}
