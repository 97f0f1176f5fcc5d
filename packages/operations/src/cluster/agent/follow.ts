// The one way to follow long work: a rollout, an incident, moves or an operation, on this host or another. Each has a record that
// outlives its agent, so after the loss of the agent the follower waits for the next one, and reads on from the last state.

import { shellWord } from '@reknit/base';
import { means } from '@reknit/base/codes';
import { type AgentConnection, AgentError, detailOf, isStopping, type Operation } from '@reknit/host/agent';
import { hasCode, reasonOf, unreachableError } from '../../common/operation-error.js';
import { sleep, uptimeMs } from '../../common/sleep.js';
import { type AgentAddress, agentAt } from './site.js';

interface Work<State> {
  readonly name: string;
  readonly begun: State;
  /** Yields each state that this agent knows, up to the final one. */
  watch(agent: AgentConnection, last: State): AsyncIterable<State>;
  /** Returns the final state if that is known without an agent. */
  onAgentLost?(): State | undefined;
}

/** `reknit up` or the watchdog starts another agent well within this time, and the store elects a leader. */
const AGENT_BACK_WITHIN_MS = 30_000;
const PAUSE_MS = { first: 50, max: 1000 };

/** @param first the connection to begin with @returns the final state @throws OperationError if no agent comes back */
export async function follow<State>(site: AgentAddress, work: Work<State>, first?: AgentConnection): Promise<State> {
  let last = work.begun;
  let lostAt: number | undefined;
  for (let agent = first ?? (await agentAt(site)); ; agent = await agentAt(site)) {
    try {
      if (agent === undefined) throw new AgentError('lost', 'the agent has exited, and no other one has started');
      for await (last of work.watch(agent, last)) lostAt = undefined;
      return last;
    } catch (error) {
      if (!hasCode(error, 'lost') && !means(detailOf(error), 'command.still-starting')) throw error;
      const recorded = lostAt === undefined ? work.onAgentLost?.() : undefined;
      if (recorded !== undefined) return recorded;
      lostAt ??= uptimeMs();
      await pauseOrGiveUp(site, uptimeMs() - lostAt, `the outcome of ${work.name} is unknown: ${reasonOf(error)}`);
    } finally {
      agent?.close();
    }
  }
}

/** Makes `follow` ask again after a refusal. */
export const asLost = (error: unknown): Promise<never> => Promise.reject(new AgentError('lost', reasonOf(error)));

function pauseOrGiveUp(site: AgentAddress, waitedMs: number, reason: string): Promise<void> {
  const isStopped = waitedMs >= PAUSE_MS.first && typeof site === 'string' && isStopping(site);
  if (waitedMs < AGENT_BACK_WITHIN_MS && !isStopped) return sleep(Math.min(PAUSE_MS.first + waitedMs, PAUSE_MS.max));
  const next = typeof site === 'string' ? `reknit up -f FILE --data ${shellWord(site)}` : `reknit why host/${site.name}`;
  throw unreachableError(reason, `other hosts go on with their part, and so does the next agent:  ${next}`);
}

export const followOperation = (
  site: AgentAddress,
  begun: Operation,
  onProgress?: (running: Operation) => void,
): Promise<Operation> =>
  follow(site, {
    name: 'the operation',
    begun,
    async *watch(agent, last) {
      for (let latest = last; latest.state === 'running'; yield latest) {
        onProgress?.(latest);
        latest = await agent.call('operation', { id: latest.id, after: latest.sequence });
      }
    },
  });
