// Pure functions that compute the next shard table for an operator's request, or refuse it with the cause and the cure.
import { unreachable } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import { type Failure, Status } from '@reknit/grpc';
import { HashRingError, placeEvenly, SHARD_HASH_VERSION } from '@reknit/hashring';
import type { Configuration } from '../configuration/record.js';
import { KEYSPACES } from '../options.js';
import { countDomains, type ReportOf, ringOf, wantedRepairs, withPlacements } from './placement.js';
import {
  continuedBy,
  formerNamesOf,
  type IssuedRevisions,
  newShard,
  nextRevision,
  type SurvivingReplica,
  withFormerName,
} from './succession.js';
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
  shardWithId,
  withShards,
} from './table.js';

interface Create {
  readonly kind: 'create';
  readonly name: string;
  readonly shards: number;
  readonly replicas: number;
  /** The shards refuse clients until they are filled. */
  readonly filling?: boolean;
  /** The id of the keyspace that has the name now. It is deleted only if the new one can be placed. */
  readonly replaces?: number | undefined;
  /** Without it, revisions begin at 1. */
  readonly issued?: IssuedRevisions;
  /** These members get no replica, even if they are linked. */
  readonly down?: readonly NodeId[];
}

/** Says how a lost shard goes on: from its surviving replica, empty, or with the data that it will be filled with. */
export interface Succession {
  readonly id: number;
  readonly from: SurvivingReplica | 'empty' | 'fill';
  /** A survey has found it lost, and no replica with data. */
  readonly isEmpty?: boolean;
}

interface Recover extends Required<Pick<Create, 'issued' | 'down'>> {
  readonly kind: 'recover';
  readonly shards: readonly Succession[];
}

