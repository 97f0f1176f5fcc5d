// Follows a reload of nginx or HAProxy in /proc. Both start new workers for a new configuration, and none if they refuse it.
import type { ReloadProgress } from '@reknit/fleet';
import { entryOf, isLiving, listPids, type ProcessEntry, readProcFile } from '@reknit/linux';

const PROGRAMS: ReadonlySet<string> = new Set(['nginx', 'openresty', 'haproxy']);

/** A worker of nginx adds "is shutting down" to this title when it stops accepting connections. */
const isAcceptingNginx = ({ pid }: ProcessEntry): boolean =>
  /^nginx: worker process *(?:\0|$)/.test(readProcFile(pid, 'cmdline'));

/** The main process may be a wrapper around the master, or a HAProxy without workers. */
function workersOf(main: number): readonly ProcessEntry[] {
  const all = listPids().flatMap((pid) => entryOf(pid) ?? []);
  const tree = new Set(all.filter(({ pid }) => pid === main));
  for (const { pid } of tree) for (const child of all.filter(({ parent }) => parent === pid)) tree.add(child);
  const own = [...tree].filter(({ pid }) => PROGRAMS.has(readProcFile(pid, 'comm').trim()));
  return own.filter(({ pid }) => !own.some(({ parent }) => parent === pid));
}

/** Returns undefined for another program, and for one whose processes are hidden, as in a container. */
export function watchWorkers(mainPid: () => number): (() => ReloadProgress) | undefined {
  const old = workersOf(mainPid());
  if (old.length === 0) return undefined;
  const accepting = old.filter(isAcceptingNginx);
  let isReplaced = false;
  return () => {
    if (accepting.some(isAcceptingNginx)) return 'pending';
    if (accepting.length > 0) return accepting.some(isLiving) ? 'switched' : 'drained';
    // HAProxy never counts as drained, because its master ignores the next signal until it has finished this reload.
    isReplaced ||= !old.some(isLiving) || workersOf(mainPid()).some(({ pid }) => !old.some((each) => each.pid === pid));
    return isReplaced ? 'switched' : 'pending';
  };
}
