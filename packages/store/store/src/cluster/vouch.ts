// The evidence on which a member's data are given up, whether the member itself, `--join` or an agent asks for that. The old directory may
// only be unmounted, and a removal bars it for ever. So a majority of each of its groups must have confirmed a read just now.
import type { NodeId } from '@reknit/consensus';
import type { ApiMember } from '../api/context.js';
import { survey } from '../api/keyspaces/survey.js';
import type { Configuration } from '../configuration/record.js';
import { KEYSPACES } from '../options.js';
import { allReplicas, type PlacedShard, shardsOf } from '../shards/table.js';
import { isLost, tableOf } from '../shards/table-changes.js';

export interface GivenUp {
  readonly name: string;
  /** It is undefined if the member was removed already. */
  readonly member: NodeId | undefined;
  /** The shards in its directory, which the table may no longer list for it. */
  readonly shards: readonly number[] | 'unknown';
}

/** `shards` has the ids of all shards that have a sound majority without that member. */
export type Vouching = { readonly shards: readonly number[] } | { readonly why: string };

/** @param done called once */
export function vouch(asked: ApiMember, givenUp: GivenUp, done: (vouching: Vouching) => void): void {
  const readCore = (at: number): void => {
    const name = KEYSPACES[at]?.name;
    if (name === undefined)
      return readShards(asked, (serving) => done(judge(asked, asked.reconfiguration.applied!, givenUp, serving)));
    const failed = (): void => done({ why: `no majority of keyspace ${name} answers` });
    const group = asked.group(name);
    if (group === undefined) failed();
    else group.read({ ready: () => readCore(at + 1), failed });
  };
  readCore(0);
}

function readShards(asked: ApiMember, done: (serving: ReadonlySet<number>) => void): void {
  const { keyspaces } = tableOf(asked.reconfiguration.applied);
  const serving = new Set<number>();
  let left = keyspaces.length;
  if (left === 0) return done(serving);
  for (const keyspace of keyspaces)
    survey(asked, keyspace, (shards) => {
      // A shard that is being filled has acknowledged nothing to a client.
      for (const { id, state, survivors } of shards)
        if (state === 'filling' || survivors.some(({ serves }) => serves)) serving.add(id);
      if (--left === 0) done(serving);
    });
}

function judge(asked: ApiMember, now: Configuration, { name, member, shards }: GivenUp, serving: ReadonlySet<number>): Vouching {
  const stays = (id: NodeId): boolean => id !== member && asked.shards.answers(id);
  const isSafe = ({ shard }: PlacedShard): boolean => serving.has(shard.id) && !isLost(shard, stays);
  const isHeld = ({ shard }: PlacedShard): boolean =>
    shards === 'unknown' || shards.includes(shard.id) || allReplicas(shard).some((replica) => replica.member === member);
  const all = [...shardsOf(tableOf(now))];
  const needed = all.find((placed) => isHeld(placed) && !isSafe(placed));
  if (needed === undefined) return { shards: all.filter(isSafe).map(({ shard }) => shard.id) };
  const cure = `bring back its members, or run  reknit keyspace recover ${needed.keyspace.name}`;
  return { why: `shard ${needed.name} has no majority without the old data of ${name}: ${cure}` };
}
