// A proxy or a sentinel outlasts every upgrade, so one from before 0.7.0 may still run. Its restart ends the connections of its clients,
// so the operator chooses the moment.

import { subjectsOf } from '@reknit/config';
import { isFront, PATHS_VARIABLE } from '@reknit/proxy';
import { queryAgent } from '../cluster/agent/query-agent.js';
import { readAgentConfig } from '../cluster/layout/agent-config.js';
import { textOf } from '../common/files.js';
import { OperationError } from '../common/operation-error.js';

/** Every agent since 0.7.0 sets this variable. A process that cannot be inspected passes. */
function isOld(pid: number): boolean {
  const environment = textOf(`/proc/${pid}/environ`);
  return environment !== '' && !environment.split('\0').some((entry) => entry.startsWith(`${PATHS_VARIABLE}=`));
}

/** Checks those of this host. @throws OperationError */
export async function requireRecentProxies(dataDir: string | undefined): Promise<void> {
  const components = dataDir === undefined ? undefined : readAgentConfig(dataDir)?.components;
  const proxies = components?.filter(isFront).flatMap(subjectsOf) ?? [];
  if (proxies.length === 0) return;
  const { answer } = await queryAgent(dataDir, (agent) => agent.status());
  const old = (answer?.subjects ?? [])
    .filter(({ subject, process }) => proxies.includes(subject) && process !== undefined && isOld(process.pid))
    .map(({ subject }) => subject);
  if (old.length === 0) return;
  throw new OperationError(
    `this version cannot run beside ${old.join(', ')}, which a version before 0.7.0 has started`,
    `run  ${old.map((subject) => `reknit restart ${subject}`).join(' && ')}  on this host, which ends the open connections and refuses new ones for a moment; then upgrade again`,
  );
}
