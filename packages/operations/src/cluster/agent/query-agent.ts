// Queries the agent for a command that must answer even if the agent hangs.
import { availableParallelism, loadavg } from 'node:os';
import { type AgentConnection, readAgentFile } from '@reknit/host/agent';
import { createNodeProcesses } from '@reknit/runtime/node';
import { givenPlatform } from '../../common/platform.js';
import { uptimeMs } from '../../common/sleep.js';
import { findAgent, unlessSilent } from './agent-launcher.js';

export interface AgentReply<Answer> {
  /** This is absent if no agent runs or if it is silent. */
  readonly answer?: Answer;
  /** The agent's process lives but did not answer in time. */
  readonly silentPid?: number | undefined;
}

/** This is counted from the start of the command, so that `reknit status` answers within 3 s after a slow start, too. */
const ANSWER_BY_MS = 2000;
/** On a machine that is so slow, a healthy agent needs time as well. */
const WAIT_MIN_MS = 1000;
/** On an overloaded machine the agent waits for its turn, so the patience grows with the load, by this factor at the most. */
const LOAD_FACTOR_MAX = 5;
/** An agent that the kernel shows as stopped can answer only if it is continued right now. */
const WAIT_FOR_STOPPED_MS = 100;

function patienceFor(dataDir: string, workMs: number): number {
  const agent = readAgentFile(dataDir)?.process;
  const given = givenPlatform();
  if (agent !== undefined && (given?.processes ?? createNodeProcesses()).state(agent) === 'stopped') return WAIT_FOR_STOPPED_MS;
  const factor = given ? 1 : Math.min(LOAD_FACTOR_MAX, Math.max(1, loadavg()[0]! / availableParallelism()));
  return workMs + factor * Math.max(WAIT_MIN_MS, ANSWER_BY_MS - uptimeMs());
}

/** @param workMs the time that a healthy agent may need for this answer */
export async function queryAgent<Answer>(
  dataDir: string | undefined,
  ask: (agent: AgentConnection) => Promise<Answer>,
  workMs = 0,
): Promise<AgentReply<Answer>> {
  if (dataDir === undefined) return {};
  const asked = findAgent(dataDir).then(async (agent) =>
    agent === undefined ? {} : { answer: await ask(agent).finally(() => agent.close()) },
  );
  const reply = await unlessSilent(asked, patienceFor(dataDir, workMs));
  return reply === 'silent' ? { silentPid: readAgentFile(dataDir)?.process.pid } : reply;
}

export const silentAgentSentence = (pid: number): string =>
  `The agent (pid ${pid}) does not answer. Its programs keep running, but nothing is repaired until its watchdog has replaced it. If this lasts, end it with  kill -9 ${pid}`;
