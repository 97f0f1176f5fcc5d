// Restores one keyspace into a running cluster. All its shards are read out of the backup before anything changes. One change of the
// shard table then creates the keyspace, in place of an existing one, and each shard refuses clients until it is filled.
import { findKeyspaces, findKeyspacesNamed, type StoredKeyspace } from '@reknit/backup';
import { FLOOR_LEVEL } from '@reknit/base';
import { type Client, EtcdError, type KeyspaceDescription } from '@reknit/client';
import { SHARD_HASH_VERSION } from '@reknit/hashring';
import { dateTime, plural } from '../common/format.js';
import { invalidError, OperationError } from '../common/operation-error.js';
import { withKeyspaces } from '../keyspaces/keyspaces.js';
import { withBackupErrors } from './backup-place.js';
import {
  openShardSource,
  type PreparedShard,
  prepareShard,
  type ShardSource,
  type ShardSourceOptions,
} from './shard-from-backup.js';
import { keyspacesOfOthers } from './stored-keyspaces.js';

export interface RestoreKeyspaceOptions extends ShardSourceOptions {
  /** The name in the cluster. The default is that in the backup. */
  readonly as?: string;
  /** The default is the stored number. */
  readonly replicas?: number;
  /** An existing keyspace is replaced only if this repeats its name. */
  readonly confirm?: string;
  readonly dryRun?: boolean;
}

export interface RestoredKeyspace {
  readonly name: string;
  /** Its name in the backup. */
  readonly source: string;
  readonly place: string;
  readonly dryRun: boolean;
  /** A keyspace of this name existed. */
  readonly replaces: boolean;
  readonly replicas: number;
  readonly keys: number;
  /** That of the latest change in any shard. */
  readonly time: number;
  readonly shards: readonly { readonly index: number; readonly keys: number; readonly revision: number; readonly time: number }[];
  readonly warnings: readonly string[];
}

/** Rejects with an OperationError. */
export async function restoreKeyspace(source: string, options: RestoreKeyspaceOptions): Promise<RestoredKeyspace> {
  const { as: name = source, confirm, dryRun = false } = options;
  if ([source, name].some((each) => each === 'default' || each === '_system'))
    throw invalidError('default and _system are restored only with the whole cluster', 'see  reknit restore --help');
  if (confirm !== undefined && confirm !== name)
    throw invalidError(`--confirm names ${confirm}, not ${name}`, 'nothing was changed; name the keyspace that is replaced');
  const existing = await withKeyspaces(options, (client) => inspectTarget(client, name));
  const prepared: PreparedShard[] = [];
  try {
    const { stored, warnings } = await withBackupErrors(async () => {
      const backup = await openShardSource(options);
      const chosen = await chooseStored(backup, source, existing);
      for (const shard of chosen.stored.shards) prepared.push(await prepareShard(backup, shard));
      const hints = options.branch === undefined ? await describeOtherHistories(backup, source) : [];
      return { ...chosen, warnings: [...chosen.warnings, ...hints] };
    });
    const plan: RestoredKeyspace = {
      ...{ name, source, place: prepared[0]!.place, dryRun, replaces: existing !== undefined },
      replicas: options.replicas ?? stored.keyspace.replicas,
      keys: countKeys(prepared),
      time: Math.max(...prepared.map(({ time }) => time)),
      shards: prepared.map(({ keys, revision, time }, index) => ({ index, keys, revision, time })),
      warnings: [...warnings, ...prepared.flatMap((shard) => shard.warnings)],
    };
    if (dryRun) return plan;
    if (existing !== undefined && confirm === undefined) throw needsConfirmation(existing, plan);
    await withKeyspaces(options, (client) => load(client, { plan, prepared, existing }, options.onProgress));
    return plan;
  } finally {
    for (const shard of prepared) await shard[Symbol.asyncDispose]();
  }
}

const countKeys = (shards: readonly { readonly keys?: number }[]): number => shards.reduce((sum, { keys = 0 }) => sum + keys, 0);

