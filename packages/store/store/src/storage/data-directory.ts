// The files that say whose data this is. `identity.json` is written once, before anything else, and names the cluster, the
// member and the directory's random incarnation; `genesis.json` holds the branch that all initial voters agreed on.
// Both are replaced atomically: a crash leaves the old or the new one whole. `removed.json` is the tombstone of a member that
// was removed from its cluster: it has answered for others' votes once, so the directory is never used again.
import { MalformedBytesError, toHex } from '@reknit/base';
import type { ProtocolName } from '@reknit/consensus';
import { AccessError } from '@reknit/mvcc';
import { type Disk, DiskError, type Runtime } from '@reknit/runtime';
import { type Cluster, type ClusterMember, nodeIdOf } from '../cluster/identity.js';
import { type Configuration, configurationOf, storedConfiguration } from '../configuration/record.js';
import { FORK_NOTE, type Fork, type ForkNote } from '../forks/fork-note.js';
import { isRestored, RESTORED, type RestoredRecord } from '../restore/restored-record.js';
import { REPLACE_OR_RESTORE, StartError } from '../start-error.js';
import { addChecksum, durably, makeReserve, RESERVE, readJsonFile, replaceJsonFile } from './atomic-file.js';
import { ABANDONED, abandonedError, lostWriteError, QUARANTINED, removedError, TOMBSTONE } from './exclusions.js';

/** Older versions would refuse a directory with a higher format, so anything new comes with a cluster level instead. */
const DATA_FORMAT = 2;
const UNSAFE_RECOVERY = 'unsafe-recovery.json';
const JOINING = 'joining.json';

const preparedName = (keyspace: string): string => `prepared-${keyspace}.json`;

export interface Identity {
  readonly format: number;
  readonly clusterId: string;
  readonly memberId: string;
  readonly name: string;
  /** 32 hex digits, random: a directory that was emptied is another replica. */
  readonly incarnation: string;
}

export interface Genesis {
  /** 16 hex digits; every log record and peer message of the cluster carries it. */
  readonly branch: string;
  /** The incarnation of each initial voter, by node id. */
  readonly voters: Readonly<Record<string, string>>;
  /** The protocol with which the cluster began. */
  readonly protocol: ProtocolName;
  /** All voters are known to have made their genesis durable: replicas may take part. */
  readonly started: boolean;
  /** The revision to which a restored cluster jumped. */
  readonly jumpTo?: number | undefined;
}

/** The data that a member receives when it joins. */
export interface Joined extends Omit<Identity, 'format'> {
  readonly genesis: Genesis;
  readonly configuration: Configuration;
}

/** A shard that lacked the replica of a removed member when this one joined. */
export interface AwaitedShard {
  readonly id: number;
  /** It needs at least so many before this member is ready. */
  readonly copies: number;
}

interface Joining extends Pick<Identity, 'incarnation'> {
  readonly awaitedShards?: readonly AwaitedShard[];
}

/** The epoch that this member has confirmed in a pre-flight. */
export interface Prepared {
  readonly epoch: number;
  readonly plan: string;
  readonly protocol: ProtocolName;
}

/** An operator's order, which the next start carries out. */
export interface UnsafeRecovery {
  /** The new branch. */
  readonly branch: string;
  /** The ids of all other members, which are given up for good. */
  readonly abandoned: readonly string[];
  /** The fingerprint of the report on which the order was based. */
  readonly fingerprint: string;
}

/** Records why and when a member left its cluster. */
export interface Tombstone {
  readonly reason: string;
  /** The first configuration without it. */
  readonly epoch: number;
  /** The index at which that epoch began, or 0 if this member never learned it. */
  readonly index: number;
}

export class DataDirectory {
  readonly path: string;
  readonly identity: Identity;
  /** It is undefined unless a restore made this directory. */
  readonly restored: RestoredRecord | undefined;
  readonly #runtime: Pick<Runtime, 'disk' | 'fatal'>;
  #genesis: Genesis | undefined;
  #configuration: Configuration | undefined;
  #awaitedShards: readonly AwaitedShard[];

  private constructor(runtime: Pick<Runtime, 'disk' | 'fatal'>, path: string, identity: Identity) {
    const { disk } = runtime;
    this.#runtime = runtime;
    this.path = path;
    this.identity = identity;
    this.restored = readOwn(disk, path, RESTORED, (value) => value as RestoredRecord);
    this.#genesis = readOwn(disk, path, 'genesis.json', (value) => value as Genesis);
    this.#configuration = readOwn(disk, path, 'configuration.json', configurationOf);
    this.#awaitedShards = readOwn(disk, path, JOINING, (value) => (value as Joining).awaitedShards) ?? [];
  }