export type TableChange =
  | Create
  | Recover
  /** The shard with this id has been filled. */
  | { readonly kind: 'open'; readonly shard: number }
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
  switch (change.kind) {
    case 'create':
      return (change.replaces === undefined ? create : replace)(now, withReported(now, table, view), change, view);
    case 'recover':
      return recover(now, withReported(now, table, view), change, view);
    case 'open':
      return withShards(table, (shard) => (shard.id === change.shard ? { ...shard, opensAt: undefined } : shard));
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

function create(now: Configuration, table: ShardTable, change: Create, view: MembersView): ShardTable | Failure {
  const { name, replicas, issued, filling = false } = change;
  const failure = nameFailure(now, table, name) ?? spreadFailure(table, eligibleMembers(now, table), replicas);
  if (failure !== undefined) return failure;
  const members = foundersFor(now, table, change, view);
  if ('code' in members) return members;
  const names = Array.from({ length: change.shards }, (_, index) => `${name}/${index}`);
  const placed = place(table, members, names, replicas);
  if ('code' in placed) return placed;
  const formerNames = formerNamesOf(table);
  const isFirst = !filling && issued?.highest === 0 && formerNames?.includes(name) === false;
  const revision = issued !== undefined && !isFirst ? nextRevision(table, issued) : undefined;
  const start = filling ? { opensAt: revision } : { firstRevision: revision };
  const id = table.nextId;
  const shards = placed.map((holders, index) => ({ ...newShard(id + 1 + index, now.protocol, holders), ...start }));
  const keyspace = { name, id, hash: SHARD_HASH_VERSION, replicas, firstProtocol: now.protocol, balancedOver: members, shards };
  const keyspaces = [...table.keyspaces, keyspace];
  return { ...table, nextId: id + 1 + shards.length, keyspaces, formerNames, lastJump: revision ?? table.lastJump };
}

/** Members that miss the change must be too few to go on with a shard of the old keyspace. */
function replace(now: Configuration, table: ShardTable, change: Create, view: MembersView): ShardTable | Failure {
  const { name, replaces, down = [] } = change;
  const old = keyspaceNamed(table, name);
  if (old === undefined || old.id !== replaces)
    return precondition(`keyspace ${name} was deleted or replaced meanwhile; try again`);
  const isAway = (member: NodeId): boolean =>
    now.members.some(({ id }) => id === member) && (!view.reaches(member) || down.includes(member));
  for (const [index, shard] of old.shards.entries()) {
    const away = membersOf(allReplicas(shard)).filter(isAway);
    if (away.length > Math.min(shard.replicas.length, replicasAfter(shard).length) / 2)
      return precondition(
        `${namesOf(now, away)} cannot be reached and may still serve ${name}/${index}; start or remove those members, or see  reknit keyspace recover ${name}`,
      );
  }
  const without = remove(table, name);
  if ('code' in without) return without;
  // An earlier replacement may have left holders of this name, which were too few as well.
  const created = create(now, { ...without, deleted: [] }, change, view);
  return 'code' in created ? created : { ...created, deleted: without.deleted };
}

/** Returns the members that may found a shard. While some are down, it begins with a majority of its replicas, and gets the rest later. */
function foundersFor(
  now: Configuration,
  table: ShardTable,
  { replicas, down = [] }: Pick<Create, 'replicas' | 'down'>,
  view: MembersView,
  least: 'majority' | 'one' = 'majority',
): readonly NodeId[] | Failure {
  const eligible = eligibleMembers(now, table);
  const roomy = eligible.filter((member) => !isFull(view, member));
  const wanted = Math.min(replicas, countDomains(table, eligible));
  if (countDomains(table, roomy) < wanted) return diskFull(now, `${replicas} replicas cannot be placed`, eligible, view);
  const running = roomy.filter((member) => view.reaches(member) && !down.includes(member));
  if (countDomains(table, running) > (least === 'one' ? 0 : wanted / 2)) return running;
  const absent = roomy.filter((member) => !running.includes(member));
  return precondition(
    `${replicas} replicas cannot be placed while ${namesOf(now, absent)} cannot be reached; start or remove those members`,
  );
}

function recover(now: Configuration, before: ShardTable, change: Recover, view: MembersView): ShardTable | Failure {
  const revision = nextRevision(before, change.issued);
  const reaches = (member: NodeId): boolean => view.reaches(member) && !change.down.includes(member);
  let table: ShardTable = { ...before, lastJump: revision };
  for (const { id, from, isEmpty = false } of change.shards) {
    const placed = shardWithId(table, id);
    if (placed === undefined || !(isEmpty || mayBeSucceeded(placed.shard, from, reaches)))
      return precondition('a shard has changed since it was surveyed; plan its recovery again');
    const { keyspace, shard: lost, name } = placed;
    const replaced = (next: ShardRecord): ShardTable => ({
      ...withShards(table, (shard) => (shard === lost ? next : shard)),
      nextId: table.nextId + 1,
    });
    if (typeof from === 'object') {
      table = replaced(continuedBy(lost, from, { id: table.nextId, revision }));
      continue;
    }
    // The lost members may be most of the failure domains, so one replica is enough, as it is for a survivor.
    const members = foundersFor(now, table, { replicas: keyspace.replicas, down: change.down }, view, 'one');
    // The old replicas take no room any more.
    const holders =
      'code' in members ? members : place(replaced(newShard(id, lost.protocol, [])), members, [name], keyspace.replicas);
    if ('code' in holders) return holders;
    const start = from === 'fill' ? { opensAt: revision } : { firstRevision: revision };
    table = replaced({ ...newShard(table.nextId, keyspace.firstProtocol, holders[0]!), ...start });
  }
  return table;
}

function mayBeSucceeded(shard: ShardRecord, from: Succession['from'], reaches: Reaches): boolean {
  if (typeof from === 'string') return shard.opensAt !== undefined || isLost(shard, reaches);
  const survivor = allReplicas(shard).find(({ member, id }) => member === from.member && id === from.id);
  return survivor !== undefined && survivor.damaged !== true && isLost(shard, reaches);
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

/** Returns the members of each named shard. */
function place(
  table: ShardTable,
  members: readonly NodeId[],
  names: readonly string[],
  replicas: number,
): readonly (readonly NodeId[])[] | Failure {
  try {
    const policy = { replicas: Math.min(replicas, countDomains(table, members)), room: roomIn(table) };
    // The ring returns the ids that it was given.
    return [...placeEvenly(ringOf(table, members), names, policy).values()] as NodeId[][];
  } catch (error) {
    if (!(error instanceof HashRingError)) throw error;
    const cause = `the members have no room for ${names.length} shards of ${replicas} replicas, because each holds at most ${REPLICAS_PER_MEMBER_MAX} replicas`;
    return { code: Status.resourceExhausted, message: `reknit: ${cause}; add members, or ask for fewer shards` };
  }
}

function remove(table: ShardTable, name: string): ShardTable | Failure {
  const keyspace = keyspaceNamed(table, name);
  if (keyspace === undefined) return noKeyspace(table, name);
  const holders = [...new Set(keyspace.shards.flatMap((shard) => membersOf(allReplicas(shard))))];
  const keyspaces = table.keyspaces.filter((each) => each !== keyspace);
  return {
    ...table,
    keyspaces,
    deleted: [...table.deleted, { name, id: keyspace.id, holders }],
    formerNames: withFormerName(table, name),
  };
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
  const all = [...shardsOf(table)].filter(({ shard }) => membersOf(replicasAfter(shard)).includes(member));
  // A shard without a majority cannot move, but the others can.
  const held = all.filter(({ shard }) => hasMajority(shard.replicas, view.reaches));
  if (held.length === 0 && all[0] !== undefined)
    return precondition(`shard ${all[0].name} has no majority, so it cannot move; ${lostShardCure(all[0].keyspace)}`);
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

/**
 * Refuses the removal of a member if it would cost a shard its majority, before or after its move, or the survivor that a lost shard
 * can be recovered from. A replica that is unreachable or damaged counts for neither.
 */
export function removalFailure(now: Configuration, member: NodeId, reaches: Reaches): Failure | undefined {
  if (!reaches(member)) return undefined;
  const stays = (id: NodeId): boolean => id !== member && reaches(id);
  const counts = (replica: ReplicaRecord): boolean => replica.member === member && replica.damaged !== true;
  for (const { name, keyspace, shard } of shardsOf(tableOf(now))) {
    const sets = [shard.replicas, replicasAfter(shard)].filter((replicas) => replicas.some(counts));
    if (sets.every((replicas) => hasMajority(replicas, stays))) continue;
    if (!hasMajority(shard.replicas, reaches))
      return precondition(
        `${namesOf(now, [member])} holds what is left of shard ${name}, which has no majority; ${lostShardCure(keyspace)}`,
      );
    const down = shard.replicas.map((replica) => replica.member).filter((id) => !reaches(id));
    const which = down.length === 0 ? '' : ` (${namesOf(now, down)})`;
    const resume = tableOf(now).held ? 'end the pause or hold of rebalancing and ' : '';
    return precondition(
      `without ${namesOf(now, [member])}, shard ${name} would have no majority; bring back its other members${which}, ${resume}move the replicas away with  reknit member drain , or delete the keyspace`,
    );
  }
  return undefined;
}

const lostShardCure = ({ name }: KeyspaceRecord): string =>
  `bring back its members first, or run  reknit keyspace recover ${name}`;

/** The stop-sign of a move may have been decided, so the voters after it count too. */
export const isLost = (shard: ShardRecord, reaches: Reaches): boolean =>
  !hasMajority(shard.replicas, reaches) || !hasMajority(replicasAfter(shard), reaches);

export const hasMajority = (replicas: readonly ReplicaRecord[], reaches: Reaches): boolean =>
  replicas.filter(({ member, damaged }) => damaged !== true && reaches(member)).length > replicas.length / 2;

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

export const precondition = (text: string): Failure => ({ code: Status.failedPrecondition, message: `reknit: ${text}` });
