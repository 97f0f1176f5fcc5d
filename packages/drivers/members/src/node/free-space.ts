// The repairs for a lack of space, for `default` and the shards alike. A compaction costs clients their history, so a full quota
// concerns only its own keyspace, and only a full disk concerns all.
import type { Millis } from '@reknit/base';
import type { Client, ShardDescription } from '@reknit/client';
import type { WithClient } from './clients.js';

const CALL: { readonly timeoutMs: Millis } = { timeoutMs: 5000 };
/** The shards of a keyspace fill at about the same pace. One that has this share of a full one's size is about to follow. */
const NEARLY_AS_FULL = 0.75;

export interface SpaceRepair {
  readonly withClient: WithClient;
  /** The names of the sharded keyspaces. */
  readonly keyspaces: readonly string[];
}

type ShardFilter = (shard: ShardDescription, at: number, all: readonly ShardDescription[]) => boolean;

const isFull = ({ alarms = [] }: ShardDescription): boolean => alarms.includes('NOSPACE');
const takesCompaction = (shard: ShardDescription): boolean =>
  shard.error === undefined || (isFull(shard) && !shard.alarms?.includes('CORRUPT'));
const isNearlyFull: ShardFilter = (shard, _at, all) =>
  takesCompaction(shard) && all.some((full) => isFull(full) && (shard.bytes ?? 0) >= (full.bytes ?? 0) * NEARLY_AS_FULL);

/** Returns what was done, for people. As after any compaction, reads of older revisions then fail. */
export async function compactForSpace(repair: SpaceRepair, lack: 'disk' | 'quota'): Promise<string> {
  const { withClient, keyspaces } = repair;
  const hasAlarm = async ({ maintenance }: Client): Promise<boolean> =>
    (await maintenance.status(undefined, CALL)).errors.some((error) => error.includes('NOSPACE'));
  const concernsDefault = lack === 'disk' || keyspaces.length === 0 || (await withClient('default', hasAlarm));
  const compact = (group: string): Promise<number> => withClient(group, (client) => compactHistory(client, lack));
  const done = concernsDefault ? [`the history before revision ${await compact('default')} is compacted`] : [];
  const shards = await shardsWhere(repair, lack === 'disk' ? takesCompaction : isNearlyFull);
  await Promise.all(shards.map(compact));
  if (shards.length > 0) done.push(`the history of ${shards.join(', ')} is compacted`);
  return done.join('; ') || 'no quota is exceeded any more';
}

export async function disarmNoSpace(repair: SpaceRepair): Promise<void> {
  const disarm = (group: string): Promise<void> => repair.withClient(group, ({ maintenance }) => maintenance.disarmNoSpace(CALL));
  await disarm('default');
  await Promise.all((await shardsWhere(repair, isFull)).map(disarm));
}

async function shardsWhere({ withClient, keyspaces }: SpaceRepair, filter: ShardFilter): Promise<readonly string[]> {
  const described = await withClient('default', (client) =>
    Promise.all(keyspaces.map((name) => client.keyspaces.describe(name, CALL))),
  );
  return described.flatMap(({ name, shards }) => shards.filter(filter).map(({ index }) => `${name}/${index}`));
}

/** Compacts one group up to its newest revision, and returns that. */
export async function compactHistory({ kv }: Client, lack: 'disk' | 'quota'): Promise<number> {
  const { header } = await kv.range({ key: 'reknit/canary' }, CALL);
  const revision = header?.revision ?? 0;
  const compact = (): Promise<unknown> => kv.compact(revision, CALL);
  try {
    // The quota counts the old versions until they are removed. If that takes too long, the next call finds the compaction made.
    await (lack === 'quota' ? kv.compact(revision, { ...CALL, physical: true }).catch(compact) : compact());
  } catch (error) {
    if (!String(error).includes('required revision has been compacted')) throw error;
  }
  return revision;
}
