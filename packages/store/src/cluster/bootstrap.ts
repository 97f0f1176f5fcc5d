// Remembers the `--initial-*` flags in the data directory, so that a restart needs none of them, as in etcd. The ids of the members and
// of the cluster derive from these flags, and so does the default secret. Later changes of members are in configuration.json.
import { type Disk, DiskError, type Runtime } from '@reknit/runtime';
import type { MemberOptions } from '../options.js';
import { isRestored, RESTORED, type RestoredRecord } from '../restore/restored-record.js';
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
  let found: RestoredRecord['bootstrap'];
  try {
    found = readBootstrap(disk, path);
  } catch (error) {
    if (!(error instanceof StartError || error instanceof DiskError)) throw error;
    log.log('warn', 'cannot read how this member was bootstrapped, so the --initial-* flags are used', { cause: error.message });
  }
  if (found === undefined) return undefined;
  if (found.name === name) return { initialCluster: found.initialCluster, token: found.token };
  throw new StartError(
    'data-directory-foreign',
    `the data directory ${path} belongs to member ${found.name}, not to ${name}`,
    `start it with --name ${found.name}, or give each member its own --data-dir`,
  );
}

/** Before the genesis, only a restore can have fixed the flags. */
function readBootstrap(disk: Disk, path: string): RestoredRecord['bootstrap'] {
  if (!disk.exists(`${path}/${FILE}`) || readOwn(disk, path, 'genesis.json', (value) => value as Genesis) === undefined) {
    return isRestored(disk, path) ? readOwn(disk, path, RESTORED, (value) => (value as RestoredRecord).bootstrap) : undefined;
  }
  const identity = readOwn(disk, path, 'identity.json', (value) => value as Identity);
  const record = readOwn(disk, path, FILE, (value) => value as BootstrapRecord);
  return identity !== undefined && record?.incarnation === identity.incarnation ? { ...record, name: identity.name } : undefined;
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
