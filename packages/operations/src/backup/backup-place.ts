// Finds the backup that an operation addresses, and turns the errors of a backup into those of an operation.

import { statSync } from 'node:fs';
import { isAbsolute, resolve } from 'node:path';
import {
  BackupError,
  type BackupFault,
  explainCluster,
  type MaterializeOptions,
  openStorage,
  type PlaceMemory,
  type Repository,
  readKeyFiles,
} from '@reknit/backup';
import { attempt, utf8Encode } from '@reknit/base';
import type { AgentConfig, BackupSettings } from '@reknit/host/agent';
import { connectTo } from '../cluster/deployment/connections.js';
import type { FoundCluster } from '../cluster/deployment/find-cluster.js';
import { readAgentConfig } from '../cluster/layout/agent-config.js';
import { readReknit } from '../cluster/layout/settings.js';
import { invalidError, OperationError, type OperationErrorCode } from '../common/operation-error.js';
import { clockAndRandom } from '../common/platform.js';

export interface AccessFlags {
  readonly s3Endpoint?: string;
  readonly s3Region?: string;
  readonly envFile?: string;
  readonly keyFile?: string;
  readonly oldKeyFile?: readonly string[];
}

export interface TargetFlags {
  readonly to?: { readonly time: number; readonly isRelative: boolean };
  readonly revision?: number;
  readonly prefix?: string;
  readonly branch?: string;
}

/** What reknit.yaml says about the place. */
export type DeclaredPlace = Pick<BackupSettings, 'to'> & Partial<BackupSettings>;

type Declaration = Pick<AgentConfig, 'backup' | 'components'>;

export async function declaredIn(file: string): Promise<Declaration> {
  const read = await readReknit(file);
  if (read.ok) return read.file;
  throw invalidError(`${file} cannot be used`, `see  reknit config check ${file}`);
}

/** A flag that names the declared place keeps the rest of the declaration, so that it does not switch the encryption off. */
export function choosePlace(named: string | undefined, { backup, components = [] }: Declaration = {}): DeclaredPlace | undefined {
  if (named !== undefined) return backup !== undefined && [named, resolve(named)].includes(backup.to) ? backup : { to: named };
  const flags = components.filter((each) => each.backup !== undefined).map(({ name }) => `--component ${name}`);
  if (backup !== undefined || flags.length === 0) return backup;
  throw invalidError("Reknit's own store has no backup", `for that of a database, add  ${flags.join('  or  ')}`);
}

/** Flags win over the declaration. */
export async function openRepository(place: DeclaredPlace, flags: AccessFlags): Promise<Repository> {
  const { s3Endpoint = place.endpoint, s3Region = place.region, envFile = place.envFile, keyFile = place.keyFile } = flags;
  const storage = await openStorage({ to: place.to, endpoint: s3Endpoint, region: s3Region, envFile }, clockAndRandom().clock);
  return { storage, ...(await readKeyFiles({ keyFile, oldKeyFiles: flags.oldKeyFile ?? place.oldKeyFiles })) };
}

/** Opens a backup that is to be read. A storage lists a missing folder as empty, because the first write creates it. */
export async function openExistingRepository(place: DeclaredPlace, flags: AccessFlags): Promise<Repository> {
  const repository = await openRepository(place, flags);
  const folder = repository.storage.place;
  if (isAbsolute(folder) && attempt(() => statSync(folder, { throwIfNoEntry: false }) === undefined))
    throw new BackupError('empty', `${folder} does not exist. Check the path, and whether its disk is mounted.`);
  return repository;
}

/** Whether the cluster's agent writes its backup to this place. */
export const declaresPlace = (cluster: FoundCluster | undefined, { to }: DeclaredPlace): boolean =>
  cluster?.dataDir !== undefined && readAgentConfig(cluster.dataDir)?.backup?.to === to;

/** Lends what a cluster of Reknit remembers about the place. */
export async function withPlaceMemory<T>(
  cluster: FoundCluster,
  place: DeclaredPlace,
  work: (memory: PlaceMemory) => Promise<T>,
): Promise<T> {
  const { placeMemoryIn } = await import('@reknit/host/backup');
  await using system = connectTo(cluster, { keyspace: '_system' });
  return await work(placeMemoryIn(system, place));
}

export function targetOf(flags: TargetFlags): Pick<MaterializeOptions, keyof TargetFlags | 'ifNewerIsUnusable'> {
  const { to, revision, prefix, branch } = flags;
  return {
    to: to?.time,
    ifNewerIsUnusable: 'refuse',
    revision,
    branch,
    prefix: prefix === undefined ? undefined : utf8Encode(prefix),
  };
}

const ERROR_CODES: Partial<Record<BackupFault, OperationErrorCode>> = {
  'bad-setting': 'invalid',
  'out-of-range': 'invalid',
  'other-cluster': 'invalid',
  'key-missing': 'invalid',
  'cluster-away': 'unreachable',
};

/** The message of a backup's error already ends with its cure. */
export async function withBackupErrors<T>(work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (thrown) {
    const error = explainCluster(thrown);
    // The class of a failed comparison is not imported, because it would load the store for every command.
    if (!(error instanceof BackupError || (error instanceof Error && error.name === 'BackupDiffersError'))) throw thrown;
    const code = error instanceof BackupError ? ERROR_CODES[error.fault] : undefined;
    throw Object.assign(new OperationError('', '', code, { cause: error }), { message: error.message });
  }
}
