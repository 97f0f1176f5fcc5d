// Finishes an upgrade: the cluster may use what came with the version that all its members and agents run.

import { randomUUID } from 'node:crypto';
import { means } from '@reknit/base/codes';
import { type Client, type ClusterConfiguration, EtcdError } from '@reknit/client';
import { type FoundCluster, findCluster } from '../cluster/deployment/find-cluster.js';
import { raiseExternalAgents, readExternalAgents, type Upgrade } from '../cluster/status/external-agents.js';
import { currentEndpoints } from '../cluster/store/members.js';
import { withClient } from '../cluster/store/reconfigure.js';
import { invalidError, OperationError, reasonOf, unreachableError } from '../common/operation-error.js';
import { sleep } from '../common/sleep.js';
import { whyNoRollingUpgrade } from './floor.js';

const CALL_TIMEOUT_MS = 5000;
/** Members that were started a moment ago have yet to hear of each other. */
const PATIENCE_MS = 10_000;
const ASK_EVERY_MS = 250;

export async function finishUpgrade(options: { readonly endpoints?: string }): Promise<Finished> {
  const cluster = findCluster(options.endpoints);
  // This is read first, so that a refusal changes nothing.
  const agents = await readExternalAgents(cluster).catch((error: unknown) => {
    throw new OperationError(
      `the etcd that keeps the records of the agents does not answer (${reasonOf(error)})`,
      'bring it back first',
      'unreachable',
      { cause: error },
    );
  });
  if (agents?.upgrade !== undefined && agents.upgrade.waitsFor.length > 0) throw waits(agents.upgrade);
  const members =
    cluster.endpoints.length === 0 ? undefined : await withClient(options, (client) => finishMembers(client, cluster));
  if (agents?.upgrade !== undefined) await raiseExternalAgents(cluster, agents.upgrade.to);
  const before = Math.min(members?.before ?? Number.POSITIVE_INFINITY, agents?.level ?? Number.POSITIVE_INFINITY);
  const level = members?.level ?? agents?.upgrade?.to ?? agents?.level;
  if (level === undefined) throw noStore();
  // Only members from before 0.7.0 finish below the floor.
  const refusal = whyNoRollingUpgrade({ level, known: [level] });
  if (refusal !== undefined) throw refusal;
  return { before, level };
}

export interface Finished {
  readonly before: number;
  readonly level: number;
}

async function finishMembers(client: Client, cluster: FoundCluster): Promise<Finished> {
  const { endpoint, configuration } = await finishingEndpoints(client, await currentEndpoints(cluster));
  const before = configuration.level!;
  const id = randomUUID();
  const deadline = performance.now() + PATIENCE_MS;
  for (;;) {
    try {
      const { level = before } = await client.configuration.change(
        { kind: 'finish-upgrade' },
        { id, endpoint, timeoutMs: CALL_TIMEOUT_MS },
      );
      return { before, level };
    } catch (error) {
      if (!mayPass(error) || performance.now() >= deadline) throw error;
      await sleep(ASK_EVERY_MS);
    }
  }
}

const mayPass = (error: unknown): boolean =>
  error instanceof EtcdError &&
  (error.outcome === 'unknown' || means({ text: error.message, code: error.detailCode }, 'store.upgrade-unreachable'));

/** A member of an older version cannot finish it, and does not know who else is old. */
async function finishingEndpoints(
  client: Client,
  endpoints: readonly string[],
): Promise<{ readonly endpoint: string; readonly configuration: ClusterConfiguration }> {
  const answers = await Promise.allSettled(
    endpoints.map(async (endpoint) => ({
      endpoint,
      configuration: await client.configuration.show({ endpoint, timeoutMs: CALL_TIMEOUT_MS }),
    })),
  );
  const answering = answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []));
  const found = answering.find(({ configuration }) => configuration.level !== undefined);
  if (found !== undefined) return found;
  if (answering.length === 0) throw unreachableError(`no member answers at ${endpoints.join(', ')}`, 'see  reknit status');
  throw new OperationError(
    `the members at ${answering.map(({ endpoint }) => endpoint).join(', ')} still run an older version`,
    'start the new version there first',
  );
}

const waits = ({ waitsFor }: Upgrade): OperationError =>
  new OperationError(
    `the upgrade cannot be finished: ${waitsFor.map(({ name }) => name).join(', ')} still ${waitsFor.length === 1 ? 'runs' : 'run'} an older version`,
    'start the new version there',
  );

const noStore = (): OperationError =>
  invalidError('there is nothing to finish here: neither members nor agents that share a store', 'see  reknit status');
