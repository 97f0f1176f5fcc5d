// Finds the cluster for a command that cannot work without its secret.
import { resolve } from 'node:path';
import { AgentError, readSecret } from '@reknit/host/agent';
import { invalidError, OperationError } from '../../common/operation-error.js';
import { type FoundCluster, findCluster } from './find-cluster.js';

export interface SecretOptions {
  readonly endpoints?: string;
  readonly secretFile?: string;
}

export interface ClusterWithSecret extends FoundCluster {
  readonly secretFile: string;
}

/** @throws OperationError if no secret is known, or its file cannot be used */
export function findClusterWithSecret(options: SecretOptions): ClusterWithSecret {
  const cluster = findCluster(options.endpoints);
  const file = options.secretFile ?? cluster.secretFile;
  if (file === undefined)
    throw invalidError("the cluster's secret is not known here", 'name its file with --secret-file or REKNIT_SECRET_FILE');
  try {
    readSecret(file);
  } catch (error) {
    throw error instanceof AgentError
      ? new OperationError(error.message, 'see --secret-file', 'invalid', { cause: error })
      : error;
  }
  return { ...cluster, secretFile: resolve(file) };
}
