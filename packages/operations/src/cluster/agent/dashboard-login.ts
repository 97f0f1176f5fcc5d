// Gets a log-in link for the dashboard. The agent gives one to whoever proves the cluster's secret on its control socket.

import type { DashboardLogin } from '@reknit/host/agent';
import type { ClusterChoice } from '../deployment/find-cluster.js';
import { askAgent } from './agent-request.js';

export interface DashboardLink extends DashboardLogin {
  /** The token is in its fragment, which browsers send neither to a server nor in a `Referer`. */
  readonly link: string;
}

/** @throws OperationError */
export async function logInToDashboard(cluster: ClusterChoice, by: string, access: 'act' | 'read'): Promise<DashboardLink> {
  const { url, token, expiresAt } = await askAgent(cluster, undefined, (agent) => agent.logInToDashboard(by, access));
  return { url, link: `${url}#token=${token}`, token, expiresAt };
}
