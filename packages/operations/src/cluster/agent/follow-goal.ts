// Asks an agent about a goal until that is reached or has failed. The agent judges, and the next one goes on if it is lost.
import type { AgentConnection, Goal } from '@reknit/host/agent';
import type { EngineEvent } from '@reknit/recovery';
import { hasCode } from '../../common/operation-error.js';
import { follow } from './follow.js';
import { judgeForOlderAgent } from './older-agent-goals.js';
import type { Site } from './site.js';

export interface GoalWatch {
  readonly onProgress?: (goal: Goal) => void;
  /** The connection to begin with, and the events that it has brought so far. */
  readonly first?: AgentConnection;
  readonly heard?: readonly EngineEvent[];
}

/** Resolves with the goal as it stands after a change, or after a few seconds. @throws AgentError */
export const askGoal = (agent: AgentConnection, site: Site, goal: Goal, heard: readonly EngineEvent[] = []): Promise<Goal> =>
  agent
    .call('goal', { goal })
    .catch((error: unknown) =>
      hasCode(error, 'outdated') ? judgeForOlderAgent(agent, site, goal, heard) : Promise.reject(error),
    );

/** @throws OperationError if no agent comes back */
export function followGoal(site: Site, name: string, begun: Goal, { onProgress, first, heard }: GoalWatch = {}): Promise<Goal> {
  async function* watch(agent: AgentConnection, last: Goal): AsyncIterable<Goal> {
    for (let goal = last; goal.state === 'pending'; yield goal) {
      goal = await askGoal(agent, site, goal, heard);
      onProgress?.(goal);
    }
  }
  return follow(site, { name, begun, watch }, first);
}
