// Hands a declaration to the agent and follows its rollout to the end, also across the death of that agent.
import { shellWord } from '@reknit/base';
import {
  type AgentConnection,
  AgentError,
  type ApplyAnswer,
  type ApplyRequest,
  isStopping,
  isUnderWay,
  type Rollout,
  type RolloutReport,
} from '@reknit/host/agent';
import { OperationError } from '../common/operation-error.js';
import { sleep, uptimeMs } from '../common/sleep.js';
import { readAgentConfig } from './agent-config.js';
import { findAgent } from './agent-launcher.js';

export interface RolloutCallbacks {
  readonly onProgress: (rollout: Rollout, progress: Pick<RolloutReport, 'restraint' | 'waitingFor' | 'isPausing'>) => void;
  readonly onAgentLost: () => void;
}

/** `reknit up` or the watchdog starts another agent well within this time. */
const AGENT_BACK_WITHIN_MS = 30_000;
const RECONNECT_PAUSE_MS = { first: 50, max: 1000 };

export const sendDeclaration = (dataDir: string, request: ApplyRequest): Promise<ApplyAnswer> =>
  requestRollout(dataDir, (agent) => agent.apply(request));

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
export async function followRollout(dataDir: string, begun: Rollout, watcher: RolloutCallbacks): Promise<Rollout> {
  let agent = await findAgent(dataDir);
  for (;;) {
    const ended = agent === undefined ? undefined : await followWith(agent, begun, watcher);
    if (ended !== undefined) return ended;
    const recorded = readAgentConfig(dataDir)?.rollout;
    if (recorded?.revision === begun.revision && !isUnderWay(recorded)) {
      watcher.onProgress(recorded, {});
      return recorded;
    }
    watcher.onAgentLost();
    agent = await awaitAgent(dataDir, begun);
  }
}

/** Returns undefined if the agent is lost first. */
async function followWith(
  agent: AgentConnection,
  begun: Rollout,
  { onProgress }: RolloutCallbacks,
): Promise<Rollout | undefined> {
  try {
    for (let after = 0; ; ) {
      const { sequence, restraint, waitingFor, isPausing, ...report }: RolloutReport = await agent.rollout(after);
      const rollout = (begun.isOfFleet && report.ofFleet) || report.rollout;
      if (begun.isOfFleet && (rollout?.revision ?? 0) < begun.revision)
        throw new OperationError(
          `revision ${begun.revision} has begun without this host`,
          'follow it with  reknit status  on another',
        );
      if (rollout?.revision !== begun.revision)
        throw new OperationError(`revision ${begun.revision} was replaced by another one`, 'see what runs with  reknit status');
      onProgress(rollout, { restraint, waitingFor, isPausing });
      if (!isUnderWay(rollout)) return rollout;
      after = sequence;
    }
  } catch (error) {
    if (error instanceof AgentError && error.code === 'lost') return undefined;
    throw error;
  } finally {
    agent.close();
  }
}

async function awaitAgent(dataDir: string, { revision, isOfFleet }: Rollout): Promise<AgentConnection> {
  const deadline = uptimeMs() + AGENT_BACK_WITHIN_MS;
  for (let pauseMs = RECONNECT_PAUSE_MS.first; uptimeMs() < deadline; pauseMs = Math.min(2 * pauseMs, RECONNECT_PAUSE_MS.max)) {
    await sleep(pauseMs);
    const agent = await findAgent(dataDir);
    if (agent !== undefined) return agent;
    if (isStopping(dataDir)) break;
  }
  throw new OperationError(
    `the agent has ended in the middle of revision ${revision}, and no other one has started`,
    `${isOfFleet ? 'the other hosts go on, and this one catches up after' : 'the next one goes on with it:'}  reknit up -f FILE --data ${shellWord(dataDir)}`,
    'unreachable',
  );
}
