// Pure functions that compute the next shard table for an operator's request, or refuse it with the cause and the cure.
import { FEATURES, unreachable } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import { type Failure, Status } from '@reknit/grpc';
import { HashRingError, placeEvenly, type Replicas, SHARD_HASH_VERSION } from '@reknit/hashring';
import { levelOf, speaks } from '../cluster/level.js';
import type { Configuration } from '../configuration/record.js';
import { KEYSPACES } from '../options.js';
import { countDomains, type ReportOf, ringOf, wantedRepairs, withPlacements } from './placement.js';
import {
  allReplicas,
  EMPTY_TABLE,
  type KeyspaceRecord,
  keyspaceNamed,
  membersOf,
  type PlacedShard,
  REPLICAS_PER_MEMBER_MAX,
  type ReplicaRecord,
  replicasAfter,
  roomIn,
  type ShardRecord,
  type ShardTable,
  shardsOf,
} from './table.js';

export type TableChange =
  | { readonly kind: 'create'; readonly name: string; readonly shards: number; readonly replicas: number }
  | { readonly kind: 'delete'; readonly name: string }
  | { readonly kind: 'drain' | 'undrain'; readonly member: NodeId }
  | { readonly kind: 'hold'; readonly held: boolean };

type Reaches = (member: NodeId) => boolean;

/** The members, as seen by the one that is asked. */
export interface MembersView {
  readonly reaches: Reaches;
  /** Without it, the members keep their recorded placements, and all have room. */
  readonly reportOf?: ReportOf | undefined;
}

export const tableOf = (configuration: Configuration | undefined): ShardTable => configuration?.shards ?? EMPTY_TABLE;

/** A request is asked again within seconds; nobody makes so many changes meanwhile. */
const REQUESTS_KEPT = 16;

/** Returns the same table if the request was made before, or changes nothing. */
export function changeTable(now: Configuration, request: string, change: TableChange, view: MembersView): ShardTable | Failure {
  const table = tableOf(now);
  if (table.requests.includes(request)) return table;
  const next = changed(now, table, change, view);
  if (next === table || 'code' in next) return next;
  return { ...next, requests: [...table.requests.slice(1 - REQUESTS_KEPT), request] };
}

function changed(now: Configuration, table: ShardTable, change: TableChange, view: MembersView): ShardTable | Failure {
  if ((change.kind === 'create' || change.kind === 'drain') && !speaks(now, 'keyspaces')) return levelTooLow(now);
  switch (change.kind) {
    case 'create':
      return create(now, withReported(now, table, view), change, view);
    case 'delete':
      return remove(table, change.name);
    case 'drain':
      return table.draining.includes(change.member) ? table : drain(now, withReported(now, table, view), change.member, view);
    case 'undrain':
      if (!table.draining.includes(change.member)) return table;
      return { ...table, draining: table.draining.filter((member) => member !== change.member) };
    case 'hold':
      // Agents ask for this in any cluster. One that has never had a keyspace must not get a table.
      return table === EMPTY_TABLE || table.held === change.held ? table : { ...table, held: change.held };
    default:
      return unreachable(change);
  }
}

/** Returns the voters that may hold replicas. A voter that is about to be removed gets none. */
export function eligibleMembers({ members, plan }: Configuration, { draining }: ShardTable): readonly NodeId[] {
  const voters = members.filter(({ role }) => role === 'voter').map(({ id }) => id);
  return voters.filter((id) => !draining.includes(id) && (plan === undefined || plan.voters.includes(id)));
}

const withReported = ({ members }: Configuration, table: ShardTable, { reportOf }: MembersView): ShardTable =>
  withPlacements(
    table,
    members.map(({ id }) => id),
    (member) => reportOf?.(member),
  );

const isFull = ({ reportOf }: MembersView, member: NodeId): boolean => reportOf?.(member)?.hasRoom === false;

type Create = TableChange & { kind: 'create' };

