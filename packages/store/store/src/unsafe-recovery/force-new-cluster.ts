// etcd's --force-new-cluster: whoever can start a member on its data directory orders an unsafe recovery without the checks of
// order.ts. Nothing verifies that the other members are gone. If they still have a quorum, there are two clusters afterwards.
import { toHex } from '@reknit/base';
import type { Runtime } from '@reknit/runtime';
import { type Cluster, type ClusterMember, deriveCluster, findSelf } from '../cluster/identity.js';
import { Membership } from '../cluster/membership.js';
import type { MemberOptions } from '../options.js';
import { DataDirectory, hasBeenUsed } from '../storage/data-directory.js';

/**
 * Writes the order that `carryOutRecovery` then finds. It does nothing for a member that is new or alone already, so a flag that stays
 * in a unit file does not begin another branch at each start. Throws StartError.
 */
export function forceNewCluster(runtime: Runtime, options: MemberOptions): void {
  if (!hasBeenUsed(runtime.disk, options.dataDirectory)) return;
  const described = deriveCluster(options.initialCluster, options.token);
  const self = findSelf(described, options.name);
  const directory = DataDirectory.open(runtime, options.dataDirectory, described, self);
  if (directory.genesis?.started !== true || directory.unsafeRecovery !== undefined) return;
  const membership = new Membership(directory, described);
  orderForcedRecovery(runtime, directory, membership.cluster, membership.self(self));
}

/** Throws StartError. */
export function orderForcedRecovery(
  runtime: Runtime,
  directory: DataDirectory,
  cluster: Cluster,
  { nodeId }: ClusterMember,
): void {
  const abandoned = cluster.members.map((member) => member.nodeId).filter((id) => id !== nodeId);
  if (abandoned.length === 0) return;
  const branch = toHex(runtime.random.bytes(8));
  directory.orderUnsafeRecovery({ branch, abandoned, fingerprint: `forced-${branch}` });
  runtime.log.log('warn', 'forcing a new cluster: all other members are given up; remove --force-new-cluster afterwards', {
    branch,
    abandoned: abandoned.join(),
  });
}
