// Chooses the hosts and the members' homes with which `reknit up -f FILE` starts, where the fleet knows better than the file.

import { digestOfSource, ownRemoval, possibleClientUrls, removalOf, rosterIn } from '@reknit/host/agent';
import type { ReknitFile } from '@reknit/host/components';
import { orElse } from '../../common/files.js';
import { invalidError } from '../../common/operation-error.js';
import { warnings } from '../../common/progress.js';
import { connectTo } from '../deployment/connections.js';
import { readAgentConfig } from '../layout/agent-config.js';
import { hostAddressesOf, withRecordedHomes } from '../layout/fleet-host.js';
import { type HostAddress, isPerHost, isSpread, type LayoutNode, peerUrl, readLayout } from '../layout/layout.js';
import { isLed, readMembers, STATUS_TIMEOUT_MS } from '../store/members.js';
import type { UpPlan } from './plan-up.js';

/** A roster reaches a host without its file, so it counts until that is edited. No file brings a removed host back. @throws OperationError */
export function withRecordedHosts(file: string | undefined, read: ReknitFile, dataDir: string): ReknitFile {
  const last = readAgentConfig(dataDir);
  if (last?.roster === undefined) return read;
  const removal = ownRemoval(last);
  if (removal !== undefined)
    throw invalidError(
      `host ${removal.name} was removed from its fleet by ${removal.by}, so nothing starts here`,
      `to use it again, move ${last.dataDir} and the data of its databases away, and run  reknit host add  for it`,
    );
  if (file === undefined || read.fleet === undefined) return read;
  const listed = Object.entries(read.fleet.hosts).map(([name, address]) => ({ name, address }));
  const removed = listed.filter((each) => removalOf(last.roster, each) !== undefined);
  for (const { name } of removed) warnings.publish(`warning: ${file} still names host ${name}, which was removed from the fleet`);
  const hosts =
    last.roster.outlived === digestOfSource(file) ? rosterIn(last).hosts : listed.filter((each) => !removed.includes(each));
  return { ...read, fleet: { ...read.fleet, hosts: Object.fromEntries(hosts.map(({ name, address }) => [name, address])) } };
}

/** An empty directory has no record of the homes, and the file may have been reordered since the cluster began. So the members are asked. */
export async function withRunningHomes(plan: UpPlan, { fleet, tls }: ReknitFile): Promise<UpPlan> {
  const { dataDir, layout, host } = plan;
  if (host === undefined || fleet === undefined || !isSpread(layout) || isPerHost(layout) || readLayout(dataDir)) return plan;
  const seats = hostAddressesOf(fleet);
  const access = { endpoints: [...new Set(possibleClientUrls(layout.nodes, seats))], tls, secretFile: host.secretFile };
  // The checks of the start report a secret or a certificate that cannot be used.
  await using client = orElse(() => connectTo(access), undefined);
  if (client === undefined) return plan;
  const endpoint = (await readMembers(client, access)).find(isLed)?.endpoint;
  if (endpoint === undefined) return plan;
  const { members = [] } =
    (await client.cluster.memberList({ endpoint, timeoutMs: STATUS_TIMEOUT_MS }).catch(() => undefined)) ?? {};
  const urlOf = (node: LayoutNode): string | undefined => members.find(({ name }) => name === node.name)?.peerURLs[0];
  const among = (node: LayoutNode, homes: readonly HostAddress[]): HostAddress | undefined =>
    homes.find((home) => peerUrl({ ...node, home }) === urlOf(node));
  const running = layout.nodes.filter((node) => urlOf(node) !== undefined);
  if (running.every((node) => among(node, [node.home!, ...host.spares]))) return plan;
  const nodes = running.map((node) => {
    const { hostname: address } = new URL(urlOf(node)!);
    return { ...node, home: among(node, [node.home!, ...seats]) ?? { host: address, address } };
  });
  const found = { ...layout, nodes: layout.nodes.map((node) => nodes.find(({ name }) => name === node.name) ?? node) };
  return { ...plan, layout: found, host: { ...withRecordedHomes(host, fleet, found), joins: true } };
}
