// Measures what the processes of an instance use, from /proc.
import { uptime } from 'node:os';
import type { ProcessIdentity } from '@reknit/runtime';
import { entryOf, isLiving, listPids, type ProcessEntry, readText } from './proc-table.js';

export interface Usage {
  readonly uptimeMs: number;
  /** The processor time since its start, including that of children that have ended. */
  readonly cpuMs: number;
  /** The sum of the resident memory. A page that several processes share counts for each. */
  readonly memoryBytes: number;
}

/** Linux counts these times in hundredths of a second. */
const TICK_MS = 10;

/** Covers each process with its session and its descendants. The result has no entry for a process that has ended. */
export function usageByPid(leaders: readonly ProcessIdentity[]): ReadonlyMap<number, Usage> {
  const all = leaders.length === 0 ? [] : listPids().flatMap((pid) => entryOf(pid) ?? []);
  const sinceBootMs = uptime() * 1000;
  const usageOf = ({ pid, startTime }: ProcessIdentity): Usage => {
    const tree = treeOf(pid, all);
    return {
      uptimeMs: Math.max(0, Math.round(sinceBootMs - startTime * TICK_MS)),
      cpuMs: tree.reduce((sum, each) => sum + each.cpuTicks * TICK_MS, 0),
      memoryBytes: tree.reduce((sum, each) => sum + residentBytes(each.pid), 0),
    };
  };
  return new Map(leaders.filter(isLiving).map((leader) => [leader.pid, usageOf(leader)]));
}

function treeOf(leader: number, all: readonly ProcessEntry[]): readonly ProcessEntry[] {
  // Iterating over a set also visits what is added meanwhile.
  const tree = new Set(all.filter(({ pid, session }) => pid === leader || session === leader));
  for (const { pid } of tree) for (const child of all) if (child.parent === pid) tree.add(child);
  return [...tree];
}

const residentBytes = (pid: number): number => 1024 * Number(/^VmRSS:\s*(\d+)/m.exec(readText(`/proc/${pid}/status`))?.[1] ?? 0);

/** Measures one process alone. Its memory is without files and shared pages, which a leak does not grow. */
export function usageOfProcess(pid: number): Omit<Usage, 'uptimeMs'> | undefined {
  const entry = entryOf(pid);
  const kilobytes = Number(/^RssAnon:\s*(\d+)/m.exec(readText(`/proc/${pid}/status`))?.[1] ?? 0);
  return entry && { cpuMs: entry.cpuTicks * TICK_MS, memoryBytes: 1024 * kilobytes };
}
