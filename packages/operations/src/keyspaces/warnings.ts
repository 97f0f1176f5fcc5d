// What a command should add about the keyspaces, because its own outcome would mislead without it.
import type { KeyspaceDescription } from '@reknit/client';
import { askShards } from '../cluster/store/shards.js';
import { plural } from '../common/format.js';
import { type KeyspaceAccess, withKeyspaces } from './keyspaces.js';

const TIMEOUT_MS = 3000;

/** A member without a failure domain counts as one of its own. Beside members that have one, it has probably been forgotten. */
export function describeMissingDomains({ members }: Pick<KeyspaceDescription, 'members'>): string | undefined {
  const without = members.filter(({ domain }) => domain === undefined).map(({ name }) => name);
  if (without.length === 0 || without.length === members.length) return undefined;
  return `without a failure domain: ${without.join(', ')}; two replicas may share a machine until you restart each with --failure-domain`;
}

/** A rebuilt member is verified before its shards are copied. Returns undefined if none lacks a replica, or if nobody answers. */
export async function describeMissingReplicas(access: KeyspaceAccess): Promise<string | undefined> {
  const report = await withKeyspaces(access, (client) => askShards(client, TIMEOUT_MS)).catch(() => undefined);
  const count = report?.keyspaces.flatMap(({ short = [] }) => short).length ?? 0;
  return count === 0 ? undefined : `replicas are still missing in ${plural(count, 'shard')}; reknit status  follows their copies`;
}
