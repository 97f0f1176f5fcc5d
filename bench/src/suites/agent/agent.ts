// What supervision costs while nothing fails: one idle program beside pm2, and many probed ones beside a loop of the same requests.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { attempt } from '@reknit/base';
import { freePorts } from '@reknit/drill/kit';
import { exactCpuSeconds, residentMegabytes } from '../../cluster/proc.js';
import type { AgentSample } from '../../report/results.js';
import type { Common } from '../rounds.js';
import {
  IDLE_PROGRAM,
  killAgent,
  processesOf,
  SERVER,
  type Supervisor,
  startBareLoop,
  startPm2,
  startReknit,
} from './supervisors.js';

const INSTANCES = 150;
/** V8 has given back the memory of the start by then. */
const WARM_UP_MS = 60_000;
/** pm2 does its periodic work every 30 s, and the agent every 5 s. */
const ROUND_MS = { idle: 30_000, probed: 10_000 };

interface Case {
  readonly title: string;
  readonly supervisor: Supervisor;
  readonly programs: number;
  /** One of the URLs that it requests every second. */
  readonly url?: string;
}

export async function measureAgent({ systems, rounds, directory, report }: Common): Promise<AgentSample[]> {
  const system = systems.find(({ healed }) => healed !== undefined);
  if (system?.healed === undefined) throw new Error('this suite needs Reknit');
  const reknit = [system.file, system.healed[0]!];
  // All warm up together, and the idle ones are measured once the others have stopped.
  const groups = [await startProbed(reknit, directory), startIdle(reknit, directory, report)];
  await sleep(WARM_UP_MS);
  const samples: AgentSample[] = [];
  for (const cases of groups) {
    for (let round = 1; round <= rounds; round++)
      for (const sample of await Promise.all(cases.map((each) => measure(each, round)))) {
        const { title, supervisor, share, megabytes } = sample;
        report(`round ${round}  ${supervisor.padEnd(10)} ${title}: ${(100 * share).toFixed(2)} %, ${Math.round(megabytes)} MB`);
        samples.push(sample);
      }
    for (const { supervisor } of cases.toReversed()) supervisor.stop();
  }
  return samples;
}

function startIdle(reknit: readonly string[], directory: string, report: Common['report']): readonly Case[] {
  const components = { idle: { driver: 'process', command: IDLE_PROGRAM } };
  const [title, programs] = ['one idle program', 1];
  const adopting = startReknit(reknit, join(directory, 'adopted'), components);
  killAgent(adopting);
  const pm2 = startPm2(join(directory, 'pm2'));
  if (pm2 === undefined) report('pm2 is not in PATH, and is left out; install it with  npm install --global pm2');
  return [
    { title, programs, supervisor: startReknit(reknit, join(directory, 'one'), components) },
    ...(pm2 === undefined ? [] : [{ title, programs, supervisor: pm2 }]),
    { title: `${title}, adopted from a killed agent`, programs, supervisor: adopting },
  ];
}

async function startProbed(reknit: readonly string[], directory: string): Promise<readonly Case[]> {
  const ports = await freePorts(INSTANCES);
  const title = `${INSTANCES} instances, each with an HTTP probe a second`;
  const detect = [{ http: `http://127.0.0.1:\${port}/probe`, every: '1s' }];
  const on = (own: readonly number[]) => ({ driver: 'process', command: SERVER, instances: own.length, ports: own, detect });
  // A component has at most 100 instances.
  const components = { a: on(ports.slice(0, INSTANCES / 2)), b: on(ports.slice(INSTANCES / 2)) };
  const supervisor = startReknit(reknit, join(directory, 'many'), components);
  const urls = ports.map((port) => `http://127.0.0.1:${port}/loop`);
  return [
    { title, supervisor, programs: INSTANCES, url: `http://127.0.0.1:${ports.at(-1)}/probe` },
    { title, supervisor: startBareLoop(join(directory, 'loop'), urls), programs: 0, url: urls.at(-1)! },
  ];
}

async function measure({ title, supervisor, programs, url }: Case, round: number): Promise<AgentSample> {
  const requests = async (): Promise<number> =>
    url === undefined
      ? 0
      : await fetch(url).then(
          async (answer) => Number(await answer.text()),
          () => 0,
        );
  const [before, requestsBefore] = [processesOf(supervisor), await requests()];
  const [cpuBefore, begunAt] = [sum(before.own, exactCpuSeconds), performance.now()];
  const roundMs = url === undefined ? ROUND_MS.idle : ROUND_MS.probed;
  await sleep(roundMs);
  const after = processesOf(supervisor);
  const share = (1000 * (sum(after.own, exactCpuSeconds) - cpuBefore)) / (performance.now() - begunAt);
  const faults = [
    !before.own.some((pid) => after.own.includes(pid)) && 'it has not run throughout',
    (after.programs.length !== programs || `${after.programs}` !== `${before.programs}`) && 'a program has not run throughout',
    url !== undefined && (await requests()) - requestsBefore < roundMs / 1000 && 'requests are missing',
  ];
  const fault = faults.find((each) => each !== false);
  return { title, supervisor: supervisor.name, round, share, megabytes: sum(after.own, residentMegabytes), fault };
}

/** A short-lived process may be gone by now. Its time then counts for its parent. */
const sum = (pids: readonly number[], read: (pid: number) => number): number =>
  pids.reduce((total, pid) => total + (attempt(() => read(pid)) ?? 0), 0);
