// This suite measures the processor time of idle members, and of their agent if they have one.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePortBlock } from '@reknit/drill/kit';
import { Cluster } from '../cluster/cluster.js';
import { cpuSeconds } from '../cluster/proc.js';
import { type RunningUp, reknitUp } from '../cluster/reknit-up.js';
import type { System } from '../cluster/systems.js';
import type { IdleSample } from '../report/results.js';
import { median } from '../report/statistics.js';
import type { Common } from './rounds.js';

const MEMBERS = 3;
/** The measurement waits for the garbage of the start, and for most of V8's compiling. */
const SETTLE_SECONDS = 60;
/** The kernel counts in hundredths of a second. */
const SECONDS = 30;

/** Idle systems leave each other the processors, so they are measured side by side. All rounds share one start. */
export async function measureIdle({ systems, rounds, directory, report }: Common): Promise<readonly IdleSample[]> {
  const samples: IdleSample[] = [];
  const running: Running[] = [];
  try {
    for (const system of systems) running.push(await start(system, join(directory, system.name)));
    await sleep(SETTLE_SECONDS * 1000);
    for (let round = 1; round <= rounds; round++) {
      for (const [at, shares] of (await Promise.all(running.map(sharesOf))).entries()) {
        const { name } = systems[at]!;
        const agent = shares.agent === undefined ? '' : `, agent ${percent(shares.agent)}`;
        report(`round ${round}  ${name.padEnd(10)} one member ${percent(median(shares.members))}${agent}`);
        samples.push({ system: name, round, ...shares });
      }
    }
  } finally {
    await Promise.all(running.map(({ stop }) => stop()));
  }
  return samples;
}

type Running = Omit<RunningUp, 'agent'> & { readonly agent?: number };

async function start(system: System, directory: string): Promise<Running> {
  if (system.healed !== undefined) return startHealed(system.file, system.healed, directory);
  const cluster = await Cluster.start(system, directory);
  return { members: cluster.members.flatMap(({ child }) => child?.pid ?? []), stop: () => cluster.stop() };
}

async function startHealed(file: string, words: readonly string[], directory: string): Promise<RunningUp> {
  const clientPort = await freePortBlock(2 * MEMBERS);
  return reknitUp(file, [...words, '--client-port', `${clientPort}`, '--port-step', '2'], directory);
}

/** Returns each process's share of one processor. */
async function sharesOf({ members, agent }: Running): Promise<Pick<IdleSample, 'members' | 'agent'>> {
  const pids = agent === undefined ? members : [...members, agent];
  const [startedAt, before] = [performance.now(), pids.map(cpuSeconds)];
  await sleep(SECONDS * 1000);
  const seconds = (performance.now() - startedAt) / 1000;
  const shares = pids.map((pid, at) => (cpuSeconds(pid) - before[at]!) / seconds);
  return { members: shares.slice(0, members.length), agent: shares[members.length] };
}

const percent = (share: number): string => `${(100 * share).toFixed(2)} %`;
