// Finds the database that `backup` and `restore` mean without `--component`.
import type { AgentConfig } from '@reknit/host/agent';
import { orElse } from '../../common/files.js';
import { findCluster } from '../deployment/find-cluster.js';
import { readAgentConfig } from '../layout/agent-config.js';
import { readReknit } from '../layout/settings.js';

interface Question {
  readonly file?: string | undefined;
  readonly data?: string | undefined;
  /** A flag was given that only a database takes. */
  readonly isForDatabase: boolean;
}

/**
 * Returns the databases that the command may mean: those with a backup, or else all. There are none if the store has a backup of its own,
 * because the command then means that.
 */
export async function databasesMeant({ file, data, isForDatabase }: Question): Promise<readonly string[]> {
  const { backup, components = [] } = (file === undefined ? deployed(data) : await declared(file)) ?? {};
  if (backup !== undefined && !isForDatabase) return [];
  const databases = components.filter(({ replication }) => replication !== undefined);
  const backedUp = databases.filter((each) => each.backup !== undefined);
  return (backedUp.length > 0 || !isForDatabase ? backedUp : databases).map(({ name }) => name);
}

type Declaration = Pick<AgentConfig, 'backup' | 'components'>;

function deployed(data: string | undefined): Declaration | undefined {
  const dataDir = data ?? orElse(() => findCluster(undefined).dataDir, undefined);
  return dataDir === undefined ? undefined : readAgentConfig(dataDir);
}

async function declared(file: string): Promise<Declaration | undefined> {
  const read = await readReknit(file);
  return read.ok ? read.file : undefined;
}
