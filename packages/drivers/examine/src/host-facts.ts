// Collects what the whole host is short of, and who takes it. It keeps no baseline: a rate comes from two readings.
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import type { Millis } from '@reknit/base';
import { type Consumer, type HostFacts, isNearLimit } from '@reknit/diagnosis/causes';
import { listPids, readProcFile, readText, usageOfProcess } from '@reknit/linux';

export const BETWEEN_READINGS_MS: Millis = 250;
const SCAN_MS_MAX: Millis = 400;
const PROCESSES_PER_TURN = 50;
/** Programs that fail together share one survey. */
const SURVEY_FRESH_MS: Millis = 3000;
const BUSY_PROCESSORS_MIN = 0.2;

interface Use {
  readonly pid: number;
  readonly name: string;
  readonly memory: number;
  readonly cpu: number;
}

let survey: { readonly at: Millis; readonly uses: Promise<readonly Use[]> } | undefined;

/** The youngest processes come first, in case the time runs out. */
async function scan(): Promise<
  ReadonlyMap<number, { readonly at: Millis; readonly cpuMs: Millis; readonly memoryBytes: number }>
> {
  const deadline = performance.now() + SCAN_MS_MAX;
  const found = new Map();
  for (const [index, pid] of listPids()
    .sort((a, b) => b - a)
    .entries()) {
    const usage = usageOfProcess(pid);
    if (usage !== undefined) found.set(pid, { at: performance.now(), ...usage });
    if (index % PROCESSES_PER_TURN === 0) await nextTurn();
    if (performance.now() > deadline) break;
  }
  return found;
}

async function readUses(): Promise<readonly Use[]> {
  const before = await scan();
  await sleep(BETWEEN_READINGS_MS);
  return [...(await scan())].flatMap(([pid, { at, cpuMs, memoryBytes: memory }]) => {
    const first = before.get(pid);
    if (first === undefined || memory === 0) return [];
    return { pid, name: readProcFile(pid, 'comm').trim(), memory, cpu: (cpuMs - first.cpuMs) / (at - first.at) };
  });
}

/** The workers of one program count together. */
function largestOf(uses: readonly Use[], resource: 'memory' | 'cpu', amountMin: number): Consumer | undefined {
  const byName = new Map<string, Consumer>();
  for (const use of uses.toSorted((a, b) => b[resource] - a[resource])) {
    const { pid = use.pid, amount = 0 } = byName.get(use.name) ?? {};
    byName.set(use.name, { pid, name: use.name, amount: amount + use[resource] });
  }
  return [...byName.values()].sort((a, b) => b.amount - a.amount).find(({ amount }) => amount >= amountMin);
}

export async function collectHost(own: readonly number[], { lacksCpu }: { readonly lacksCpu: boolean }): Promise<HostFacts> {
  const stalls = ['cpu', 'memory', 'io'].map((name) => [
    name,
    /^some avg10=([\d.]+)/.exec(readText(`/proc/pressure/${name}`))?.[1],
  ]);
  const pressure = Object.fromEntries(
    stalls.flatMap(([name, percent]) => (percent === undefined ? [] : [[name, Number(percent)]])),
  );
  const [, total, available] = /MemTotal: +(\d+)[\s\S]*MemAvailable: +(\d+)/.exec(readText('/proc/meminfo'))?.map(Number) ?? [];
  const memory = total ? { used: 1024 * (total - (available ?? 0)), limit: 1024 * total } : undefined;
  if (!lacksCpu && !isNearLimit(memory)) return { pressure, memory };
  if (survey === undefined || performance.now() - survey.at > SURVEY_FRESH_MS)
    survey = { at: performance.now(), uses: readUses() };
  const others = (await survey.uses).filter(({ pid }) => !own.includes(pid) && pid !== process.pid);
  return {
    pressure,
    memory,
    memoryUser: memory && isNearLimit(memory) ? largestOf(others, 'memory', memory.limit / 10) : undefined,
    cpuUser: lacksCpu ? largestOf(others, 'cpu', BUSY_PROCESSORS_MIN) : undefined,
  };
}