function create(now: Configuration, table: ShardTable, change: Create, view: MembersView): ShardTable | Failure {
  const { name, replicas } = change;
  const eligible = eligibleMembers(now, table);
  const members = eligible.filter((member) => !isFull(view, member));
  const failure = nameFailure(now, table, name) ?? spreadFailure(table, eligible, replicas);
  if (failure !== undefined) return failure;
  if (countDomains(table, members) < replicas) return diskFull(now, `${replicas} replicas cannot be placed`, eligible, view);
  const placed = place(table, members, change);
  if ('code' in placed) return placed;
  const id = table.nextId;
  const shards = [...placed.values()].map((holders, index): ShardRecord => {
    // The ring returns the ids that it was given.
    const ids = holders as readonly NodeId[];
    const shardId = id + 1 + index;
    const first = ids.map((member) => ({ member, id: shardId }));
    return { id: shardId, epoch: 1, protocol: now.protocol, founders: [...ids].sort(), replicas: first };
  });
  const keyspace = { name, id, hash: SHARD_HASH_VERSION, replicas, firstProtocol: now.protocol, balancedOver: members, shards };
  return { ...table, nextId: id + 1 + shards.length, keyspaces: [...table.keyspaces, keyspace] };
}

function nameFailure(now: Configuration, table: ShardTable, name: string): Failure | undefined {
  const same = [...KEYSPACES, ...table.keyspaces].find((each) => each.name.toLowerCase() === name.toLowerCase());
  if (same !== undefined) {
    const cause = same.name === name ? 'exists already' : `differs only in case from ${same.name}`;
    return { code: Status.alreadyExists, message: `reknit: keyspace ${name} ${cause}; choose another name` };
  }
  const holders = table.deleted.filter((each) => each.name === name).flatMap((each) => each.holders);
  const waited = holders.filter((holder) => now.members.some(({ id }) => id === holder));
  return waited.length === 0 ? undefined : stillDeleting(name, namesOf(now, waited));
}

function spreadFailure(table: ShardTable, members: readonly NodeId[], replicas: number): Failure | undefined {
  if (members.length < replicas)
    return precondition(
      `${replicas} replicas need as many voting members, and ${members.length} can take one; add members, or ask for fewer replicas`,
    );
  const domains = countDomains(table, members);
  if (domains >= replicas) return undefined;
  return precondition(
    `${replicas} replicas need as many failure domains, and the members are in ${domains}; add a member with another --failure-domain, or ask for fewer replicas`,
  );
}

function diskFull(now: Configuration, what: string, members: readonly NodeId[], view: MembersView): Failure {
  const full = namesOf(
    now,
    members.filter((member) => isFull(view, member)),
  );
  return {
    code: Status.resourceExhausted,
    message: `reknit: ${what}, because the disk of ${full} is nearly full; free space there, or add a member`,
  };
}

function place(table: ShardTable, members: readonly NodeId[], { name, shards, replicas }: Create): Replicas | Failure {
  const names = Array.from({ length: shards }, (_, index) => `${name}/${index}`);
  try {
    return placeEvenly(ringOf(table, members), names, { replicas, room: roomIn(table) });
  } catch (error) {
    if (!(error instanceof HashRingError)) throw error;
    const cause = `the members have no room for ${shards} shards of ${replicas} replicas, because each holds at most ${REPLICAS_PER_MEMBER_MAX} replicas`;
    return { code: Status.resourceExhausted, message: `reknit: ${cause}; add members, or ask for fewer shards` };
  }
}

function remove(table: ShardTable, name: string): ShardTable | Failure {
  const keyspace = keyspaceNamed(table, name);
  if (keyspace === undefined) return noKeyspace(table, name);
  const holders = [...new Set(keyspace.shards.flatMap((shard) => membersOf(allReplicas(shard))))];
  const keyspaces = table.keyspaces.filter((each) => each !== keyspace);
  return { ...table, keyspaces, deleted: [...table.deleted, { name, id: keyspace.id, holders }] };
}

