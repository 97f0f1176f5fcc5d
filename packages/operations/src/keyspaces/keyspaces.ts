// Creates, lists, describes and deletes the sharded keyspaces of a running cluster.
import {
  type Client,
  Code,
  EtcdError,
  type KeyspaceDescription,
  type KeyspaceSummary,
  type KeyspacesOverview,
} from '@reknit/client';
import { connectTo } from '../cluster/deployment/connections.js';
import { type FoundCluster, findCluster } from '../cluster/deployment/find-cluster.js';
import { OperationError } from '../common/operation-error.js';

export interface KeyspaceAccess {
  readonly endpoints?: string;
}

export interface CreateKeyspaceOptions extends KeyspaceAccess {
  readonly shards?: number;
  readonly replicas?: number;
}

export interface DeleteKeyspaceOptions extends KeyspaceAccess {
  /** Nothing is deleted unless this repeats the keyspace's name. */
  readonly confirm?: string;
}

/** This covers an election, and members that open 64 replicas each. The client repeats the request under one id meanwhile. */
const TIMEOUT_MS = 20_000;

const INVALID: ReadonlySet<number> = new Set([Code.invalidArgument, Code.notFound, Code.alreadyExists]);

export const createKeyspace = (name: string, { shards, replicas, ...access }: CreateKeyspaceOptions): Promise<KeyspaceSummary> =>
  withKeyspaces(access, ({ keyspaces }) => keyspaces.create(name, { shards, replicas }));

export const listKeyspaces = (access: KeyspaceAccess): Promise<KeyspacesOverview> =>
  withKeyspaces(access, ({ keyspaces }) => keyspaces.overview());

export const describeKeyspace = (name: string, access: KeyspaceAccess): Promise<KeyspaceDescription> =>
  withKeyspaces(access, ({ keyspaces }) => keyspaces.describe(name));

export async function deleteKeyspace(name: string, { confirm, ...access }: DeleteKeyspaceOptions): Promise<void> {
  if (confirm === name) return withKeyspaces(access, ({ keyspaces }) => keyspaces.delete(name));
  if (confirm !== undefined)
    throw new OperationError(
      `--confirm names ${confirm}, not ${name}`,
      'nothing was deleted; give the same name twice',
      'invalid',
    );
  const { shards } = await describeKeyspace(name, access);
  const keys = shards.reduce((sum, shard) => sum + (shard.keys ?? 0), 0);
  const atLeast = shards.some((shard) => shard.keys === undefined) ? 'at least ' : '';
  throw new OperationError(
    `deleting ${name} destroys ${atLeast}${keys} ${keys === 1 ? 'key' : 'keys'} for good`,
    `to continue, run  reknit keyspace delete ${name} --confirm ${name}`,
    'invalid',
  );
}

export const withKeyspaces = async <T>(access: KeyspaceAccess, work: (client: Client) => Promise<T>): Promise<T> =>
  await withKeyspacesOf(findCluster(access.endpoints), work);

export async function withKeyspacesOf<T>(cluster: FoundCluster, work: (client: Client) => Promise<T>): Promise<T> {
  await using client = connectTo(cluster, { timeoutMs: TIMEOUT_MS });
  try {
    return await work(client);
  } catch (error) {
    throw error instanceof EtcdError ? explained(error) : error;
  }
}

function explained({ code, message, outcome, reason }: EtcdError): OperationError {
  if (outcome === 'unknown')
    return new OperationError(`no answer came (${message})`, 'the change may still take effect; see  reknit keyspace list');
  if (reason === 'unreachable') return new OperationError(message, 'see  reknit status', 'unreachable');
  if (code === Code.unimplemented)
    return new OperationError(
      'the member that answered has no keyspaces, or is too old for this command',
      'upgrade all members; see  reknit upgrade',
    );
  const [cause, ...cure] = message.replace(/^reknit: /, '').split('; ');
  if (INVALID.has(code)) return new OperationError(cause!, cure.join('; ') || 'see  reknit keyspace --help', 'invalid');
  return new OperationError(cause!, cure.join('; ') || 'see  reknit status');
}
