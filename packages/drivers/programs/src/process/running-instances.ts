// The instances that an earlier agent has left running, for a command that looks at them before the next agent starts.
import { ENGINE_DEFAULTS } from '@reknit/engine';
import type { ProcessComponent } from '@reknit/kinds';
import { createProcessGroups, LAUNCH_VARIABLE } from '@reknit/linux';
import type { StopOutcome } from '@reknit/model';
import type { ProcessIdentity, Runtime } from '@reknit/runtime';
import { endInOrder } from './end-process.js';
import { markedIn, oldestLeader } from './instance-processes.js';
import { ProcessTrees } from './process-trees.js';

export interface RunningInstance {
  readonly subject: string;
  /** All of its processes. The list is never empty. */
  readonly pids: readonly number[];
  stop(how?: ProcessComponent['stop']): Promise<StopOutcome>;
}

/**
 * @param directory the directory that was given to the process driver; no agent may be running there
 * @param journalled the journal's process of each subject, which is the only trace of a program that version 0.1 started
 * and that has overwritten its environment
 */
export function findRunningInstances(
  runtime: Runtime,
  directory: string,
  journalled: ReadonlyMap<string, ProcessIdentity>,
): readonly RunningInstance[] {
  const { clock, processes } = runtime;
  const groups = createProcessGroups(processes);
  const trees = new ProcessTrees(runtime, directory);
  for (const [subject, leader] of journalled) {
    const known = trees.known.get(subject)?.leader;
    if (known === undefined || processes.state(known) === 'gone')
      trees.adopt(subject, leader, groups.variableOf(leader.pid, LAUNCH_VARIABLE) ?? '');
  }
  for (const [subject, marked] of markedIn(groups, directory)) {
    const leader = trees.known.has(subject) ? undefined : oldestLeader(processes, marked);
    if (leader !== undefined) trees.adopt(subject, leader, groups.variableOf(leader.pid, LAUNCH_VARIABLE) ?? '');
  }
  trees.end();
  return [...trees.known]
    .map(
      ([subject, { leader, mark }]): RunningInstance => ({
        subject,
        pids: trees.processesOf(subject, leader).map(({ pid }) => pid),
        stop: ({ graceMs = ENGINE_DEFAULTS.stopGraceMs, ...how } = { signal: 'SIGTERM' }) =>
          endInOrder({ clock, groups, trees }, { subject, leader, mark }, { ...how, graceMs }),
      }),
    )
    .filter(({ pids }) => pids.length > 0);
}