/** The level is checked, because an older member would create the keyspace empty and open. */
async function inspectTarget({ keyspaces, configuration }: Client, name: string): Promise<KeyspaceDescription | undefined> {
  const exists = (await keyspaces.list()).some((each) => each.name === name);
  const { level = 0 } = await configuration.show();
  if (level >= FLOOR_LEVEL) return exists ? await keyspaces.describe(name) : undefined;
  throw new OperationError(
    `restoring one keyspace needs cluster level ${FLOOR_LEVEL}, and this cluster uses ${level}`,
    'upgrade it first; see docs/upgrading.md',
  );
}

/** An interrupted restore leaves a keyspace that the backup lists and lacks. It is passed over, unless that would destroy a whole one. */
async function chooseStored(
  backup: ShardSource,
  name: string,
  existing: KeyspaceDescription | undefined,
): Promise<{ readonly stored: StoredKeyspace; readonly warnings: readonly string[] }> {
  const all = await findKeyspacesNamed(backup, name);
  const mayPassOver = existing === undefined || existing.filling === true;
  const stored = all.find(({ isWhole }) => isWhole && mayPassOver) ?? all[0];
  if (stored === undefined) {
    const names = (await findKeyspaces(backup)).keyspaces.map((each) => each.name).join(', ') || 'none but default';
    throw invalidError(
      `the backup has no keyspace ${name}`,
      `it has ${names} at that moment; choose another with --to or --branch`,
    );
  }
  if (stored.keyspace.hash !== SHARD_HASH_VERSION)
    throw new OperationError(`a later version of Reknit has sharded ${name}`, 'upgrade this host');
  const passedOver = `A later keyspace named ${name} is incomplete in the backup, so the one before it is restored.`;
  return { stored, warnings: stored === all[0] ? [] : [passedOver] };
}

/** A cluster that began empty and succeeded a backup stores an empty keyspace, while the wanted data lie in the earlier branch. */
async function describeOtherHistories({ storage, branch }: ShardSource, name: string): Promise<readonly string[]> {
  return [...(await keyspacesOfOthers(storage, branch))]
    .filter(([, names]) => names.includes(name))
    .map(([other]) => `Another history in this backup also has ${name}. To restore that one, add  --branch ${other}`);
}

function needsConfirmation({ name, shards }: KeyspaceDescription, { keys, time, warnings }: RestoredKeyspace): OperationError {
  const atLeast = shards.some((shard) => shard.keys === undefined) ? 'at least ' : '';
  return invalidError(
    `${name} exists with ${atLeast}${plural(countKeys(shards), 'key')}, and would be replaced by ${plural(keys, 'key')} of ${dateTime(time)}`,
    [`to continue, add  --confirm ${name} ; to keep both, add  --as NAME`, ...warnings].join('\n  warning: '),
  );
}

interface Loading {
  readonly plan: RestoredKeyspace;
  readonly prepared: readonly PreparedShard[];
  readonly existing: KeyspaceDescription | undefined;
}

async function load(
  { keyspaces }: Client,
  { plan, prepared, existing }: Loading,
  onProgress: (text: string) => void,
): Promise<void> {
  const { name, replicas } = plan;
  const issued = [
    ...prepared.map((shard) => shard.highestRevision),
    ...(existing?.shards ?? []).map(({ revision = 0 }) => revision),
  ];
  onProgress(`creating ${name}`);
  const layout = { shards: prepared.length, replicas, above: Math.max(...issued) };
  const created = await keyspaces.create(name, { ...layout, filling: true, replaces: existing?.id });
  try {
    const { id, shards } = await keyspaces.describe(name);
    if (id !== created.id)
      throw new OperationError(`somebody else has replaced ${name} meanwhile`, `see  reknit keyspace describe ${name}`);
    for (const [index, { content, keys }] of prepared.entries())
      await keyspaces.fill(shards[index]!.id, content, {
        onProgress: (done) => onProgress(`shard ${name}/${index}: ${done} of ${plural(keys, 'key')} loaded`),
      });
  } catch (cause) {
    if (!(cause instanceof EtcdError)) throw cause;
    throw new OperationError(
      `${name} is only partly restored, and its other shards refuse clients: ${cause.message}`,
      `see  reknit status , and then repeat this command with  --confirm ${name}`,
    );
  }
}
