// Collects the state of living processes from /proc and their cgroup: limits, and what their threads do.
import { uptime } from 'node:os';
import { basename, dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Millis } from '@reknit/base';
import type { ProcessFacts, ThreadWait, ThreadWaits, UsedOfLimit } from '@reknit/diagnosis/causes';
import { cgroupOf, entryOf, listDirectory, readLink, readProcFile, readText } from '@reknit/linux';
import { countDescriptors, type Descriptor, infoOf, otherProcess, readLocks } from './descriptors.js';

const THREADS_MAX = 256;
/** Threads are looked at several times, over more than the period of a CPU limit. */
const LOOKS = 4;
const LOOK_EVERY_MS: Millis = 60;

const numberIn = (text: string, pattern: RegExp): number => Number(pattern.exec(text)?.[1]);
const usage = (used: number, limit: number): UsedOfLimit | undefined =>
  used >= 0 && limit > 0 && limit < 2 ** 60 ? { used, limit } : undefined;

export const descriptorLimitOf = (pid: number): number => numberIn(readProcFile(pid, 'limits'), /^Max open files +(\d+)/m);

const threadsOf = (pids: readonly number[]): readonly string[] =>
  pids.flatMap((pid) => listDirectory(`/proc/${pid}/task`).map((id) => `/proc/${pid}/task/${id}`)).slice(0, THREADS_MAX);

function stateOf(thread: string): string {
  const stat = readText(`${thread}/stat`);
  return stat.charAt(stat.lastIndexOf(')') + 2);
}

const ENDED: readonly string[] = ['', 'Z', 'X'];
const BY_STATE: Readonly<Record<string, ThreadWait>> = { R: 'running', T: 'stopped', t: 'stopped', D: 'disk' };
const BY_CHANNEL: readonly (readonly [RegExp, ThreadWait])[] = [
  [/freezer|refrigerator/, 'stopped'],
  [/poll|select|accept|sigsuspend|sigtimedwait/, 'events'],
  [/nanosleep/, 'timer'],
  [/pipe|fifo|wait_for_partner/, 'pipe'],
  [/^do_wait|kernel_wait/, 'child'],
  [/sk_|sock|tcp_|unix_|wait_woken|packets/, 'socket'],
];

function waitOf(thread: string): ThreadWait {
  const byState = BY_STATE[stateOf(thread)];
  if (byState !== undefined) return byState;
  const channel = readText(`${thread}/wchan`);
  if (!channel.includes('futex')) return BY_CHANNEL.find(([pattern]) => pattern.test(channel))?.[1] ?? 'other';
  // The fourth argument is the timeout. Reading it needs the right to trace the process.
  return (readText(`${thread}/syscall`).split(' ')[4] ?? '0x0') === '0x0' ? 'lock' : 'timer';
}

export function waitsOf(pids: readonly number[]): ThreadWaits {
  const waits: Partial<Record<ThreadWait, number>> = {};
  for (const wait of threadsOf(pids).map(waitOf)) waits[wait] = (waits[wait] ?? 0) + 1;
  return waits;
}

type Load = Pick<ProcessFacts, 'runningShare' | 'runnableShare' | 'isThrottled'>;

const IDLE: Load = { runningShare: 0, runnableShare: 0, isThrottled: false };

/** A restart does not wait for this. The looks after the exit do not count, or a busy process would seem idle. */
async function loadOf(pids: readonly number[], waits: ThreadWaits): Promise<Load> {
  const threads = threadsOf(pids);
  const cgroup = cgroupOf(pids[0]!, 'cpu') ?? cgroupOf(pids[0]!);
  const throttles = (): number => numberIn(readText(`${cgroup}/cpu.stat`), /nr_throttled (\d+)/);
  const ranMs = (): number =>
    threads.reduce((sum, each) => sum + (Number.parseInt(readText(`${each}/schedstat`), 10) || 0) / 1e6, 0);
  const before = { at: performance.now(), ranMs: ranMs(), throttles: throttles() };
  let runnable = 0;
  let load = waits.running === undefined ? IDLE : undefined;
  for (let look = 1; look <= LOOKS; look++) {
    await sleep(LOOK_EVERY_MS);
    const runningShare = Math.max(0, ranMs() - before.ranMs) / (performance.now() - before.at);
    const states = threads.map(stateOf);
    if (states.every((state) => ENDED.includes(state))) break;
    runnable += Number(states.includes('R'));
    load = { runningShare, runnableShare: runnable / look, isThrottled: throttles() > before.throttles };
  }
  if (load === undefined) throw new Error('they ended before their load was measured');
  return load;
}

