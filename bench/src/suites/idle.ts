// This suite measures the processor time of idle members, and of their agent if they have one, and then their memory under a light load.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePortBlock } from '@reknit/drill/kit';
import { Cluster } from '../cluster/cluster.js';
import { Control } from '../cluster/control.js';
import { cpuSeconds, proportionalMegabytes } from '../cluster/proc.js';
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
const LIGHT_LOAD = { puts: 400, pauseMs: 50, valueBytes: 256 };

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
    for (let round = 1; round <= rounds; round++) {
      const all = await Promise.all(running.map((each) => afterLightLoad(each, round)));
      for (const [at, megabytes] of all.entries()) {
        const index = (round - 1) * running.length + at;
        report(`round ${round}  ${systems[at]!.name.padEnd(10)} one member ${median(megabytes).toFixed(0)} MB of PSS`);
        samples[index] = { ...samples[index]!, megabytes };
      }
    }
  } finally {
    await Promise.all(running.map(({ stop }) => stop()));
  }
  return samples;
}

type Running = Omit<RunningUp, 'agent'> & { readonly agent?: number; readonly clientPort: number };

async function afterLightLoad({ members, clientPort }: Running, round: number): Promise<readonly number[]> {
  const control = new Control(clientPort);
  try {
    for (let put = 0; put < LIGHT_LOAD.puts; put++) {
      const key = Buffer.from(`light/${round}/${put}`);
      await control.put(key, Buffer.alloc(LIGHT_LOAD.valueBytes, put));
      if ((await control.get(key)) === undefined) throw new Error(`${key} was acknowledged, and is missing`);
      await sleep(LIGHT_LOAD.pauseMs);
    }
  } finally {
    control.close();
  }
  return members.map(proportionalMegabytes);
}

async function start(system: System, directory: string): Promise<Running> {
  if (system.healed !== undefined) return startHealed(system.file, system.healed, directory);
  const cluster = await Cluster.start(system, directory);
  const members = cluster.members.flatMap(({ child }) => child?.pid ?? []);
  return { members, clientPort: cluster.members[0]!.clientPort, stop: () => cluster.stop() };
}

async function startHealed(file: string, words: readonly string[], directory: string): Promise<Running> {
  const clientPort = await freePortBlock(2 * MEMBERS);
  return { ...(await reknitUp(file, [...words, '--client-port', `${clientPort}`, '--port-step', '2'], directory)), clientPort };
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
