// Remembers the `--initial-*` flags in the data directory, so that a restart needs none of them, as in etcd. The ids of the members and
// of the cluster derive from these flags, and so does the default secret. Later changes of members are in configuration.json.
import { DiskError, type Runtime } from '@reknit/runtime';
import type { MemberOptions } from '../options.js';
import { StartError } from '../start-error.js';
import { replaceJsonFile } from '../storage/atomic-file.js';
import { type Genesis, type Identity, readOwn } from '../storage/data-directory.js';

const FILE = 'bootstrap.json';

export type Bootstrap = Pick<MemberOptions, 'initialCluster' | 'token'>;

interface BootstrapRecord extends Bootstrap {
  /** This ties the record to one identity.json, in case the directory is emptied only in part and used again. */
  readonly incarnation: string;
}

/**
 * Returns undefined if the flags must decide: the cluster has not begun, an older version made the directory, or the record cannot
 * be read. Throws StartError if the directory belongs to a member of another name.
 */
export function recordedBootstrap(
  { disk, log }: Pick<Runtime, 'disk' | 'log'>,
  path: string,
  name: string,
): Bootstrap | undefined {
  let identity: Identity | undefined;
  let record: BootstrapRecord | undefined;
  try {
    if (!disk.exists(`${path}/${FILE}`)) return undefined;
    if (readOwn(disk, path, 'genesis.json', (value) => value as Genesis) === undefined) return undefined;
    identity = readOwn(disk, path, 'identity.json', (value) => value as Identity);
    record = readOwn(disk, path, FILE, (value) => value as BootstrapRecord);
  } catch (error) {
    if (!(error instanceof StartError || error instanceof DiskError)) throw error;
    log.log('warn', 'cannot read how this member was bootstrapped, so the --initial-* flags are used', { cause: error.message });
  }
  if (identity === undefined || record?.incarnation !== identity.incarnation) return undefined;
  if (identity.name === name) return { initialCluster: record.initialCluster, token: record.token };
  throw new StartError(
    'data-directory-foreign',
    `the data directory ${path} belongs to member ${identity.name}, not to ${name}`,
    `start it with --name ${identity.name}, or give each member its own --data-dir`,
  );
}

/** The record is a convenience, so a disk that refuses it causes only a warning. */
export function recordBootstrap({ disk, log }: Runtime, options: MemberOptions, incarnation: string): void {
  const record: BootstrapRecord = { initialCluster: options.initialCluster, token: options.token, incarnation };
  try {
    replaceJsonFile(disk, options.dataDirectory, FILE, record);
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    log.log('warn', 'cannot record the --initial-* flags, so the next start needs them again', { cause: error.message });
  }
}
