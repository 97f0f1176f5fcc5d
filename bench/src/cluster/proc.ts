// These functions read processor times from Linux's /proc.
import { readdirSync, readFileSync } from 'node:fs';
import { cpus } from 'node:os';

/** USER_HZ: 100 on every architecture that Linux runs Node.js on. */
const TICKS_PER_SECOND = 100;
/** Fields behind the closing parenthesis of the command, counted from 0. */
const USER_TICKS = 11;
const SYSTEM_TICKS = 12;

/** Returns the user and system time of all threads of the process. */
export function cpuSeconds(pid: number): number {
  return parseCpuSeconds(readFileSync(`/proc/${pid}/stat`, 'utf8'));
}

/** Returns the time of its living threads to the nanosecond, and that of the children that it has waited for. */
export function exactCpuSeconds(pid: number): number {
  const ran = (task: string): number => Number.parseInt(readFileSync(`/proc/${pid}/task/${task}/schedstat`, 'utf8'), 10) / 1e9;
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)!.split(' ');
  const ofChildren = (Number(fields[USER_TICKS + 2]) + Number(fields[SYSTEM_TICKS + 2])) / TICKS_PER_SECOND;
  return readdirSync(`/proc/${pid}/task`).reduce((sum, task) => sum + ran(task), ofChildren);
}

/** The command's name may hold anything, blanks and parentheses too. */
export function parseCpuSeconds(stat: string): number {
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[USER_TICKS]) + Number(fields[SYSTEM_TICKS])) / TICKS_PER_SECOND;
}

/** Returns a function that tells the share of all processors' time that was used since now, by any process. */
export function busyMeter(): () => number {
  const idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0);
  const allMs = (): number =>
    cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq + times.idle, 0);
  const [idle, all] = [idleMs(), allMs()];
  return () => 1 - (idleMs() - idle) / (allMs() - all);
}

export const residentMegabytes = (pid: number): number => megabytesOf(pid, /^VmRSS:\s+(\d+) kB/m);

/** Returns the resident memory without mapped files. */
export const anonymousMegabytes = (pid: number): number => megabytesOf(pid, /^RssAnon:\s+(\d+) kB/m);

/** Returns the PSS, which divides each shared page among the processes that map it. */
export const proportionalMegabytes = (pid: number): number => megabytesOf(pid, /^Pss:\s+(\d+) kB/m, 'smaps_rollup');

function megabytesOf(pid: number, line: RegExp, file = 'status'): number {
  const kilobytes = line.exec(readFileSync(`/proc/${pid}/${file}`, 'utf8'))?.[1];
  return Number(kilobytes ?? 0) / 1024;
}