function drain(now: Configuration, table: ShardTable, member: NodeId, view: MembersView): ShardTable | Failure {
  const next = { ...table, draining: [...table.draining, member] };
  const [name, left] = [namesOf(now, [member]), eligibleMembers(now, next)];
  const tight = table.keyspaces.find(({ replicas }) => replicas > left.length);
  if (tight !== undefined)
    return precondition(
      `keyspace ${tight.name} needs ${tight.replicas} members, and without ${name} there are ${left.length}; add a member first`,
    );
  const domains = countDomains(table, left);
  const narrow = table.keyspaces.find(({ replicas }) => replicas > domains);
  if (narrow !== undefined)
    return precondition(
      `keyspace ${narrow.name} needs ${narrow.replicas} failure domains, and without ${name} there are ${domains}; add a member in another one first`,
    );
  const held = [...shardsOf(table)].filter(({ shard }) => membersOf(replicasAfter(shard)).includes(member));
  const stuck = held.find(({ shard }) => !hasMajority(shard.replicas, view.reaches));
  if (stuck !== undefined)
    return precondition(`shard ${stuck.name} has no majority, so it cannot move; bring back its members first`);
  const unmovable = (accepts: (id: NodeId) => boolean): PlacedShard | undefined => {
    const moves = wantedRepairs(next, { usable: left, accepts }).filter(({ from }) => from === member);
    // A cancelled move leaves the shard as it was, so its target holds nothing that must move.
    const stays = held.filter(({ shard }) => shard.move?.cancelled !== true || shard.move.to?.member !== member);
    return stays.find(({ keyspace, index }) => !moves.some((move) => move.keyspace === keyspace && move.index === index));
  };
  const crowded = unmovable(() => true);
  if (crowded !== undefined)
    return precondition(
      `no member that may take shard ${crowded.name} from ${name} has room, because each holds at most ${REPLICAS_PER_MEMBER_MAX} replicas; add a member first`,
    );
  const blocked = unmovable((id) => !isFull(view, id));
  return blocked === undefined ? next : diskFull(now, `shard ${blocked.name} cannot move from ${name}`, left, view);
}

/** Refuses the removal of a member if a shard would be left without a majority, before or after its move. */
export function removalFailure(now: Configuration, member: NodeId, reaches: Reaches): Failure | undefined {
  const stays = (id: NodeId): boolean => id !== member && reaches(id);
  for (const { name, shard } of shardsOf(tableOf(now))) {
    const sets = [shard.replicas, replicasAfter(shard)].filter((replicas) => membersOf(replicas).includes(member));
    if (sets.every((replicas) => hasMajority(replicas, stays))) continue;
    return precondition(
      `without ${namesOf(now, [member])}, shard ${name} would have no majority; bring back its other members, move the replicas away with  reknit member drain , or delete the keyspace`,
    );
  }
  return undefined;
}

export const hasMajority = (replicas: readonly ReplicaRecord[], reaches: Reaches): boolean =>
  replicas.filter(({ member, damaged }) => damaged !== true && reaches(member)).length > replicas.length / 2;

/** An unsafe recovery gives up all other members, and with them the majority of every shard. */
export function whyNoUnsafeRecovery(configuration: Configuration | undefined): string | undefined {
  const { keyspaces } = tableOf(configuration);
  if (keyspaces.length === 0) return undefined;
  return `an unsafe recovery does not cover sharded keyspaces, and would lose ${listOf(keyspaces)}`;
}

export const UNSAFE_RECOVERY_CURE: string =
  'bring back a majority of the members, or make a new cluster from the backup with  reknit restore -f FILE';

export const listOf = (keyspaces: readonly Pick<KeyspaceRecord, 'name'>[]): string =>
  keyspaces.map(({ name }) => name).join(', ');

const namesOf = ({ members }: Configuration, ids: readonly NodeId[]): string =>
  ids.map((id) => members.find((member) => member.id === id)?.name || id).join(', ');

export const noKeyspace = (table: ShardTable, name: string): Failure => ({
  code: Status.notFound,
  message: `reknit: no keyspace ${name}; ${table.keyspaces.length === 0 ? 'create it first' : `there are ${listOf(table.keyspaces)}`}`,
});

const stillDeleting = (name: string, holders: string): Failure => ({
  code: Status.failedPrecondition,
  message: `reknit: the deleted keyspace ${name} may still be open on ${holders}; start or remove those members, or choose another name`,
});

const levelTooLow = (now: Configuration): Failure =>
  precondition(
    `keyspaces need cluster level ${FEATURES.keyspaces}, and this cluster uses ${levelOf(now)}; run this version on every member and agent, then  reknit upgrade finish`,
  );

const precondition = (text: string): Failure => ({ code: Status.failedPrecondition, message: `reknit: ${text}` });
