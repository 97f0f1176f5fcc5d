// Ends all processes of an instance and waits until the kernel confirms it: a worker that is left would keep the port.

import type { Millis } from '@reknit/base';
import type { ProcessComponent } from '@reknit/kinds';
import type { Group, ProcessGroups } from '@reknit/linux';
import { goneWithin, KILL_GRACE_MS } from '@reknit/linux';
import type { ExitStatus, FenceOutcome, StopOutcome } from '@reknit/model';
import type { Clock } from '@reknit/runtime';
import type { ProcessTrees } from './process-trees.js';

export interface GroupHost {
  readonly clock: Clock;
  readonly groups: ProcessGroups;
  readonly trees: ProcessTrees | undefined;
}

export interface InstanceGroup extends Group {
  readonly subject: string;
}

/** SIGKILL reaches stopped processes too. */
export async function endByForce(host: GroupHost, group: InstanceGroup, withinMs: Millis): Promise<FenceOutcome> {
  // The tree is read first, while its processes still have their parents.
  const treeGone = host.trees?.kill(group.subject, group.leader, withinMs);
  if (host.groups.signal(group, 'SIGKILL') && !(await groupGoneWithin(host, group, withinMs))) return 'still-there';
  return treeGone === undefined || (await treeGone) ? 'gone' : 'still-there';
}

/**
 * The process group is asked first. Processes outside it that outlive it get the same signal and the rest of the grace. With the target
 * `main`, all but the leader get the grace without a signal.
 */
export async function endInOrder(
  host: GroupHost,
  group: InstanceGroup,
  stop: ProcessComponent['stop'] & { readonly graceMs: Millis },
): Promise<StopOutcome> {
  const { clock, groups, trees } = host;
  const { subject, leader } = group;
  const processes = trees?.processesOf(subject, leader) ?? [];
  const deadline = clock.now() + stop.graceMs;
  trees?.containers.noteStop(subject);
  if (!groups.signal(group, stop.signal, stop.target) && processes.length === 0) return 'already-gone';
  // A stopped process does not handle the signal until it continues.
  groups.signal(group, 'SIGCONT');
  const isGone =
    (await groupGoneWithin(host, group, stop.graceMs)) &&
    (trees === undefined ||
      (await trees.stop(subject, leader, stop.target === 'main' ? undefined : stop.signal, deadline - clock.now())));
  if (isGone) return 'terminated';
  return (await endByForce(host, group, KILL_GRACE_MS)) === 'gone' ? 'killed' : 'still-there';
}

const groupGoneWithin = ({ clock, groups }: GroupHost, group: Group, timeoutMs: Millis): Promise<boolean> =>
  goneWithin(clock, timeoutMs, () => !groups.isAlive(group));

/** A shell or npm exits with this code if its child got SIGKILL. */
const KILLED_CHILD_CODE = 128 + 9;

/** Whether SIGKILL may have caused this exit. The exit status of an adopted process is unknown. */
export const mayBeKill = (exit: ExitStatus | undefined): boolean =>
  exit === undefined || exit.signal === 'SIGKILL' || exit.code === KILLED_CHILD_CODE;
