// Faults that a signal makes.

import type { SupervisedCluster } from '@reknit/operations/cluster';
import { OperationError, sleep } from '@reknit/operations/common';
import type { ProcessIdentity } from '@reknit/runtime';
import type { DrillFault, Victim } from './drill-fault.js';

/** A large garbage collection takes this long. A detector that takes it for a hang restarts healthy nodes. */
const SHORT_PAUSE_MS = 150;

export const CRASH: DrillFault = {
  kind: 'crash',
  description: 'SIGKILL',
  right: 'crash',
  response: 'heal',
  inject: async (cluster, victim) => send(cluster, victim, 'SIGKILL'),
};

export const HANG: DrillFault = {
  kind: 'hang',
  description: 'SIGSTOP, without SIGCONT',
  right: 'hang',
  response: 'heal',
  inject: async (cluster, victim) => send(cluster, victim, 'SIGSTOP'),
  revert: async ({ runtime }, { process }) => void runtime.processes.signal(process, 'SIGCONT'),
};

/** All nodes are killed at once, so none can serve meanwhile. */
export const CRASH_ALL: DrillFault = {
  kind: 'crash-all',
  description: 'SIGKILL of all nodes at once',
  right: 'crash',
  response: 'heal',
  spreads: 'to others',
  inject: async (cluster) => {
    const { subjects } = await cluster.agentStatus();
    for (const { process } of subjects) if (process !== undefined) cluster.runtime.processes.signal(process, 'SIGKILL');
  },
};

export const SHORT_PAUSE: DrillFault = {
  kind: 'short-pause',
  description: `SIGSTOP, and SIGCONT after ${SHORT_PAUSE_MS} ms`,
  right: 'silence',
  response: 'nothing',
  inject: async (cluster, victim) => {
    send(cluster, victim, 'SIGSTOP');
    await sleep(SHORT_PAUSE_MS);
    send(cluster, victim, 'SIGCONT');
  },
};

export const NOTHING: DrillFault = {
  kind: 'nothing',
  description: 'nothing at all',
  right: 'silence',
  response: 'nothing',
  inject: () => Promise.resolve(),
};

function send({ runtime }: SupervisedCluster, { name, process }: Victim, signal: 'SIGKILL' | 'SIGSTOP' | 'SIGCONT'): void {
  if (!runtime.processes.signal(process, signal)) throw goneTooEarly(name, process);
}

const goneTooEarly = (name: string, { pid }: ProcessIdentity): OperationError =>
  new OperationError(`${name} (pid ${pid}) exited unexpectedly during the drill`, 'see its log, and the agent log beside it');
