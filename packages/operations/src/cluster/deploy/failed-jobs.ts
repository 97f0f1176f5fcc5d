// Warns a command that starts programs of the failed jobs that they depend on.

import { isReady } from '@reknit/health';
import { type AgentConnection, checkFailedJobs } from '@reknit/host/agent';
import { askAgent } from '../agent/agent-request.js';
import { queryAgent } from '../agent/query-agent.js';
import { declaredAt, type Site } from '../agent/site.js';
import { warningLines } from './change.js';

/** Asks the agent only if a job is declared. @param started `all that run` is for a command that has started everything */
export async function failedJobWarnings(
  site: Site | undefined,
  started: readonly string[] | 'all that run',
): Promise<readonly string[]> {
  const components = declaredAt(site)?.components ?? [];
  if (site === undefined || !components.some(({ policy }) => policy.oneShot === true)) return [];
  const read = (agent: AgentConnection) => agent.status().catch(() => undefined);
  const status = typeof site === 'string' ? (await queryAgent(site, read)).answer : await askAgent(site, undefined, read);
  const subjects = status?.subjects ?? [];
  const running = subjects.filter(isReady).map(({ subject }) => subject);
  return warningLines(checkFailedJobs({ components, subjects }, started === 'all that run' ? running : started));
}
