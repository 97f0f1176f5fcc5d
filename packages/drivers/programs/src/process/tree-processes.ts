// Decides which processes belong to one incarnation of an instance. Each rule rests on something that is inherited by
// fork: the cgroup, the marker descriptor, the environment, the parent or the session. A name, a port or a bare pid is
// never taken as evidence.
import { createHash } from 'node:crypto';
import type { Limits } from '@reknit/config';
import { entryOf, environmentOf, isHidden, LAUNCH_VARIABLE, listPids, type ProcessEntry, pidsIn, readLink } from '@reknit/linux';
import { MARKER_DESCRIPTOR, type ProcessIdentity } from '@reknit/runtime';

export interface Tree {
  /** `NAME=value` in the environment of its processes; it names the instance and the agent's directory. */
  readonly mark: string;
  readonly token: string;
  readonly leader: ProcessIdentity;
  readonly cgroup: string | undefined;
  /** Cgroups of version 1 that carry its limits. */
  readonly legacyCgroups?: readonly string[];
  /** The limits that `cgroup` carries. */
  readonly limits?: Limits | undefined;
  /** The processes that were seen last. They stay in the tree when their parent ends. */
  readonly seen: readonly ProcessIdentity[];
}

const digest = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 16);

/** Returns the common prefix of all cgroups and marker files of an instance. */
export const ownerTag = (mark: string): string => `reknit-${digest(mark)}`;

export const treeName = ({ mark, token }: Pick<Tree, 'mark' | 'token'>): string => `${ownerTag(mark)}-${digest(token)}`;

/** @param leader `just seen`: it lived a moment ago, so a session with its number cannot be a stranger's yet */
export function findTreeProcesses(tree: Tree, leader: 'just seen' | 'unknown'): readonly ProcessEntry[] {
  let pids = listPids();
  for (let looks = 1; ; looks++) {
    const entries = treeProcessesAmong(pids, tree, leader);
    if (entries.length > 0 || looks === LOOKS_MAX) return entries;
    // The last process may have forked and exited while the list was being read.
    const before = new Set(pids);
    pids = listPids();
    if (pids.every((pid) => before.has(pid))) return [];
  }
}

/** A daemon forks twice. */
const LOOKS_MAX = 3;

function treeProcessesAmong(pids: readonly number[], tree: Tree, leader: 'just seen' | 'unknown'): readonly ProcessEntry[] {
  const hidden = [tree.leader, ...tree.seen]
    .filter(isHidden)
    .map((each) => ({ parent: 0, group: 0, session: 0, cpuTicks: 0, ...each }));
  const all = [...pids.flatMap((pid) => entryOf(pid) ?? []), ...hidden];
  const candidates = all.filter(({ pid, startTime }) => startTime >= tree.leader.startTime && pid !== process.pid);
  const living = new Set(all.map(({ pid }) => pid));
  const contained = new Set(tree.cgroup === undefined ? [] : pidsIn(tree.cgroup));
  const known = new Map([...tree.seen, tree.leader].map(({ pid, startTime }) => [pid, startTime]));
  const marker = `/${treeName(tree)} (deleted)`;
  const proven = candidates.filter(
    ({ pid, startTime, session }) =>
      contained.has(pid) ||
      known.get(pid) === startTime ||
      readLink(`/proc/${pid}/fd/${MARKER_DESCRIPTOR}`).endsWith(marker) ||
      // An operator may have copied the environment into a shell. In a session with a living leader, that leader decides.
      ((session === pid || (session !== 0 && !living.has(session))) && hasEnvironmentOf(tree, pid)),
  );
  const isInSession = ({ session }: ProcessEntry): boolean => session === tree.leader.pid;
  const ownsSession = !living.has(tree.leader.pid) && (leader === 'just seen' || proven.some(isInSession));
  return withDescendants([...proven, ...(ownsSession ? candidates.filter(isInSession) : [])], candidates);
}

/** Adds the candidates whose parent or session leader is in the tree. */
export function withDescendants<Known extends ProcessIdentity>(
  entries: readonly Known[],
  candidates: readonly ProcessEntry[],
): readonly (Known | ProcessEntry)[] {
  const found = new Map<number, Known | ProcessEntry>(entries.map((entry) => [entry.pid, entry]));
  for (let before = 0; found.size > before;) {
    before = found.size;
    for (const each of candidates) if (found.has(each.parent) || found.has(each.session)) found.set(each.pid, each);
  }
  return [...found.values()];
}

function hasEnvironmentOf({ mark, token }: Tree, pid: number): boolean {
  const environment = environmentOf(pid);
  return environment.includes(mark) && environment.includes(`${LAUNCH_VARIABLE}=${token}`);
}
