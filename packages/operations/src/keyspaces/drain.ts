// Moves all replicas of shards away from a member. The cluster does the moves, so this may be interrupted and called again.
import type { Client, ReplicaMove, ShardDescription } from '@reknit/client';
import { memberNamed } from '../cluster/store/reconfigure.js';
import { formatBytes, plural } from '../common/format.js';
import { invalidError, OperationError } from '../common/operation-error.js';
import type { OnStep } from '../common/progress.js';
import { sleep, uptimeMs } from '../common/sleep.js';
import { allShards, refuseToAwaitLost } from './all-shards.js';
import { type KeyspaceAccess, withKeyspaces } from './keyspaces.js';

export interface DrainOptions extends KeyspaceAccess {
  readonly dryRun?: boolean;
  readonly cancel?: boolean;
  /** If false, it returns as soon as the drain has begun. */
  readonly wait?: boolean;
  /** How long to follow the moves, in milliseconds. */
  readonly timeout?: number;
  readonly onStep: OnStep;
}

interface SizedMove extends ReplicaMove {
  readonly bytes: number | undefined;
}

export interface Drained {
  readonly member: string;
  readonly outcome: 'planned' | 'under-way' | 'drained' | 'cancelled';
  readonly moves: readonly SizedMove[];
}

const TIMEOUT_MS = 3_600_000;
const LOOK_EVERY_MS = 250;

export async function drainMember(given: string, options: DrainOptions): Promise<Drained> {
  const { dryRun, cancel, onStep } = options;
  if (dryRun === true && cancel === true)
    throw invalidError('--dry-run cannot be combined with --cancel', 'leave one of them out');
  return await withKeyspaces(options, async (client): Promise<Drained> => {
    const { id, name } = memberNamed(await client.configuration.show(), given);
    const member = name || id;
    if (cancel === true && !(await client.keyspaces.overview()).draining.includes(member))
      throw invalidError(`${member} is not drained, so there is nothing to cancel`, 'see  reknit keyspace list');
    const planned = await client.keyspaces.drain(id, { dryRun, cancel });
    if (cancel === true) return { member, outcome: 'cancelled', moves: [] };
    const shards = await allShards(client);
    const moves = planned.map((move) => ({ ...move, bytes: shards.get(`${move.keyspace}/${move.shard}`)?.bytes }));
    if (dryRun === true) return { member, outcome: 'planned', moves };
    if (moves.length > 0) onStep('begun', `moving ${describeMoves(moves)} away from ${member}`);
    if (options.wait === false) return { member, outcome: 'under-way', moves };
    await follow(client, member, options);
    return { member, outcome: 'drained', moves };
  });
}

export const describeMoves = (moves: readonly SizedMove[]): string =>
  `${plural(moves.length, 'replica')} (${formatBytes(moves.reduce((sum, { bytes = 0 }) => sum + bytes, 0))})`;

/** Says how far the copy of a moving shard is. */
export function describeProgress({ move, bytes = 0 }: ShardDescription): string {
  if (move?.unreachable === true) return 'cannot be reached';
  return move?.copiedBytes === undefined ? 'waiting' : `${formatBytes(move.copiedBytes)} of ${formatBytes(bytes)}`;
}

/** Says what is left of a drain. A shard may be busy with the move of another member's replica, which is no progress of this one. */
export function describeDrain(member: string, left: readonly (readonly [string, ShardDescription])[]): string {
  const own = left.filter(([, { move }]) => move?.from === member && (move.copiedBytes ?? move.unreachable) !== undefined);
  const all = left.reduce((sum, [, { bytes = 0 }]) => sum + bytes, 0);
  const copied = own.reduce((sum, [, { move }]) => sum + (move?.copiedBytes ?? 0), 0);
  const moves = own.map(([name, shard]) => `${name} to ${shard.move?.to}: ${describeProgress(shard)}`);
  return [`${plural(left.length, 'replica')} (${formatBytes(all - copied)}) left on ${member}`, ...moves].join(', ');
}

async function follow(client: Client, member: string, { timeout = TIMEOUT_MS, onStep }: DrainOptions): Promise<void> {
  const deadline = uptimeMs() + timeout;
  for (let before: readonly string[] = []; ; await sleep(LOOK_EVERY_MS)) {
    const { draining, held } = await client.keyspaces.overview();
    const shards = await allShards(client);
    const left = [...shards]
      .filter(([, { members, move }]) => members.includes(member) || move?.to === member)
      .map(([name]) => name);
    for (const name of before.filter((each) => !left.includes(each) && shards.has(each)))
      onStep('done', `${name} is on ${shards.get(name)!.members.join(', ')}`);
    if (left.length === 0) return;
    if (!draining.includes(member))
      throw new OperationError(`the drain of ${member} was cancelled, or the member was removed`, 'see  reknit member list');
    refuseToAwaitLost(shards, left, 'move');
    const progress = describeDrain(
      member,
      left.map((name) => [name, shards.get(name)!]),
    );
    const state = held ? `${progress}, rebalancing is held back` : progress;
    if (uptimeMs() >= deadline)
      throw new OperationError(
        `not done yet: ${state}`,
        `it continues in the background; end it with  reknit member drain ${member} --cancel`,
      );
    onStep('waiting', state);
    before = left;
  }
}
