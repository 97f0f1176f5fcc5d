// The parts of reknit.yaml that a running agent cannot take up: `cluster`, `fleet` and `tls`.
import { isDeepStrictEqual } from 'node:util';
import { storageFlagsOf } from '@reknit/config';
import { type AgentConfig, addressIn, removalOf, rosterIn } from '@reknit/host/agent';
import type { ClusterSettings, Fleet, ReknitFile } from '@reknit/host/components';
import { invalidError, type OperationError } from '../../common/operation-error.js';
import { agentConfigOf, etcdIn } from '../layout/agent-config.js';
import { type FleetHost, hostIn, withRecordedHomes } from '../layout/fleet-host.js';
import { changesKeyspacePorts, keyspacePortsOf } from '../layout/keyspace-ports.js';
import { hasCluster, isPerHost, type Layout, withStore } from '../layout/layout.js';
import { changesPlacementFlags, placementFlagsOf } from '../layout/placement-flags.js';
import { changesStorageFlags } from '../layout/storage-flags.js';

const refusal = (what: string, cure: string): OperationError => invalidError(`${what}, which cannot be applied in place`, cure);

const NEW_DIRECTORY = 'start it in another directory with  reknit up -f FILE --data DIR';
export const GROW =
  'take  fleet:  out of the file, and move what runs to several machines with  reknit grow , as docs/fleets.md#from-one-machine-to-three says';
const DOWN_AND_UP = 'stop this host with  reknit down , and start it with  reknit up -f FILE';

/** A file without `cluster` leaves the nodes as they are, as it does with `up`. @throws OperationError */
export function refuseOtherCluster({ cluster, fleet }: ReknitFile, layout: Layout): void {
  if (fleet !== undefined && layout.privateStore !== undefined) throw refusal('the file adds a fleet', GROW);
  if (cluster === undefined) return;
  if (!hasCluster(layout)) throw refusal('the file adds a cluster to a fleet', NEW_DIRECTORY);
  if (isPerHost(layout) !== (cluster.perHost ?? false)) throw refusal('the file changes cluster.nodes', NEW_DIRECTORY);
  const present = { ...layout, nodes: layout.nodes.length };
  const cures = {
    nodes: 'change the members with  reknit member add  or  reknit member remove',
    protocol: `switch it with  reknit protocol switch ${cluster.protocol}`,
    clientPort: NEW_DIRECTORY,
    portStep: NEW_DIRECTORY,
  };
  for (const field of ['nodes', 'protocol', 'clientPort', 'portStep'] as const)
    if (cluster[field] !== undefined && cluster[field] !== present[field])
      throw refusal(
        `the file changes cluster.${field} from ${present[field]} to ${cluster[field]}`,
        `leave it at ${present[field]} in the file, and ${cures[field]}`,
      );
}

/** @returns this machine in the file's fleet @throws OperationError */
export function requireSameFleet(
  { fleet, cluster, tls, metricsPort }: ReknitFile,
  layout: Layout,
  running: AgentConfig,
): FleetHost | undefined {
  if (tls !== undefined && !isDeepStrictEqual(tls, running.tls)) throw refusal('the file changes tls', DOWN_AND_UP);
  if (metricsPort !== undefined && running.metricsListen?.endsWith(`:${metricsPort}`) !== true)
    throw refusal('the file changes metrics', DOWN_AND_UP);
  if (cluster !== undefined) refuseOtherMemberFlags(cluster, layout, running);
  const name = running.gossip?.host;
  if (fleet === undefined && name === undefined) return undefined;
  if (fleet === undefined || name === undefined)
    throw refusal(`the file ${fleet === undefined ? 'removes' : 'adds'} the fleet`, DOWN_AND_UP);
  if (running.gossip?.remoteCommands === true) refuseOtherHosts(fleet, running);
  if (!Object.hasOwn(fleet.hosts, name))
    throw refusal(`the file takes this host, ${name}, out of the fleet`, 'stop it with  reknit down');
  if (fleet.name !== layout.token) throw refusal('the file changes fleet.name', NEW_DIRECTORY);
  if (fleet.store !== undefined && layout.store === undefined) throw refusal('the file adds fleet.store', NEW_DIRECTORY);
  if (fleet.store !== undefined && etcdIn(withStore(layout, fleet.store))?.prefix !== etcdIn(layout)?.prefix)
    throw refusal(
      'the file changes fleet.store.prefix',
      'stop every host with  reknit down , and then start each with  reknit up -f FILE',
    );
  const host = withRecordedHomes(hostIn(fleet, cluster, name), fleet, layout);
  if (!isDeepStrictEqual(fleetPartOf(agentConfigOf(running.dataDir, layout, { host })), fleetPartOf(running)))
    throw refusal('the file changes the fleet or cluster.replaceAfter', DOWN_AND_UP);
  return host;
}

function refuseOtherHosts({ hosts }: Fleet, running: AgentConfig): void {
  const roster = rosterIn(running);
  const lost = roster.hosts.find(({ name }) => !Object.hasOwn(hosts, name))?.name;
  const [name, address = ''] = Object.entries(hosts).find(([each]) => roster.hosts.every((host) => host.name !== each)) ?? [];
  const gained = name && `${name}=${addressIn(address)}`;
  if (name !== undefined && removalOf(roster, { name, address }) !== undefined)
    throw invalidError(
      `the file names host ${name}, which was removed from the fleet`,
      `use the file that  reknit host  has changed, which has ${roster.hosts.map((each) => each.name).join(', ')}`,
    );
  if (lost !== undefined || gained !== undefined)
    throw refusal('the file changes the hosts of the fleet', `use  ${hostCommand(lost, gained)}`);
}

export const hostCommand = (old: string | undefined, added: string | undefined): string =>
  `reknit host ${old === undefined ? `add ${added}` : added === undefined ? `remove ${old}` : `replace ${old} ${added}`}`;

function refuseOtherMemberFlags(cluster: ClusterSettings, layout: Layout, running: AgentConfig): void {
  if (changesStorageFlags(running, storageFlagsOf(cluster)))
    throw refusal('the file changes cluster.quota, autoCompaction, rebuildAfter or copyRate', DOWN_AND_UP);
  if (changesPlacementFlags(running, placementFlagsOf(cluster))) throw refusal('the file changes cluster.placement', DOWN_AND_UP);
  if (changesKeyspacePorts(running, layout, keyspacePortsOf(cluster)))
    throw refusal('the file changes the clientPort of a keyspace', DOWN_AND_UP);
}

/** The commands of the nodes are left out, because they name the installation, which an upgrade may have moved. So is the order of the hosts. */
const fleetPartOf = ({ gossip, secretFile, nodes }: AgentConfig): unknown => ({
  gossip: { ...gossip, seeds: gossip?.seeds.toSorted() },
  secretFile,
  nodes: nodes.map(({ name, hosts, moveAfterMs }) => ({ name, hosts: hosts?.toSorted(), moveAfterMs })),
});
