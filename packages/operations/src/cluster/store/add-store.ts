// Adds a private store or a cluster to a single machine while its programs keep running. An agent reads its nodes only at its start,
// so it is replaced. The layout is written first and marked, so that the same `apply` finishes what an interrupted one has left.

import { storageFlagsOf, subjectsOf } from '@reknit/config';
import { newGoal } from '@reknit/host/agent';
import type { ReknitFile } from '@reknit/host/components';
import type { ProcessComponent } from '@reknit/kinds';
import { invalidError, OperationError } from '../../common/operation-error.js';
import { poll } from '../../common/sleep.js';
import { isOfThisPath, mainOf, replaceRunningAgent, requireQuiet, requireReplaceable } from '../../upgrade/replace-agent.js';
import { type AgentProcess, readAgentProcess, requireOwner } from '../agent/agent-process.js';
import { requestChange } from '../agent/agent-request.js';
import { followGoal } from '../agent/follow-goal.js';
import { sharedPorts } from '../checks/check-start.js';
import { requireFreeForKeyspaces, requireFreePorts } from '../checks/ports.js';
import { failureOf } from '../checks/start-failures.js';
import { connectTo } from '../deployment/connections.js';
import type { Deployment } from '../deployment/deployment.js';
import { clusterIn } from '../deployment/find-cluster.js';
import { updateLastUp } from '../deployment/last-up.js';
import { agentConfigOf } from '../layout/agent-config.js';
import {
  configuredKeyspacePorts,
  keyspaceListeners,
  keyspacePortsOf,
  refuseUnfitKeyspacePorts,
} from '../layout/keyspace-ports.js';
import { clientUrl, clientUrls, hasCluster, hideDataFromGit, type Layout, nodeLog, updateLayout } from '../layout/layout.js';
import { placementFlagsOf } from '../layout/placement-flags.js';
import { isLed, readMembers } from './members.js';
import { accessOf, withNeededStore } from './own-store.js';

const SUCCESSOR_WITHIN_MS = 120_000;
const SERVES_WITHIN_MS = 120_000;
const LOOK_EVERY_MS = 100;
/** If this command is interrupted, a member that it has stopped starts again after this time. */
const STOPPED_FOR_MS = 20_000;

export interface StoreAddition {
  readonly kind: 'private' | 'cluster';
  /** Resolves once every member serves. @throws OperationError */
  carryOut(by: string): Promise<void>;
  /** Resolves once the databases that have waited for a store take writes. @throws OperationError */
  awaitDatabases(): Promise<void>;
}

/** Returns the layout that the file asks for, or undefined if the running agent has it. @throws OperationError */
export function layoutToAdd(
  { fleet, cluster, components }: ReknitFile,
  { dataDir, layout, config }: Deployment,
): Layout | undefined {
  if (fleet !== undefined || config.gossip !== undefined) return undefined;
  const wanted = withNeededStore(dataDir, layout, { cluster, components });
  return wanted !== layout || layout.isBeingAdded === true ? wanted : undefined;
}

/** Checks what can be checked, and changes nothing. @throws OperationError */
export async function prepareStoreAddition(
  read: ReknitFile,
  deployment: Deployment,
  components: readonly ProcessComponent[],
): Promise<StoreAddition | undefined> {
  const wanted = layoutToAdd(read, deployment);
  if (wanted === undefined) return undefined;
  const { dataDir, layout, config } = deployment;
  if (hasCluster(wanted) && config.tls !== undefined)
    throw invalidError(
      'the file adds a cluster with tls, which cannot be applied in place',
      'stop this host with  reknit down , and start it with  reknit up -f FILE',
    );
  const { cluster } = read;
  const keyspacePorts = keyspacePortsOf(cluster);
  refuseUnfitKeyspacePorts(wanted, keyspacePorts);
  const flags = cluster && { storageFlags: storageFlagsOf(cluster), placementFlags: placementFlagsOf(cluster), keyspacePorts };
  const next = agentConfigOf(dataDir, wanted, { ...flags, components });
  const [shared] = sharedPorts(next, wanted);
  if (shared !== undefined) throw invalidError('nothing was changed', shared);
  if (layout.isBeingAdded !== true) {
    const isKept = (port: number): boolean =>
      layout.nodes.some(({ clientPort, peerPort }) => [clientPort, peerPort].includes(port));
    for (const node of wanted.nodes) {
      for (const port of [node.clientPort, node.peerPort].filter((each) => !isKept(each)))
        await requireFreePorts({ nodes: [{ ...node, clientPort: port, peerPort: port }] }, new Set(), OTHER_PORTS);
      await requireFreeForKeyspaces(keyspaceListeners(wanted, node, configuredKeyspacePorts(next, wanted)), undefined);
    }
  }
  return {
    kind: hasCluster(wanted) ? 'cluster' : 'private',
    async carryOut(by) {
      const { nodes, clientEndpoints } = next;
      await requireRestartableAgent(dataDir);
      await requestChange(dataDir, (agent) => agent.call('use-nodes', { nodes, clientEndpoints, dryRun: true }));
      updateLayout(dataDir, { ...wanted, isBeingAdded: true });
      hideDataFromGit(dataDir, wanted);
      updateLastUp({ dataDir, endpoints: clientUrls(wanted) });
      await requestChange(dataDir, (agent) => agent.call('use-nodes', { nodes, clientEndpoints, dryRun: false }));
      await replaceAgent(dataDir, wanted, by);
      await awaitMembers(dataDir, wanted);
      const { isBeingAdded: _, ...added } = wanted;
      updateLayout(dataDir, added);
    },
    async awaitDatabases() {
      const subjects = components.filter(({ replication }) => replication !== undefined).flatMap(subjectsOf);
      const { parts } = await followGoal(dataDir, 'the first write', newGoal({ kind: 'up', subjects }));
      const failed = parts.find(({ state }) => state === 'failed');
      if (failed !== undefined)
        throw new OperationError(`the store is added, but ${failed.subject} has failed: ${failed.reason}`, `see  ${failed.next}`);
    },
  };
}

