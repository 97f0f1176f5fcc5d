// A snapshot holds only the keyspace `default`. It is refused beside sharded keyspaces, unless only `default` was asked for.
import { type Client, Code, EtcdError } from '@reknit/client';
import { invalidError, OperationError } from '../common/operation-error.js';
import { warnings } from '../common/progress.js';

const TIMEOUT_MS = 3000;

/** Returns undefined if the cluster has no sharded keyspace or does not say, as etcd does not. */
export async function describeLeftOut({ keyspaces }: Client, copy: string): Promise<string | undefined> {
  const all = await keyspaces.list({ timeoutMs: TIMEOUT_MS }).catch((error: unknown) => {
    if (error instanceof EtcdError) return [];
    throw error;
  });
  return all.length === 0
    ? undefined
    : `${copy} holds only the keyspace default, and not ${all.map(({ name }) => name).join(', ')}`;
}

/** @throws OperationError */
export function refuseLeftOut(copy: string, names: readonly string[], otherCure: string): void {
  if (names.length > 0)
    throw invalidError(
      `${copy} would hold only the keyspace default, and not ${names.join(', ')}`,
      `${otherCure}, or add  --only-default  to leave them out`,
    );
}

/** A cluster that does not answer may have sharded keyspaces too. @throws OperationError, EtcdError */
export async function requireOnlyDefault({ keyspaces }: Client, copy: string, otherCure: string): Promise<void> {
  const all = await keyspaces.list().catch((error: unknown) => {
    if (error instanceof EtcdError && error.code === Code.unimplemented) return [];
    if (!(error instanceof EtcdError && (error.code === Code.unavailable || error.code === Code.deadlineExceeded))) throw error;
    throw new OperationError(
      `the cluster does not say whether it has sharded keyspaces, which ${copy} would lack (${error.message})`,
      'see  reknit status ; without a majority, add  --only-default',
      'unreachable',
    );
  });
  refuseLeftOut(
    copy,
    all.map(({ name }) => name),
    otherCure,
  );
}

export async function warnOfLeftOut(client: Client, copy: string): Promise<void> {
  const sentence = await describeLeftOut(client, copy);
  if (sentence !== undefined) warnings.publish(`reknit: warning: ${sentence}`);
}
