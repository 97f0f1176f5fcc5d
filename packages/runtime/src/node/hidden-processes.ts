// A /proc that is mounted with `hidepid` hides the processes of other users, and those that have gained privileges. So a process that
// is missing there is gone only once signal 0 fails with ESRCH.
//
// That signal knows no start time. It is asked only about a process that is known to have run in this boot, because a pid from an old
// record may now be that of a hidden stranger.
import type { ProcessIdentity } from '../processes.js';

/** The start time of the last known holder of each pid. */
const known: Map<number, number> = new Map();
/** Nobody asks about the end of some processes. Those that have ended are dropped after this many new entries. */
const SWEEP_EVERY = 4096;
let added = 0;

/** Declares that this process has run since the machine's last boot. */
export function noteProcessOfThisBoot({ pid, startTime }: ProcessIdentity): void {
  if (!known.has(pid) && ++added % SWEEP_EVERY === 0) for (const each of known.keys()) if (!exists(each)) known.delete(each);
  known.set(pid, startTime);
}

/** Whether a process that /proc does not show is still there. */
export function isHiddenProcess({ pid, startTime }: ProcessIdentity): boolean {
  if (known.get(pid) !== startTime) return false;
  if (!exists(pid)) known.delete(pid);
  return known.has(pid);
}

function exists(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH';
  }
}
