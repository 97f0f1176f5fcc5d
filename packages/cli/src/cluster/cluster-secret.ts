// Finds the cluster for a command that cannot work without its secret.
import { resolve } from 'node:path';
import { AgentError, readSecret } from '@reknit/host/agent';
import { CliError } from '../cli-error.js';
import { EXIT } from '../exit-codes.js';
import type { QueryOptions } from '../flag-values.js';
import { type FoundCluster, findCluster } from './find-cluster.js';

export interface SecretOptions extends QueryOptions {
  readonly secretFile?: string;
}

export interface ClusterWithSecret extends FoundCluster {
  readonly secretFile: string;
}

/** @throws CliError if no secret is known, or its file cannot be used */
export function findClusterWithSecret(options: SecretOptions): ClusterWithSecret {
  const cluster = findCluster(options.endpoints);
  const file = options.secretFile ?? cluster.secretFile;
  if (file === undefined)
    throw new CliError(
      "the cluster's secret is not known here",
      'name its file with --secret-file or REKNIT_SECRET_FILE',
      EXIT.usage,
    );
  try {
    readSecret(file);
  } catch (error) {
    throw error instanceof AgentError ? new CliError(error.message, 'see --secret-file', EXIT.usage, { cause: error }) : error;
  }
  return { ...cluster, secretFile: resolve(file) };
}
