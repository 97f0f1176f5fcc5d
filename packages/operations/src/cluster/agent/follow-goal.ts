// Asks an agent about a goal until that is reached or has failed. The agent judges, and the next one goes on if it is lost.
import type { AgentConnection, Goal } from '@reknit/host/agent';
import { follow } from './follow.js';
import type { Site } from './site.js';

export interface GoalWatch {
  readonly onProgress?: (goal: Goal) => void;
  /** The connection to begin with. */
  readonly first?: AgentConnection;
}

/** @throws OperationError if no agent comes back */
export function followGoal(site: Site, name: string, begun: Goal, { onProgress, first }: GoalWatch = {}): Promise<Goal> {
  async function* watch(agent: AgentConnection, last: Goal): AsyncIterable<Goal> {
    for (let goal = last; goal.state === 'pending'; yield goal) {
      goal = await agent.call('goal', { goal });
      onProgress?.(goal);
    }
  }
  return follow(site, { name, begun, watch }, first);
}
