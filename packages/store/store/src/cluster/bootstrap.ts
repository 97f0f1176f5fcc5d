// Remembers the `--initial-*` flags in the data directory, so that a restart needs none of them, as in etcd. The ids of the members and
// of the cluster derive from these flags, and so does the default secret. Later changes of members are in configuration.json.
import { shellWord } from '@reknit/base';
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

/**
 * Explains the refusal of a directory whose cluster never began and has other founders now, which is what a corrected address looks
 * like. Returns undefined for any other directory. It only reads.
 */
export function changedFounders(
  disk: Disk,
  options: Bootstrap & Pick<MemberOptions, 'name' | 'dataDirectory'>,
): StartError | undefined {
  const { name, token, dataDirectory: path } = options;
  const record = readUnbegun(disk, path, name);
  if (record?.token !== token) return undefined;
  const [before, now] = [foundersMissingIn(options, record), foundersMissingIn(record, options)];
  if (before === '' && now === '') return undefined;
  const change = before === '' ? `${now} was added` : now === '' ? `${before} was removed` : `${before} became ${now}`;
  const aside = `${path}.unused-${record.incarnation.slice(0, 8)}`;
  return new StartError(
    'founders-differ',
    `the list of members has changed since the first start of ${name}: ${change}`,
    `the cluster has not begun, so set its unused directory aside with  mv ${shellWord(path)} ${shellWord(aside)}  and start ${name} again`,
  );
}

const foundersOf = ({ initialCluster }: Bootstrap): readonly string[] =>
  initialCluster.map(({ name, peerUrls }) => `${name}=${peerUrls.toSorted().join()}`);

const foundersMissingIn = (list: Bootstrap, from: Bootstrap): string =>
  foundersOf(from)
    .filter((founder) => !foundersOf(list).includes(founder))
    .join(', ');

function readUnbegun(disk: Disk, path: string, name: string): BootstrapRecord | undefined {
  try {
    if (!disk.exists(`${path}/${FILE}`) || isRestored(disk, path)) return undefined;
    if (['genesis.json', 'configuration.json'].some((file) => disk.exists(`${path}/${file}`))) return undefined;
    const identity = readOwn(disk, path, 'identity.json', (value) => value as Identity);
    const record = readOwn(disk, path, FILE, (value) => value as BootstrapRecord);
    return identity?.name === name && record?.incarnation === identity.incarnation ? record : undefined;
  } catch (error) {
    if (error instanceof StartError || error instanceof DiskError) return undefined;
    throw error;
  }
}
