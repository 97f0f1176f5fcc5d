// Decides whether a host's node, should its directory be empty, joins the cluster or founds it. After hosts were added or removed, a
// node that founds would wait for ever for a cluster of other members.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { TlsFiles } from '@reknit/members';
import { connectTo } from '../deployment/connections.js';
import type { FleetHost } from '../layout/fleet-host.js';
import { clientUrl, isPerHost, type Layout, nodeDirectory } from '../layout/layout.js';
import { isLed, readMembers } from '../store/members.js';

interface Planned {
  readonly dataDir: string;
  readonly layout: Layout;
  readonly host: FleetHost | undefined;
}

/** A cluster has no leader before all its founders have met, so a founder never sees one here. */
export async function withJoining({ dataDir, layout, host }: Planned, tls: TlsFiles | undefined): Promise<FleetHost | undefined> {
  if (host === undefined || host.joins || !isPerHost(layout)) return host;
  const own = host.seat.host;
  const endpoints = layout.nodes.filter(({ name }) => name !== own).map(clientUrl);
  if (endpoints.length === 0) return host;
  if (existsSync(join(nodeDirectory(dataDir, own), 'genesis.json'))) return { ...host, joins: true };
  const access = { endpoints, tls, secretFile: host.secretFile };
  await using client = connectTo(access);
  const others = await readMembers(client, access);
  return { ...host, joins: others.some(isLed) };
}
