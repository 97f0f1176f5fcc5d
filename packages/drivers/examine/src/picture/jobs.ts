// Names the processes behind some connections as a person would: by their script, the number of its runs, and what has started them.
import { uptime } from 'node:os';
import { basename } from 'node:path';
import type { Job, OtherProcess } from '@reknit/diagnosis/causes';
import { entryOf, readProcFile } from '@reknit/linux';
import { cgroupOf } from '@reknit/owners';
import { otherProcess } from '../descriptors.js';

const ANCESTORS_MAX = 6;
const TICK_MS = 10;
const SCRIPT = /^[\w./-]{1,200}\.(?:[cm]?js|py|rb|php|pl|sh|jar)$/;
const SHELL = /^(?:ba|da|z)?sh$/;
const SCHEDULER = /^(?:crond?|anacron|atd)$/i;
/** These only start another program. */
const WRAPPER = /^(?:(?:ba|da|z)?sh|sudo|su|runuser|setpriv|timeout|flock|nice|env)$/;

/** Other arguments may be secret. The kernel names a process after a script that was started by its first line. */
function scriptOf({ pid, name }: OtherProcess): string | undefined {
  const words = readProcFile(pid, 'cmdline').split('\0').slice(1, 3);
  const script = words.find(
    (word) => SCRIPT.test(word) || (/^\.?\/[\w./-]{1,200}$/.test(word) && basename(word).startsWith(name)),
  );
  return script && basename(script);
}

/** The name of an interpreter says little, so its script is added. */
export function namedProcess(pid: number): OtherProcess {
  const process = otherProcess(pid);
  const script = scriptOf(process);
  return {
    pid,
    name: script === undefined ? process.name : script.startsWith(process.name) ? script : `${process.name} ${script}`,
  };
}

function ancestorsOf(pid: number): readonly number[] {
  const found: number[] = [];
  for (let at = entryOf(pid)?.parent ?? 0; at > 1 && found.length < ANCESTORS_MAX; at = entryOf(at)?.parent ?? 0) found.push(at);
  return found;
}

interface Run extends OtherProcess {
  readonly ancestors: readonly number[];
}

/** The workers of a server are one run. A client such as psql goes by the shell script that has started it. */
function runOf(pid: number): Run {
  const [own, ancestors] = [namedProcess(pid), ancestorsOf(pid)];
  const familyOf = ({ name }: OtherProcess): string => name.split(':')[0]!;
  const alike = ancestors.findIndex((each) => familyOf(namedProcess(each)) !== familyOf(own));
  const leader = ancestors.slice(0, alike < 0 ? undefined : alike).at(-1) ?? pid;
  if (scriptOf(otherProcess(pid)) !== undefined) return { ...own, pid: leader, ancestors };
  const parent = ancestors.map(otherProcess).find((each) => !WRAPPER.test(each.name) || scriptOf(each) !== undefined);
  const isShell = parent !== undefined && SHELL.test(basename(readProcFile(parent.pid, 'cmdline').split('\0')[0]!));
  const script = isShell ? scriptOf(parent) : undefined;
  return { pid: leader, name: script === undefined ? own.name : `${script} (${own.name})`, ancestors };
}

function originOf({ pid, ancestors }: Run): string | undefined {
  if (ancestors.some((each) => SCHEDULER.test(otherProcess(each).name))) return 'cron';
  const unit = /\/([^/]+)\.service(?:\/|$)/.exec(cgroupOf(pid) ?? '')?.[1];
  return cgroupOf(pid) === cgroupOf(process.pid) ? undefined : unit && `${unit}.service`;
}

/** Returns the job with most connections first. @param holders the process behind each connection */
export function jobsAmong(holders: readonly number[]): readonly Job[] {
  const runs = new Map<number, Run>();
  const byName = Map.groupBy(
    holders.map((pid) => runs.getOrInsertComputed(pid, runOf)),
    ({ name }) => name,
  );
  const jobs = [...byName].map(([name, all]): Job => {
    const starts = [...new Set(all.map(({ pid }) => pid))].map((pid) => TICK_MS * (entryOf(pid)?.startTime ?? Number.NaN));
    const ageMs = Math.max(0, ...starts.map((start) => Math.round(1000 * uptime() - start) || 0));
    return { pid: all[0]!.pid, name, count: all.length, runs: starts.length, ageMs, origin: originOf(all[0]!) };
  });
  return jobs.filter(({ name }) => name !== '').sort((a, b) => b.count - a.count);
}
