// Hands a declaration to the agent and follows its rollout to the end, also across the death of that agent.
import { shellWord } from '@reknit/base';
import { type AgentConnection, AgentError, isUnderWay, type Rollout, type RolloutReport } from '@reknit/host/agent';
import { OperationError } from '../common/operation-error.js';
import { readAgentConfig } from './agent-config.js';
import { findAgent } from './agent-launcher.js';
import { follow } from './follow.js';
import type { Site } from './site.js';

export interface RolloutCallbacks {
  readonly onProgress: (rollout: Rollout, progress: Pick<RolloutReport, 'restraint' | 'waitingFor' | 'isPausing'>) => void;
  readonly onAgentLost: () => void;
}

/** @throws OperationError if no agent runs, or if it refuses */
export async function requestRollout<Answer>(dataDir: string, ask: (agent: AgentConnection) => Promise<Answer>): Promise<Answer> {
  const agent = await findAgent(dataDir);
  if (agent === undefined)
    throw new OperationError(
      `no agent runs in ${dataDir}`,
      `start one with  reknit up -f FILE --data ${shellWord(dataDir)}`,
      'unreachable',
    );
  try {
    return await ask(agent);
  } catch (error) {
    if (!(error instanceof AgentError)) throw error;
    if (error.code === 'outdated') throw outdatedAgent(error);
    if (error.code === 'lost') throw new OperationError(error.message, 'run the command again', 'unreachable');
    throw new OperationError('nothing was changed', error.message);
  } finally {
    agent.close();
  }
}

export const isApplied = ({ phase }: Rollout): boolean => phase === 'applied';

/** Returns the instances that the restart of a fleet has skipped. Unlike a change, it is not made up for. */
export const notRestarted = ({ isOfFleet, phase, steps = [] }: Rollout): readonly string[] =>
  steps.flatMap(({ subject, replaces, outcome }) =>
    isOfFleet && phase === 'applied' && replaces !== undefined && outcome === 'skipped' ? [subject] : [],
  );

export const isCancelled = ({ phase, steps = [] }: Rollout): boolean =>
  phase === 'restored' || (phase === 'failed' && steps.every(({ outcome }) => outcome !== 'failed'));

export const outdatedAgent = ({ message }: AgentError): OperationError =>
  new OperationError(
    message,
    'end it and its "reknit up" with  kill -9 , and start the new version with  reknit up -f FILE ; the programs keep running',
  );

/** @returns the rollout as it has ended */
export function followRollout(site: Site, begun: Rollout, { onProgress, onAgentLost }: RolloutCallbacks): Promise<Rollout> {
  return follow(site, {
    name: `revision ${begun.revision}`,
    begun,
    async *watch(agent) {
      for (let report = await agent.rollout(0); ; report = await agent.rollout(report.sequence)) {
        const rollout = rolloutIn(report, begun);
        onProgress(rollout, report);
        yield rollout;
        if (!isUnderWay(rollout)) return;
      }
    },
    onAgentLost() {
      const recorded = typeof site === 'string' ? readAgentConfig(site)?.rollout : undefined;
      if (recorded?.revision !== begun.revision || isUnderWay(recorded)) return void onAgentLost();
      onProgress(recorded, {});
      return recorded;
    },
  });
}

function rolloutIn(report: RolloutReport, { revision, isOfFleet }: Rollout): Rollout {
  const rollout = (isOfFleet && report.ofFleet) || report.rollout;
  if (rollout?.revision === revision) return rollout;
  throw isOfFleet && (rollout?.revision ?? 0) < revision
    ? new OperationError(`revision ${revision} has begun without this host`, 'follow it with  reknit status  on another')
    : new OperationError(`revision ${revision} was replaced by another one`, 'see what runs with  reknit status');
}
