// Changes the primary of a database on request.

import { say } from '@reknit/base/codes';
import type { Switchover } from '@reknit/engine';
import type { SwitchoverOrder } from '@reknit/failover';
import { invalidError } from '../../common/operation-error.js';
import { askAgent, subjectsNamed } from '../agent/agent-request.js';
import { declaredAt, siteOf } from '../agent/site.js';
import type { ClusterChoice } from '../deployment/find-cluster.js';

type SwitchoverRequest = Pick<SwitchoverOrder, 'to' | 'by' | 'acceptsLoss'>;

/** Resolves once the new primary has verified a write. @throws OperationError */
export function switchOver(name: string, request: SwitchoverRequest, cluster?: ClusterChoice): Promise<Switchover> {
  requireDatabase(name, cluster);
  return askAgent(cluster, name, (agent) => agent.switchover(name, request));
}

/** Returns what a switchover would lose. For a primary on another host that is a few seconds old. @throws OperationError */
export async function unreplicatedBy(name: string, cluster?: ClusterChoice): Promise<readonly string[]> {
  requireDatabase(name, cluster);
  const instances = subjectsNamed(siteOf(cluster), name);
  const { subjects } = await askAgent(cluster, name, (agent) => agent.status({ inspects: true }));
  return subjects.find(({ subject, unreplicated }) => instances.includes(subject) && unreplicated)?.unreplicated ?? [];
}

export function requireDatabase(name: string, cluster: ClusterChoice): void {
  const components = declaredAt(siteOf(cluster))?.components;
  const databases = components?.filter(({ replication }) => replication !== undefined).map((each) => each.name);
  if (databases?.includes(name) === false)
    throw invalidError(
      { ...say('command.no-database', { component: name }), text: `this host has no database "${name}"` },
      databases.length === 0
        ? 'ask a host that runs an instance of it; in a terminal,  --host NAME  does that'
        : `there ${databases.length === 1 ? 'is' : 'are'} ${databases.join(', ')}`,
    );
}
