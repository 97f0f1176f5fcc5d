// Creates the keyspaces that reknit.yaml declares. It never changes or deletes one, so removing a declaration loses no data.
import { type Client, Code, EtcdError, type KeyspaceSummary } from '@reknit/client';
import type { ClusterSettings } from '@reknit/host/components';
import type { FoundCluster } from '../cluster/deployment/find-cluster.js';
import { invalidError } from '../common/operation-error.js';
import { withKeyspacesOf } from './keyspaces.js';

type Declared = NonNullable<ClusterSettings['keyspaces']>;

/** Returns the declared keyspaces that do not exist. Rejects with an OperationError if one exists with other settings. */
export const missingKeyspaces = (cluster: FoundCluster, declared: Declared): Promise<Declared> =>
  withKeyspacesOf(cluster, async ({ keyspaces }) => missingAmong(declared, await keyspaces.list()));

function missingAmong(declared: Declared, existing: readonly KeyspaceSummary[]): Declared {
  return declared.filter(({ name, shards, replicas }) => {
    const found = existing.find((each) => each.name.toLowerCase() === name.toLowerCase());
    if (found !== undefined && found.name !== name)
      throw invalidError(
        `the keyspace ${name} differs only in case from ${found.name}`,
        'declare that one, or choose another name',
      );
    if (found === undefined || (found.shards === shards && found.replicas === replicas)) return found === undefined;
    throw invalidError(
      `the keyspace ${name} exists with  shards: ${found.shards}  and  replicas: ${found.replicas} , which cannot be changed`,
      'declare it so, or declare a new keyspace and copy the keys',
    );
  });
}

/** Returns the names of those that were missing. Several hosts may do this at once. Rejects with an OperationError. */
export const createDeclaredKeyspaces = (cluster: FoundCluster, declared: Declared): Promise<readonly string[]> =>
  withKeyspacesOf(cluster, async (client) => {
    const missing = missingAmong(declared, await client.keyspaces.list());
    for (const keyspace of missing) await create(client, keyspace);
    return missing.map(({ name }) => name);
  });

async function create({ keyspaces }: Client, keyspace: Declared[number]): Promise<void> {
  const { name, shards, replicas } = keyspace;
  try {
    await keyspaces.create(name, { shards, replicas });
  } catch (error) {
    const exists = error instanceof EtcdError && error.code === Code.alreadyExists;
    if (!exists || missingAmong([keyspace], await keyspaces.list()).length > 0) throw error;
  }
}
