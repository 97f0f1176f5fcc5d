// Gathers what keeps the agent itself from doing its job, for its condition.

import { existsSync } from 'node:fs';
import type { Millis } from '@reknit/base';
import { say } from '@reknit/base/codes';
import { unloadedClients } from '@reknit/databases';
import type { AgentReport, Problem } from '@reknit/health';
import type { ProcessComponent } from '@reknit/kinds';
import type { Runtime } from '@reknit/runtime';
import { lockWarning } from '@reknit/runtime/node';
import { agentDirectory, lockPath } from '../agent-files.js';
import { FencingProof } from './fencing-proof.js';

/** The report is asked for several times a second. */
const CHECK_EVERY_MS: Millis = 1000;

export interface AgentGuards {
  readonly fencing: FencingProof;
  /** Begins the proof of the fencing watchdog if one of these relies on it. */
  declare(components: readonly ProcessComponent[]): void;
  /** Returns undefined if all is well. */
  report(): AgentReport | undefined;
}

/** Call it once the agent holds the lock of its directory. */
export function createAgentGuards(runtime: Runtime, dataDir: string, checkProcess: () => readonly Problem[]): AgentGuards {
  const { clock, log } = runtime;
  const fencing = new FencingProof(runtime, agentDirectory(dataDir));
  const warning = lockWarning(lockPath(dataDir));
  const hasLockFile = existsSync(lockPath(dataDir));
  let problems: readonly Problem[] = [];
  let checkedAt = Number.NEGATIVE_INFINITY;
  const check = (): void => {
    const before = problems.map(({ text }) => text);
    const unfenced = {
      ...say('agent.no-fencing', { reason: fencing.failure }),
      next: 'findmnt -R /proc',
    };
    const unloaded = unloadedClients().map(({ database, reason }) => ({
      ...say('agent.client-not-loaded', { database, reason, pid: process.pid }),
      next: 'reknit logs agent',
    }));
    const moved = hasLockFile && !existsSync(lockPath(dataDir)) ? [say('agent.directory-gone', { directory: dataDir })] : [];
    problems = [...moved, ...(fencing.failure === undefined ? [] : [unfenced]), ...checkProcess(), ...unloaded];
    checkedAt = clock.now();
    for (const { text } of problems) if (!before.includes(text)) log.log('warn', `the agent is degraded: ${text}`);
  };
  const report = (): AgentReport | undefined => {
    if (clock.now() - checkedAt >= CHECK_EVERY_MS) check();
    return problems.length === 0 && warning === undefined ? undefined : { problems, warning };
  };
  return { fencing, report, declare: (components) => (components.some(needsFencing) ? fencing.begin() : undefined) };
}

const needsFencing = ({ replication, policy: { hosts = [], whenCutOff } }: ProcessComponent): boolean =>
  replication === undefined ? hosts.length > 1 && whenCutOff === 'stop' : replication.peers.length > 1;