function memoryOf(pid: number): UsedOfLimit | undefined {
  const cgroup = cgroupOf(pid, 'memory') ?? cgroupOf(pid);
  if (cgroup === undefined) return undefined;
  const limit = Number(readText(`${cgroup}/memory.max`) || readText(`${cgroup}/memory.limit_in_bytes`));
  return usage(numberIn(readText(`${cgroup}/memory.stat`), /^(?:anon|total_rss) (\d+)/m), limit);
}

/** Only a cgroup of its own counts the kills of this program alone. Without one, a count of zero is all that says something. */
export function memoryKillsOf([leader = 0, ...workers]: readonly number[], withinMs: Millis): ProcessFacts['memoryKills'] {
  const cgroup = cgroupOf(leader, 'memory') ?? cgroupOf(leader) ?? '';
  const events = readText(`${cgroup}/memory.events`) || readText(`${cgroup}/memory.oom_control`);
  const count = numberIn(events || readText('/proc/vmstat'), /^oom_kill (\d+)/m);
  if (count !== 0 && !(count > 0 && events !== '' && /^reknit-[0-9a-f]{16}/.test(basename(cgroup)))) return undefined;
  const isNew = (pid: number): boolean => 1000 * uptime() - 10 * (entryOf(pid)?.startTime ?? 0) < withinMs;
  return { count, hasNewWorker: workers.length === 0 || workers.some(isNew) };
}

const nearestLimit = <Usage extends UsedOfLimit>(all: readonly (Usage | undefined)[]): Usage | undefined =>
  all.filter((each) => each !== undefined).sort((a, b) => b.used / b.limit - a.used / a.limit)[0];

/** systemd's limit is on the cgroup above. */
function tasksOf(pids: readonly number[]): UsedOfLimit | undefined {
  const cgroup = cgroupOf(pids[0]!);
  const threads = pids.reduce((sum, pid) => sum + (numberIn(readProcFile(pid, 'status'), /^Threads:\s*(\d+)/m) || 0), 0);
  const ofCgroup = (path: string): UsedOfLimit | undefined =>
    usage(Number(readText(`${path}/pids.current`)), Number(readText(`${path}/pids.max`)));
  const ofUser = usage(threads, numberIn(readProcFile(pids.at(-1)!, 'limits'), /^Max processes +(\d+)/m));
  return nearestLimit([ofUser, ...(cgroup === undefined ? [] : [cgroup, dirname(cgroup)]).map(ofCgroup)]);
}

function descriptorUsage(pids: readonly number[], descriptors: readonly Descriptor[]): ProcessFacts['descriptors'] {
  const nearest = nearestLimit(pids.map((pid) => usage(countDescriptors(pid) || -1, descriptorLimitOf(pid))));
  const counts = new Map<string, number>();
  for (const { target } of descriptors) {
    const kind = target.startsWith('/') ? `files in ${dirname(target)}` : `${target.split(':')[0]}s`;
    counts.set(kind, (counts.get(kind) ?? 0) + 1);
  }
  return nearest && { ...nearest, commonest: [...counts].sort((a, b) => b[1] - a[1])[0]?.[0] ?? 'unknown' };
}

async function awaitedLockOf(pids: readonly number[], descriptors: readonly Descriptor[]): Promise<ProcessFacts['awaitedLock']> {
  const locks = await readLocks();
  const at = locks.findIndex(({ pid, isAwaited }) => isAwaited && pids.includes(pid));
  // Waiters are listed after the holder.
  const held = locks.slice(0, Math.max(0, at)).findLast(({ isAwaited }) => !isAwaited);
  if (held === undefined || held.pid <= 0 || held.inode !== locks[at]?.inode || pids.includes(held.pid)) return undefined;
  const file = descriptors.find((each) => each.target.startsWith('/') && numberIn(infoOf(each), /^ino:\s*(\d+)/m) === held.inode);
  return { path: file?.target ?? `inode ${held.inode}`, holder: otherProcess(held.pid) };
}

export const mayInspect = (pid: number): boolean => readLink(`/proc/${pid}/cwd`) !== '';

/** Measuring the load takes a quarter of a second, so it is done only for a process that does not answer. */
export async function collectProcess(
  pids: readonly number[],
  descriptors: readonly Descriptor[],
  probe: 'silent' | 'answered',
): Promise<ProcessFacts> {
  const waits = waitsOf(pids);
  const isHung = probe === 'silent' && waits.stopped === undefined;
  const load = isHung ? await loadOf(pids, waits) : IDLE;
  // Any thread waits for a disk or a page now and then.
  const lasting = isHung && waits.disk !== undefined ? waitsOf(pids) : waits;
  return {
    descriptors: descriptorUsage(pids, descriptors),
    memory: memoryOf(pids[0]!),
    tasks: tasksOf(pids),
    waits: lasting,
    awaitedLock: await awaitedLockOf(pids, descriptors),
    ...load,
  };
}
