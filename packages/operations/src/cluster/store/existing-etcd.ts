// The existing etcd of a deployment, as commands reach it, and the checks before its settings change.
import { isDeepStrictEqual } from 'node:util';
import { saidBy } from '@reknit/base/codes';
import type { Client } from '@reknit/client';
import type { AgentConfig } from '@reknit/host/agent';
import { connectToEtcd, type ExistingEtcd, explainRefusal } from '@reknit/members';
import { agentKey } from '@reknit/model';
import { invalidError, reasonOf } from '../../common/operation-error.js';
import { transportOption } from '../../common/platform.js';
import { requestChange } from '../agent/agent-request.js';
import type { Deployment } from '../deployment/deployment.js';
import type { FoundCluster } from '../deployment/find-cluster.js';
import { etcdIn, readAgentConfig } from '../layout/agent-config.js';
import { type Layout, readLayout, updateLayout } from '../layout/layout.js';

/** A log-in and a read take a fraction of this; an election may be under way. */
const CALL = { timeoutMs: 2000 };

const withFleetTls = (etcd: ExistingEtcd, tls: AgentConfig['tls']): ExistingEtcd => ({ ...etcd, tls: etcd.tls ?? tls });

/** Returns undefined if the records are in the cluster itself. */
export function existingEtcdOf({ dataDir }: Pick<FoundCluster, 'dataDir'>): ExistingEtcd | undefined {
  const layout = dataDir === undefined ? undefined : readLayout(dataDir);
  const etcd = layout && etcdIn(layout);
  return etcd && withFleetTls(etcd, readAgentConfig(dataDir!)?.tls);
}

export async function askEtcd<Answer>(etcd: ExistingEtcd, ask: (client: Client) => Promise<Answer>): Promise<Answer> {
  await using client = connectToEtcd(etcd, { ...CALL, ...transportOption() });
  return await ask(client);
}

/** Says why a call has failed, with the cure if etcd has refused it. */
export const etcdFailure = (etcd: ExistingEtcd, error: unknown): string => explainRefusal(etcd, saidBy(error)) ?? reasonOf(error);

/** Reads the files and connects to nothing. @throws OperationError */
export function requireEtcdFiles(layout: Layout): void {
  const etcd = etcdIn(layout);
  try {
    if (etcd !== undefined) connectToEtcd(etcd).close();
  } catch (error) {
    throw invalidError(reasonOf(error), 'correct the file, or its path under  fleet.store');
  }
}

interface Sighting {
  readonly clusterId: bigint | undefined;
  /** The number of agents that have a session under the prefix. */
  readonly agents: number;
}

const lookAt = (etcd: ExistingEtcd): Promise<Sighting> =>
  askEtcd(etcd, async ({ kv }) => {
    const { header, count } = await kv.range({ key: etcd.prefix + agentKey(''), prefix: true, countOnly: true });
    return { clusterId: header?.clusterId, agents: count };
  });

/** Returns a warning if the deployment has an existing etcd that does not serve it. */
export async function warningsOfEtcd(dataDir: string): Promise<readonly string[]> {
  const etcd = existingEtcdOf({ dataDir });
  if (etcd === undefined) return [];
  return await lookAt(etcd).then(
    () => [],
    (error: unknown) => [`warning: fleet.store cannot be used yet: ${etcdFailure(etcd, error)}`],
  );
}

/**
 * Hosts that use different records would each run every instance. So the records may only move once no agent uses the old ones, or
 * the old etcd no longer answers.
 * @throws OperationError
 */
export async function refuseSplit(dataDir: string, layout: Layout, tls: AgentConfig['tls']): Promise<void> {
  const [old, planned] = [existingEtcdOf({ dataDir }), etcdIn(layout)];
  if (old === undefined || planned === undefined) return;
  const next = withFleetTls(planned, tls);
  if (old.prefix === next.prefix && isDeepStrictEqual(old.endpoints, next.endpoints)) return;
  const quietly = (etcd: ExistingEtcd): Promise<Sighting | undefined> => lookAt(etcd).catch(() => undefined);
  const [before, ...after] = await Promise.all([
    quietly(old),
    ...next.endpoints.map((url) => quietly({ ...next, endpoints: [url] })),
  ]);
  const ids = new Set(after.flatMap((each) => each?.clusterId ?? []));
  if (ids.size > 1) throw invalidError('the endpoints of the store belong to different etcd clusters', 'name the members of one');
  const isSame = old.prefix === next.prefix && [...ids].every((id) => id === before?.clusterId);
  if (before === undefined || before.agents === 0 || isSame) return;
  throw invalidError(
    `the store names another ${old.prefix === next.prefix ? 'etcd cluster' : 'prefix'}, and agents still use the old one, so instances would run twice`,
    'stop every host with  reknit down , and then start each with  reknit up -f FILE',
  );
}

/** Checks a change of `fleet.store` for a running agent. @returns the step that makes it, or undefined if nothing changes */
export async function prepareStoreChange(
  { dataDir, layout, config }: Deployment,
  next: Layout,
): Promise<(() => Promise<void>) | undefined> {
  const store = etcdIn(next);
  if (store === undefined || (isDeepStrictEqual(store, config.store) && isDeepStrictEqual(store, etcdIn(layout))))
    return undefined;
  const etcd = withFleetTls(store, config.tls);
  await lookAt(etcd).catch((error: unknown) => {
    throw invalidError(`the new fleet.store cannot be used: ${etcdFailure(etcd, error)}`, 'nothing was changed');
  });
  await refuseSplit(dataDir, next, config.tls);
  return async () => {
    await requestChange(dataDir, (agent) => agent.useStore(store));
    updateLayout(dataDir, next);
  };
}
