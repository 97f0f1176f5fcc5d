// The instances of a database stay with their data. A drain moves only the role of the primary.

import type { RoleReport } from '@reknit/failover';
import { isReporting } from '@reknit/health';
import type { FleetView } from './fleet-view.js';

export const rolesOn = (host: string, fleet: FleetView): readonly RoleReport[] =>
  fleet.hosts.filter(isReporting).find(({ name }) => name === host)?.report.replicas ?? [];

export const primariesOn = (host: string, fleet: FleetView): readonly RoleReport[] =>
  rolesOn(host, fleet).filter(({ term }) => term?.serves === true);

/** Returns undefined if no other host may have the role. Without `to` the primary chooses its most advanced replica. */
export function successorOf(component: string, fleet: FleetView, from: string): { readonly to?: string } | undefined {
  const replicas = fleet.hosts.flatMap(({ name: host }) =>
    rolesOn(host, fleet).flatMap((each) => (each.component === component && host !== from ? [{ host, to: each.subject }] : [])),
  );
  const open = replicas.filter(({ host }) => !fleet.drains.has(host));
  if (open[0] === undefined) return undefined;
  return open.length === replicas.length ? {} : { to: open[0].to };
}