const OTHER_PORTS = 'stop that process, or choose another  cluster.clientPort';

function agentProcessIn(dataDir: string): AgentProcess {
  const agent = readAgentProcess(dataDir);
  if (agent !== undefined) return agent;
  throw new OperationError('the process of the agent cannot be inspected', 'run the command as its user, and in its container');
}

/** Its successor comes from this installation, and `apply` must not change the version by the way. */
async function requireRestartableAgent(dataDir: string): Promise<void> {
  requireQuiet(dataDir, await requestChange(dataDir, (agent) => agent.status()));
  requireOwner(dataDir);
  const agent = agentProcessIn(dataDir);
  requireReplaceable(dataDir, agent);
  if (!isOfThisPath(agent))
    throw new OperationError(
      `nothing was changed, because the agent runs another installation, ${mainOf(agent)}`,
      'use the command of that one, or run  reknit upgrade  first',
    );
}

async function replaceAgent(dataDir: string, layout: Layout, by: string): Promise<void> {
  const { subjects } = await requestChange(dataDir, (agent) => agent.status());
  const endpointOf = (name: string): string | undefined => subjects.find(({ subject }) => subject === name)?.endpoint;
  const { nodes } = layout;
  // The member of the private store must restart even if the cluster has its port.
  const mustOpen =
    hasCluster(layout) &&
    endpointOf(nodes[0]!.name) === clientUrl(nodes[0]!) &&
    (await accessOf(clientUrl(nodes[0]!))) !== 'open';
  const changed = nodes.filter((node, at) => endpointOf(node.name) !== clientUrl(node) || (at === 0 && mustOpen));
  if (changed.length === 0) return;
  const moved = changed.filter(({ name }) => endpointOf(name) !== undefined);
  for (const { name } of moved) await requestChange(dataDir, (agent) => agent.plannedStop(name, STOPPED_FOR_MS, by));
  await replaceRunningAgent(dataDir, agentProcessIn(dataDir), SUCCESSOR_WITHIN_MS);
  // If the order is refused, the member starts when its planned stop ends.
  for (const { name } of moved) await requestChange(dataDir, (agent) => agent.restart(name, { by })).catch(() => undefined);
}

async function awaitMembers(dataDir: string, { nodes }: Layout): Promise<void> {
  const again = 'the programs keep running; correct that, and apply the file again';
  const begun = newGoal({ kind: 'up', subjects: nodes.map(({ name }) => name), patienceMs: SERVES_WITHIN_MS });
  const { state, reason, parts } = await followGoal(dataDir, 'the start of the store', begun);
  const failed = parts.find((part) => part.state === 'failed');
  if (failed !== undefined) throw new OperationError(failureOf(failed).message, again);
  const access = clusterIn(dataDir);
  await using client = connectTo(access);
  // The members that join a private store get their votes one after the other.
  const allVote = async (): Promise<boolean> =>
    (await readMembers(client, access)).every((member) => isLed(member) && member.votes);
  if (state === 'failed' || (await poll(SERVES_WITHIN_MS, allVote, LOOK_EVERY_MS)) === undefined)
    throw new OperationError(
      reason ?? `the store does not serve after ${SERVES_WITHIN_MS / 1000} s`,
      `see  reknit why  and ${nodeLog(dataDir, nodes[0]!.name)}; ${again}`,
    );
}
