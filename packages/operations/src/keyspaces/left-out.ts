// A snapshot holds only the keyspace `default`. Whoever makes one is told which sharded keyspaces it lacks.
import { type Client, EtcdError } from '@reknit/client';
import { warnings } from '../common/progress.js';

const TIMEOUT_MS = 3000;

/** Returns undefined if the cluster has no sharded keyspace or does not say, as etcd and older members do not. */
export async function describeLeftOut({ keyspaces }: Client, copy: string): Promise<string | undefined> {
  const all = await keyspaces.list({ timeoutMs: TIMEOUT_MS }).catch((error: unknown) => {
    if (error instanceof EtcdError) return [];
    throw error;
  });
  return all.length === 0
    ? undefined
    : `${copy} holds only the keyspace default, and not ${all.map(({ name }) => name).join(', ')}`;
}

export async function warnOfLeftOut(client: Client, copy: string): Promise<void> {
  const sentence = await describeLeftOut(client, copy);
  if (sentence !== undefined) warnings.publish(`reknit: warning: ${sentence}`);
}
