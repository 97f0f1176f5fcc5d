// Counts the processor time of a test process and of what it starts. Other processes are counted only on Linux.
import { readFileSync } from 'node:fs';

/** The unit of /proc is fixed, whatever the kernel's own tick. */
const TICKS_PER_SECOND = 100;

let orphanSeconds = 0;
let takenSeconds = 0;

/** This includes the children that the process has waited for. */
function secondsOf(pid: number): number | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / TICKS_PER_SECOND;
  } catch {
    return undefined;
  }
}

/** Call this before killing processes whose parent will not wait for them, because the kernel then adds their time to nobody's. */
export function countOrphans(pids: readonly number[]): void {
  for (const pid of new Set(pids)) orphanSeconds += secondsOf(pid) ?? 0;
}

/** Returns the time since the last call, or since the start of the process. */
export function takeCpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  const before = takenSeconds;
  takenSeconds = (secondsOf(process.pid) ?? (user + system) / 1e6) + orphanSeconds;
  return takenSeconds - before;
}