  /** Creates the directory when it is missing. Throws StartError; a directory that is not this member's is not touched. */
  static open(runtime: Runtime, path: string, cluster: Cluster, self: ClusterMember): DataDirectory {
    const { disk } = runtime;
    try {
      return DataDirectory.#open(runtime, path, cluster, self);
    } catch (error) {
      throw error instanceof DiskError ? unusable(disk, path, error) : error;
    }
  }

  static #open(runtime: Runtime, path: string, cluster: Cluster, self: ClusterMember): DataDirectory {
    const { disk } = runtime;
    disk.makeDirectory(path);
    if (!disk.lock(`${path}/lock`)) {
      throw new StartError(
        'data-directory-in-use',
        `the data directory ${path} is in use by another process`,
        'stop that process, or choose another --data-dir',
      );
    }
    const found = readOwn(disk, path, 'identity.json', (value) => value as Identity);
    if (found !== undefined) checkIdentity(found, path, cluster, self, hasChanged(disk, path));
    refuseExcluded(disk, path);
    makeReserve(disk, path);
    checkWritable(disk, path);
    const directory = new DataDirectory(runtime, path, found ?? createIdentity(runtime, path, cluster, self));
    for (const name of ['identity.json', 'genesis.json', 'configuration.json']) addChecksum(disk, path, name);
    return directory;
  }

  /** Opens something in this directory. A full or broken disk becomes a StartError, because the operator must repair it. */
  opening<T>(open: () => T): T {
    try {
      return open();
    } catch (error) {
      throw isRefusal(error) ? unusable(this.#runtime.disk, this.path, error) : error;
    }
  }

  get genesis(): Genesis | undefined {
    return this.#genesis;
  }

  /** Like every write of this class, it is durable when it returns. */
  writeGenesis(genesis: Genesis): void {
    this.#write('genesis.json', genesis);
    this.#genesis = genesis;
  }

  /** The last configuration written here, or undefined before the first change. */
  get configuration(): Configuration | undefined {
    return this.#configuration;
  }

  writeConfiguration(configuration: Configuration): void {
    this.#write('configuration.json', storedConfiguration(configuration));
    this.#configuration = configuration;
  }

  get awaitedShards(): readonly AwaitedShard[] {
    return this.#awaitedShards;
  }

  clearAwaitedShards(): void {
    this.#write(JOINING, { incarnation: this.identity.incarnation });
    this.#awaitedShards = [];
  }

  /** Returns the last pre-flight note written here, if any. */
  prepared(keyspace: string): Prepared | undefined {
    return readOwn(this.#runtime.disk, this.path, preparedName(keyspace), (value) => value as Prepared);
  }

  /** Notes that this member can take part in that epoch of a keyspace. */
  writePrepared(keyspace: string, { epoch, plan, protocol }: Prepared): void {
    this.#write(preparedName(keyspace), { epoch, plan, protocol });
  }

  /** After this no member starts in this directory again. */
  writeTombstone(tombstone: Tombstone): void {
    this.#write(TOMBSTONE, tombstone);
  }

  /** After this no member starts in this directory until a person deletes the note. @param branch the one that has gone on without it */
  noteAbandoned(branch: string): void {
    this.#write(ABANDONED, { branch });
  }

  /** After this no member starts in this directory until an operator has looked at its disk. */
  quarantine(why: { readonly reason: string }): void {
    this.#write(QUARANTINED, why);
  }

  /** The groups in which the majority has another history than this directory. */
  get forks(): readonly Fork[] {
    const note = readOwn(this.#runtime.disk, this.path, FORK_NOTE, (value) => value as ForkNote);
    return note !== undefined && note.branch === this.#genesis?.branch ? note.forks : [];
  }

  writeForks(forks: readonly Fork[]): void {
    this.#write(FORK_NOTE, { branch: this.#genesis?.branch, forks });
  }

  get unsafeRecovery(): UnsafeRecovery | undefined {
    return readOwn(this.#runtime.disk, this.path, UNSAFE_RECOVERY, (value) => value as UnsafeRecovery);
  }

  orderUnsafeRecovery(order: UnsafeRecovery): void {
    this.#write(UNSAFE_RECOVERY, order);
  }

  /** The order stays readable under another name. */
  unsafeRecoveryDone(): void {
    const { disk } = this.#runtime;
    const path = `${this.path}/${UNSAFE_RECOVERY}`;
    durably(this.#runtime, path, () => {
      disk.rename(path, `${path}.done`);
      disk.syncDirectory(this.path);
    });
  }

  /** Ends the process where the disk refuses it. */
  #write(name: string, value: unknown): void {
    durably(this.#runtime, `${this.path}/${name}`, () => replaceJsonFile(this.#runtime.disk, this.path, name, value));
  }
}

/** A running member ends at once if its disk refuses a file, so it is better not to start. Throws DiskError. */
function checkWritable(disk: Disk, path: string): void {
  const trial = `${path}/trial.tmp`;
  try {
    if (!disk.exists(trial)) disk.open(trial, 'create').close();
    disk.remove(trial);
  } catch (error) {
    // A full disk is acceptable, because the reserve covers the files that must be written.
    if (!(error instanceof DiskError && error.code === 'no-space')) throw error;
  }
}

/** Throws StartError if a note keeps members from starting in this directory. */
function refuseExcluded(disk: Disk, path: string): void {
  const read = <T>(name: string): T | undefined => readOwn(disk, path, name, (value) => value as T);
  const tombstone = read<Tombstone>(TOMBSTONE);
  if (tombstone !== undefined) throw removedError(path, tombstone.reason);
  const abandoned = read<{ readonly branch: string }>(ABANDONED);
  if (abandoned !== undefined) throw abandonedError(path, abandoned.branch);
  const quarantined = read<{ readonly reason: string }>(QUARANTINED);
  if (quarantined !== undefined) throw lostWriteError(path, quarantined.reason);
}

/** Tells whether the disk refused to open the log or the state. */
export const isRefusal = (error: unknown): error is Error => error instanceof DiskError || error instanceof AccessError;

/** Turns a disk's refusal into an error that tells the operator to free space or repair the disk. */
export function unusable(disk: Disk, path: string, error: Error): StartError {
  const full = (error instanceof DiskError && error.code === 'no-space') || /no space left/i.test(error.message);
  const room = full && disk.exists(path) ? ` (${disk.freeBytes(path)} bytes free)` : '';
  return new StartError(
    'data-directory-unusable',
    `cannot use the data directory ${path}: ${error.message}${room}`,
    full
      ? `free some space on its disk, 8 MiB to start and 256 MiB to take writes, or grow the volume; delete nothing in ${path}`
      : 'make it readable and writable for this user, check its disk, or choose another with --data-dir',
    { cause: error },
  );
}

/** Throws StartError for a directory that has something in it and is not Reknit's. */
export function refuseForeign(disk: Disk, path: string): void {
  // The root of a mounted volume has `lost+found`.
  const leftover = disk
    .list(path)
    .filter((name) => name !== 'lost+found')
    .find((name) => name !== 'lock' && !name.endsWith('.tmp') && !name.endsWith('.log') && !OWN_LEFTOVERS.has(name));
  if (leftover === undefined) return;
  if (disk.exists(`${path}/member`)) {
    throw new StartError(
      'data-directory-foreign',
      `the data directory ${path} holds etcd's data, which Reknit cannot open`,
      'keep it for etcd, and fill another --data-dir from its snapshot with  reknit restore ; see docs/from-etcd.md',
    );
  }
  throw new StartError(
    'data-directory-foreign',
    `the data directory ${path} holds ${leftover} but no identity.json, so it is not Reknit's`,
    `choose another, empty directory with --data-dir; if a member of Reknit ran in this one, ${REPLACE_OR_RESTORE}`,
  );
}

/** An interrupted start may leave these files behind. */
const OWN_LEFTOVERS: ReadonlySet<string> = new Set([
  'exit.json',
  RESERVE,
  JOINING,
  'genesis.json',
  'configuration.json',
  'bootstrap.json',
  // The host puts the certificates of --auto-tls here before the store is opened.
  'fixtures',
]);

function createIdentity(runtime: Runtime, path: string, cluster: Cluster, self: ClusterMember): Identity {
  if (!isRestored(runtime.disk, path)) refuseForeign(runtime.disk, path);
  const identity: Identity = {
    format: DATA_FORMAT,
    clusterId: cluster.id.toString(16),
    memberId: self.id.toString(16),
    name: self.name,
    incarnation: toHex(runtime.random.bytes(16)),
  };
  replaceJsonFile(runtime.disk, path, 'identity.json', identity);
  return identity;
}

/** Tells whether a member has ever started in this directory. */
export const hasBeenUsed = (disk: Disk, path: string): boolean =>
  disk.exists(`${path}/identity.json`) || disk.exists(`${path}/${TOMBSTONE}`);

/** Tells whether a member has only tried to found a cluster here, as after a start on a new disk. It has then stored no vote or entry. */
export const hasNeverBegun = (disk: Disk, path: string): boolean =>
  disk.exists(`${path}/identity.json`) &&
  ['genesis.json', 'configuration.json', 'keyspaces', TOMBSTONE, QUARANTINED].every((name) => !disk.exists(`${path}/${name}`));

/**
 * Returns the incarnation of a joining directory. It is drawn once and stored before any peer hears it, so a crash cannot lose
 * it.
 */
export function incarnationToJoin(runtime: Runtime, path: string): string {
  const { disk } = runtime;
  disk.makeDirectory(path);
  // Its empty log belongs to that incarnation.
  if (hasNeverBegun(disk, path)) return readOwn(disk, path, 'identity.json', (value) => (value as Identity).incarnation)!;
  refuseForeign(disk, path);
  const known = readOwn(disk, path, JOINING, (value) => (value as Joining).incarnation);
  if (known !== undefined) return known;
  const incarnation = toHex(runtime.random.bytes(16));
  replaceJsonFile(disk, path, JOINING, { incarnation });
  return incarnation;
}

/** The directory belongs to a member once the last of these files exists. */
export function writeJoined(disk: Disk, path: string, joined: Joined, awaitedShards: readonly AwaitedShard[]): void {
  const { genesis, configuration, ...identity } = joined;
  if (awaitedShards.length > 0) replaceJsonFile(disk, path, JOINING, { incarnation: identity.incarnation, awaitedShards });
  replaceJsonFile(disk, path, 'genesis.json', { ...genesis, started: true });
  replaceJsonFile(disk, path, 'configuration.json', storedConfiguration(configuration));
  replaceJsonFile(disk, path, 'identity.json', { format: DATA_FORMAT, ...identity });
}

/**
 * Tells whether the cluster was changed by a request. A raised level does not count, because the flags still describe the
 * members.
 */
function hasChanged(disk: Disk, path: string): boolean {
  const configuration = readOwn(disk, path, 'configuration.json', configurationOf);
  if (configuration === undefined) return false;
  const { members, requests, removed, epoch, plan } = configuration;
  const voters = readOwn(disk, path, 'genesis.json', (value) => value as Genesis)?.voters ?? {};
  const sameMembers = members.every(({ id }) => id in voters) && members.length === Object.keys(voters).length;
  return !sameMembers || plan !== undefined || requests.length > 0 || removed.length > 0 || epoch > 1;
}

/** @param changed true if the cluster has changed since its genesis, so that the flags no longer describe it */
function checkIdentity(found: Identity, path: string, cluster: Cluster, self: ClusterMember, changed: boolean): void {
  if (found.format !== DATA_FORMAT) {
    throw new StartError(
      'data-directory-foreign',
      `the data directory ${path} has format ${found.format}, this Reknit reads ${DATA_FORMAT}`,
      'use the Reknit version that wrote it',
    );
  }
  if (!changed && found.clusterId !== cluster.id.toString(16)) {
    throw new StartError(
      'data-directory-foreign',
      `the data directory ${path} belongs to cluster ${found.clusterId}, not to ${cluster.id.toString(16)} that the flags describe`,
      'give the --initial-cluster and --initial-cluster-token it was made with, or another --data-dir',
    );
  }
  const same = changed ? found.name === self.name : nodeIdOf(BigInt(`0x${found.memberId}`)) === self.nodeId;
  if (!same) {
    throw new StartError(
      'data-directory-foreign',
      `the data directory ${path} belongs to member ${found.name}, not to ${self.name}`,
      'give each member its own --data-dir',
    );
  }
}

/** Returns undefined if there is no such file. Throws StartError for a damaged one. */
export function readOwn<T>(disk: Disk, directory: string, name: string, read: (value: unknown) => T): T | undefined {
  try {
    const value = readJsonFile(disk, `${directory}/${name}`);
    return value === undefined ? undefined : read(value);
  } catch (error) {
    if (!(error instanceof SyntaxError || error instanceof MalformedBytesError)) throw error;
    const cause = `${directory}/${name} is damaged: ${error.message}`;
    throw new StartError('data-directory-damaged', cause, REPLACE_OR_RESTORE, { cause: error });
  }
}
